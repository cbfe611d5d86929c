namespace OrleansKv;

/// <summary>
/// How a change or a transaction ended, inside a node and between nodes. Code decides by the case and the
/// <see cref="Cause"/>, never by the reason, which is a message for people. A front end calls <see cref="ToResult"/>
/// to get the <see cref="WriteResult"/> that its client sees.
/// </summary>
internal abstract record Outcome
{
    /// <summary>The outcome of a change or a transaction that waited for a lock until its deadline.</summary>
    public static readonly Outcome LockedTooLong =
        new NotApplied("Transactions kept the key locked for too long.") { Cause = Cause.LockedTooLong };

    /// <summary>The outcome of a retry whose key no longer remembers whether an earlier attempt was applied.</summary>
    public static readonly Outcome Forgotten =
        new Unknown("An earlier attempt may have been applied; the entry no longer has its id.")
        {
            Cause = Cause.Forgotten,
        };

    private Outcome()
    {
    }

    public Cause Cause { get; init; }

    /// <summary>Converts the outcome for a client, which sees no cause other than "forgotten".</summary>
    public WriteResult ToResult() => this switch
    {
        Committed committed => committed.ToResult(),
        ConditionFailed(var revision) => new WriteResult.ConditionFailed(revision),
        NotANumber(var revision) => new WriteResult.NotANumber(revision),
        Overflow(var revision) => new WriteResult.Overflow(revision),
        WrongType(var reason) => new WriteResult.WrongType(reason),
        TooLong(var reason) => new WriteResult.TooLong(reason),
        IdempotencyMismatch => new WriteResult.IdempotencyMismatch(),
        NotApplied(var reason) => new WriteResult.NotApplied(reason),
        InsufficientStorage(var reason) => new WriteResult.InsufficientStorage(reason),
        Unknown unknown => new WriteResult.Unknown(unknown.Reason) { IsForgotten = unknown.IsForgotten },
        _ => throw new InvalidOperationException($"{this} asks the node for another step, and is not for a client."),
    };

    /// <inheritdoc cref="WriteResult.Committed"/>
    public sealed record Committed(long Revision, bool Created, long? Number = null) : Outcome
    {
        /// <inheritdoc cref="WriteResult.Committed.Value"/>
        public Value? Value { get; init; }

        /// <inheritdoc cref="Outcome.ToResult"/>
        public new WriteResult.Committed ToResult() => new(Revision, Created, Number) { Value = Value };
    }

    /// <inheritdoc cref="WriteResult.ConditionFailed"/>
    public sealed record ConditionFailed(long? Revision) : Outcome;

    /// <inheritdoc cref="WriteResult.NotANumber"/>
    public sealed record NotANumber(long Revision) : Outcome;

    /// <inheritdoc cref="WriteResult.Overflow"/>
    public sealed record Overflow(long? Revision) : Outcome;

    /// <inheritdoc cref="WriteResult.WrongType"/>
    public sealed record WrongType(string Reason) : Outcome;

    /// <inheritdoc cref="WriteResult.TooLong"/>
    public sealed record TooLong(string Reason) : Outcome;

    /// <inheritdoc cref="WriteResult.IdempotencyMismatch"/>
    public sealed record IdempotencyMismatch : Outcome;

    /// <inheritdoc cref="WriteResult.NotApplied"/>
    public sealed record NotApplied(string Reason) : Outcome;

    /// <inheritdoc cref="WriteResult.InsufficientStorage"/>
    public sealed record InsufficientStorage(string Reason) : Outcome;

    /// <inheritdoc cref="WriteResult.Unknown"/>
    public sealed record Unknown(string Reason) : Outcome
    {
        /// <inheritdoc cref="WriteResult.Unknown.IsForgotten"/>
        public bool IsForgotten => Cause == Cause.Forgotten;
    }

    /// <summary>
    /// The key's value has expired, so nothing was changed. The proposing node deletes the value, and proposes the
    /// command again (rules R19 and R25).
    /// </summary>
    public sealed record Overdue : Outcome;

    /// <summary>
    /// A dispatch was kept out by its fence, so its sender may dispatch the change again (rule R68). Describes a chosen
    /// entry of the key that does not contain the change's id.
    /// </summary>
    /// <param name="Counter">The ballot counter of the term under which the entry is chosen.</param>
    /// <param name="Epoch">The clear epoch of the entry.</param>
    /// <param name="Horizon">How far back the ids of the entry reach.</param>
    public sealed record Fenced(long Counter, long Epoch, IdHorizon Horizon) : Outcome;
}
