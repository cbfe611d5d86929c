using static OrleansKv.WriteResult;

namespace OrleansKv;

/// <summary>
/// Maps each way in which a change can fail to its representation in grain messages, HTTP, exceptions and metrics.
/// The numbers and problem types are released: never change them.
/// </summary>
internal static class ResultTable
{
    /// <summary>The advice that a node appends to the message of an unknown outcome.</summary>
    public const string RetryAdvice =
        " To find out, retry it with the same Idempotency-Key, or read the key with consistency=settled.";

    /// <summary>What to do after a clear with an unknown outcome.</summary>
    public const string ClearAdvice =
        " The clear takes effect within seconds once a majority is up, or never. Send it again to be certain.";

    private static readonly ResultInfo OfFailedCondition = new(
        Grain: 1, Status: 412, "condition-failed", Carries.Revision,
        "The condition is not met",
        o => o.Revision is { } r ? $"The key is at revision {r}; nothing was changed." : "The key has no value.",
        o => new ConditionFailed(o.Revision),
        (o, key) => new ConditionFailedException(key, o.Revision));

    private const string PlainDigits = "without quotes, spaces, line breaks or leading zeros";

    private static readonly ResultInfo OfNotANumber = new(
        Grain: 5, Status: 409, "not-a-number", Carries.Revision,
        "The value is not an integer",
        _ => $"Only a 64-bit integer in decimal digits can be incremented, {PlainDigits}; nothing was changed.",
        o => new NotANumber(o.Revision ?? 0),
        (_, key) => new IncrementRefusedException(
            $"The value of {key} is not a 64-bit integer. It must be written {PlainDigits}."));

    private static readonly ResultInfo OfOverflow = new(
        Grain: 6, Status: 409, "overflow", Carries.Revision,
        "The sum is too large",
        _ => "The sum does not fit in 64 bits; nothing was changed.",
        o => new Overflow(o.Revision),
        (_, key) => new IncrementRefusedException($"The sum for {key} does not fit in 64 bits."));

    private static readonly ResultInfo OfWrongType = new(
        Grain: 8, Status: 409, "wrong-type", Carries.Reason,
        "The operation does not apply to a value of this type",
        o => o.Reason,
        o => new WrongType(o.Reason),
        Refusal);

    private static readonly ResultInfo OfTooLong = new(
        Grain: 9, Status: 409, "result-too-long", Carries.Reason,
        "The value would become too long",
        o => o.Reason,
        o => new TooLong(o.Reason),
        Refusal);

    private static readonly ResultInfo OfMismatch = new(
        Grain: 2, Status: 422, "idempotency-mismatch", Carries.Nothing,
        "The Idempotency-Key was used before",
        _ => "An earlier, different request for this key had the same Idempotency-Key; nothing was changed. "
            + "Use a new Idempotency-Key for each distinct change.",
        _ => new IdempotencyMismatch(),
        (_, key) => new IdempotencyMismatchException(key));

    private static readonly ResultInfo OfNotApplied = new(
        Grain: 3, Status: 503, "not-applied", Carries.Reason,
        "The change was not applied",
        o => o.Reason,
        o => new NotApplied(o.Reason),
        (o, _) => new ChangeNotAppliedException(o.Reason),
        Metric: "not_applied");

    private static readonly ResultInfo OfFullDisks = new(
        Grain: 7, Status: 507, "insufficient-storage", Carries.Reason,
        "The disks are full",
        o => o.Reason,
        o => new InsufficientStorage(o.Reason),
        (o, _) => new InsufficientStorageException(o.Reason),
        Metric: "not_applied");

    private static readonly ResultInfo OfUnknown = new(
        Grain: 4, Status: 504, "outcome-unknown", Carries.Reason,
        "The change may or may not have taken effect",
        o => o.Reason + RetryAdvice,
        o => new Unknown(o.Reason),
        (o, _) => new OutcomeUnknownException(o.Reason),
        Metric: "unknown");

