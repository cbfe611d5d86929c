namespace OrleansKv.Client;

/// <summary>
/// Validates arguments before anything is sent: both transports reject the same ones with the same messages.
/// </summary>
internal static class OptionChecks
{
    /// <summary>The maximum number of operations in a batch, the same as in the HTTP API.</summary>
    public const int BatchOperations = 1000;

    private static readonly WriteOptions Defaults = new();

    /// <exception cref="ArgumentException">An option cannot be sent; the message says which.</exception>
    public static ReadOptions Checked(this ReadOptions? options)
    {
        options ??= new();
        CheckDeadline(options.Deadline, nameof(options));
        if (options.Consistency == Consistency.Snapshot)
            throw new ArgumentException("Consistency.Snapshot is for listings and counts: omit it.", nameof(options));
        return options.Consistency is < Consistency.Linearizable or > Consistency.Settled
            ? throw new ArgumentException($"{options.Consistency} is not a level of consistency.", nameof(options))
            : options;
    }

    /// <returns>The options to send. A negative revision cannot be encoded, and becomes 0, which no key has.</returns>
    /// <exception cref="ArgumentException">An option cannot be sent; the message says which.</exception>
    public static WriteOptions Checked(this WriteOptions? options)
    {
        if (options is null) return Defaults;
        CheckDeadline(options.Deadline, nameof(options));
        CheckTimeToLive(options.TimeToLive, nameof(options));
        if (options.Condition is { Kind: > ConditionKind.Revision, Tag: null })
            throw new ArgumentException(
                "The condition is not valid: create it with a method of Condition, such as Condition.ValueEquals.",
                nameof(options));
        if (options.IdempotencyKey is { } given && !IdempotencyKeys.IsValid(given))
            throw new ArgumentException(
                $"The idempotency key must be 1 to {IdempotencyKeys.MaxLength} printable ASCII characters.",
                nameof(options));
        return options.Condition is { Kind: ConditionKind.Revision, Revision: < 0 }
            ? options with { Condition = Condition.At(0) }
            : options;
    }

    /// <exception cref="ArgumentException">The resume token is malformed, or the options conflict.</exception>
    public static WatchOptions Checked(this WatchOptions? options)
    {
        options ??= new();
        if (options.ResumeAfter is { } token && (token.Length == 0 || !Ascii(token)))
            throw new ArgumentException(
                "ResumeAfter must be the Token of an event, or null.", nameof(options));
        if (options.ToQuery("").Problem is { } problem) throw new ArgumentException(problem, nameof(options));
        return options;
    }

    /// <exception cref="ArgumentException">The query only counts, but values were requested.</exception>
    public static void CheckPage(ListQuery query, bool values)
    {
        ArgumentNullException.ThrowIfNull(query);
        if (values && query.Mode == ListMode.Count)
            throw new ArgumentException("A count returns no entries: omit values.", nameof(values));
    }

    /// <exception cref="ArgumentException">The time is 0, negative, or longer than 100 years.</exception>
    public static void CheckTimeToLive(TimeSpan? timeToLive, string paramName)
    {
        if (timeToLive <= TimeSpan.Zero || timeToLive > Limits.TimeToLive)
            throw new ArgumentException(
                "The time to live must be above 0 and at most 100 years (36,500 days); null never expires.",
                paramName);
    }

    /// <exception cref="ArgumentException">The deadline is not above 0.</exception>
    public static void CheckDeadline(TimeSpan? deadline, string paramName)
    {
        if (deadline <= TimeSpan.Zero)
            throw new ArgumentException("The deadline must be above 0.", paramName);
    }

    /// <summary>Returns the exception's message without the "(Parameter 'x')" suffix that .NET adds.</summary>
    public static string Plain(ArgumentException e) => e.ParamName is { } name
        ? e.Message.Replace($" (Parameter '{name}')", "", StringComparison.Ordinal)
        : e.Message;

    private static bool Ascii(string text) => !text.AsSpan().ContainsAnyExceptInRange('!', '~');
}
