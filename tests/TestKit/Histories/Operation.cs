namespace OrleansKv.TestKit.Histories;

/// <summary>One attempt at one operation, as its client saw it. Times are microseconds.</summary>
/// <param name="Value">What it writes, or what it found; every write has its own.</param>
/// <param name="Returned">
/// MaxValue: the client never learned how it ended, so it may take effect at any time.
/// </param>
/// <param name="Revision">
/// Of the change (0: unknown), of the value found, or of the value that failed the condition (0: there was
/// none).
/// </param>
/// <param name="Created">A put or an increment found no value in place.</param>
/// <param name="By">What an increment adds; its value is then the sum that its client received.</param>
public sealed record Operation(
    OperationKind Kind,
    long Invoked,
    long Returned,
    Ending Outcome,
    Condition Condition = default,
    int Value = 0,
    long Revision = 0,
    bool Created = false,
    int By = 0)
{
    /// <summary>The value that its condition is about; 0: it is about none.</summary>
    public int Expected { get; init; }

    /// <summary>The time to live that a change carries; null: none.</summary>
    public TimeToLive? TimeToLive { get; init; }

    /// <summary>The expiry that a read has shown with its value.</summary>
    public long ExpiresAt { get; init; } = Expiry.Never;

    public bool IsOptional => Outcome == Ending.Unknown;

    public override string ToString()
    {
        var end = IsOptional ? "..." : $"{Returned}";
        var condition = Condition == default ? "" : $" if {Condition.Kind} {Condition.Revision + Expected}";
        var created = Created ? " created" : "";
        var by = By == 0 ? "" : $" by {By}";
        var ttl = TimeToLive is null ? "" : $" {TimeToLive}";
        var until = ExpiresAt == Expiry.Never ? "" : $" until {ExpiresAt}";
        return $"[{Invoked} {end}] {Kind}{by} v{Value}{ttl}{condition}: {Outcome} at {Revision}{created}{until}";
    }
}

public enum Ending
{
    /// <summary>No answer: it may take effect once, at any later time, or never.</summary>
    Unknown,
    Committed,
    ConditionFailed,
    Found,
    Absent,

    /// <summary>No answer, but its time is over: it took effect before its return, or never.</summary>
    Settled,
}