    /// <summary>
    /// An unknown outcome whose retry would not be recognized. Its status is 500, because clients and proxies retry a
    /// 504. Grain messages give it the number of any unknown outcome, plus a flag.
    /// </summary>
    private static readonly ResultInfo OfForgotten = new(
        Grain: 4, Status: 500, "outcome-forgotten", Carries.Reason,
        "The change may have taken effect, and a retry would not be recognized",
        _ => "The key no longer records whether the change was applied: it had many changes meanwhile, or the store was"
            + " cleared. Read the key with consistency=settled to find out; do not retry the change.",
        o => new Unknown(o.Reason) { IsForgotten = true },
        (o, _) => new OutcomeUnknownException(o.Reason) { IsForgotten = true },
        Metric: "unknown");

    private static readonly ResultInfo[] Rows =
    [
        OfFailedCondition, OfNotANumber, OfOverflow, OfWrongType, OfTooLong, OfMismatch, OfNotApplied, OfFullDisks,
        OfUnknown, OfForgotten,
    ];

    /// <summary>Finds the table row of a failed change, and extracts its revision or reason.</summary>
    /// <param name="result">Not committed.</param>
    public static Failure Describe(WriteResult result) => result switch
    {
        ConditionFailed m => new(OfFailedCondition, m.Revision),
        NotANumber m => new(OfNotANumber, m.Revision),
        Overflow m => new(OfOverflow, m.Revision),
        WrongType m => new(OfWrongType, null, m.Reason),
        TooLong m => new(OfTooLong, null, m.Reason),
        IdempotencyMismatch => new(OfMismatch, null),
        NotApplied m => new(OfNotApplied, null, m.Reason),
        InsufficientStorage m => new(OfFullDisks, null, m.Reason),
        Unknown m => new(m.IsForgotten ? OfForgotten : OfUnknown, null, m.Reason),
        _ => throw new InvalidOperationException($"{result} is not in the table of outcomes."),
    };

    /// <summary>
    /// Finds the outcome for a number in a grain message. An unrecognized number counts as an unknown outcome.
    /// </summary>
    public static ResultInfo FromGrain(int number, bool isForgotten)
    {
        foreach (var row in Rows)
            if (row.Grain == number && row != OfUnknown)
                return row == OfForgotten && !isForgotten ? OfUnknown : row;
        return OfUnknown;
    }

    /// <summary>
    /// Finds the outcome of an HTTP response by its problem type, or else by its status. A 429 means not applied.
    /// </summary>
    /// <param name="type">Without the common prefix.</param>
    /// <returns>Null if the answer is not the outcome of a change: a refused request, or an internal error.</returns>
    public static ResultInfo? FromHttp(int status, string? type)
    {
        ResultInfo? byStatus = status == 429 ? OfNotApplied : null;
        foreach (var row in Rows)
        {
            if (row.Type == type) return row;
            if (row.Status == status && row != OfForgotten) byStatus ??= row;
        }
        return byStatus;
    }

    private static RequestRefusedException Refusal(Failure failure, string key) =>
        new(failure.Outcome.Status, failure.Outcome.Type, $"{key}: {failure.Reason}");
}

/// <summary>
/// One way in which a change can fail, with its representation in each protocol: a row of the
/// <see cref="ResultTable"/>.
/// </summary>
/// <param name="Grain">Its number in the messages of grains: a WriteKind.</param>
/// <param name="Type">Its problem type over HTTP, without the common prefix.</param>
/// <param name="Exception">Takes the key, for the message.</param>
internal sealed record ResultInfo(
    int Grain, int Status, string Type, Carries Carries, string Title,
    Func<Failure, string> Detail, Func<Failure, WriteResult> Result,
    Func<Failure, string, KeyValueException> Exception, string Metric = "refused")
{
    /// <param name="revision">Null or 0: the key has no value.</param>
    public WriteResult ToResult(long? revision, string? reason) =>
        Result(new(this, revision == 0 ? null : revision, reason ?? ""));
}

/// <summary>
/// The result of a change that is not known to have committed: the kind of outcome, with its revision or reason.
/// </summary>
internal readonly record struct Failure(ResultInfo Outcome, long? Revision, string Reason = "");

/// <summary>The detail that accompanies a failed change's outcome: nothing, a revision or a reason.</summary>
internal enum Carries
{
    Nothing,
    Revision,
    Reason,
}
