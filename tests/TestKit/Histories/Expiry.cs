using static OrleansKv.TestKit.Histories.ClockBounds;

namespace OrleansKv.TestKit.Histories;

/// <summary>A time to live that a client has sent.</summary>
/// <param name="Duration">In microseconds.</param>
public sealed record TimeToLive(long Duration, ClockBounds Clocks)
{
    /// <summary>The time of expiry, if the client has sent that instead of a duration.</summary>
    public long? Until { get; init; }

    /// <summary>The expiry of a write that was first sent at one time, and had taken effect by another.</summary>
    public Expiry Between(long sent, long appliedBy) =>
        Until is { } time ? new(time, time, Clocks) : CountedFrom(sent, appliedBy);

    public override string ToString() => Until is { } time ? $"until {time}" : $"for {Duration}";

    private Expiry CountedFrom(long sent, long appliedBy) => new(
        Clocks.Early == Unbounded ? -Unbounded : sent + Duration - Clocks.Early,
        Clocks.Late == Unbounded || appliedBy == long.MaxValue ? Unbounded : appliedBy + Duration + Clocks.Late,
        Clocks);
}

/// <summary>
/// What clients can know of the time at which a value expires. Both checkers judge times to live by these rules.
/// </summary>
public sealed record Expiry(long Earliest, long Latest, ClockBounds Clocks)
{
    /// <summary>The time that a read shows for a value without a time to live.</summary>
    public const long Never = long.MaxValue;

    /// <summary>The time from which the value may vanish.</summary>
    public long DueAt => Earliest - Clocks.Early;

    /// <summary>Whether a linearizable read may find the value, and show this time of expiry.</summary>
    /// <param name="expiry">Null if the value has none.</param>
    /// <param name="invoked">When the read was sent.</param>
    public static bool AllowsRead(Expiry? expiry, long invoked, long shown) =>
        MayShow(expiry, shown) && (expiry is null || invoked <= shown + expiry.Clocks.Late);

    /// <summary>Whether this may be the value's time of expiry, even if it has passed.</summary>
    /// <param name="expiry">Null if the value has none.</param>
    public static bool MayShow(Expiry? expiry, long shown) =>
        expiry is null ? shown == Never : expiry.Earliest <= shown && shown <= expiry.Latest;

    /// <summary>Whether every node must take the value for overdue at this time.</summary>
    public bool HasPassed(long time) => time > Latest + Clocks.Late;

    /// <summary>The expiry after a read has shown it. All later reads must show the same.</summary>
    public Expiry Exactly(long shown) => Earliest == Latest ? this : this with { Earliest = shown, Latest = shown };
}
