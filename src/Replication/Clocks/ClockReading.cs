using OrleansKv.Consensus;

namespace OrleansKv.Replication.Clocks;

/// <summary>Lower and upper bounds on the current time of a remote clock, in Unix milliseconds.</summary>
/// <param name="Earliest">The clock is past this time; 0 if nothing is known of it.</param>
/// <param name="Latest">The clock is not past this time; MaxValue if nothing is known of it.</param>
internal readonly record struct ClockReading(long Earliest, long Latest)
{
    public static readonly ClockReading Unknown = new(0, long.MaxValue);

    /// <summary>Whether there is an upper bound; without one, no time to live can be counted from it.</summary>
    public bool IsKnown => Latest != long.MaxValue;

    /// <summary>The midpoint of the bounds, or the given local time if the clock is unknown.</summary>
    public long MidpointOr(long own) => IsKnown ? Earliest + ((Latest - Earliest) / 2) : own;

    /// <summary>
    /// Computes the time by which keys expire (rule R46). A majority of the clocks is past its lower bound, and a
    /// majority is not past its upper bound, so no single clock can move it.
    /// </summary>
    /// <param name="clocks">One for each voter. They are sorted in place.</param>
    public static ClockReading Median(Span<ClockReading> clocks)
    {
        var quorum = Quorum.MajorityOf(clocks.Length);
        clocks.Sort((a, b) => b.Earliest.CompareTo(a.Earliest));
        var earliest = clocks[quorum - 1].Earliest;
        clocks.Sort((a, b) => a.Latest.CompareTo(b.Latest));
        return new(earliest, clocks[quorum - 1].Latest);
    }
}
