namespace OrleansKv.Faults.Year;

/// <summary>The sizes and times of a run.</summary>
/// <param name="Grace">How long tombstones are kept. Retries rely on it only above their slack of 6 s.</param>
/// <param name="Turn">The time from the start of one fault to that of the next.</param>
/// <param name="LongestFault">In a long run it exceeds the grace, so that a node misses the whole life of keys.</param>
/// <param name="KeysPerSecond">How many sessions are created each second, and how many orders.</param>
/// <param name="ArchiveMiB">
/// Data that stays until the end. When it is deleted, the folders must shrink below 75% of its size, so that much must
/// still make a compaction due: it must exceed half of the quota, or 128 MiB.
/// </param>
internal sealed record YearPlan(
    TimeSpan Grace, int Turns, TimeSpan Turn, TimeSpan LongestFault, int KeysPerSecond, int ArchiveMiB, int QuotaMiB)
{
    /// <summary>One fault of each kind.</summary>
    public static readonly YearPlan Short = new(
        Grace: TimeSpan.FromSeconds(10), Turns: 3, Turn: TimeSpan.FromSeconds(7), LongestFault: TimeSpan.FromSeconds(3),
        KeysPerSecond: 60, ArchiveMiB: 26, QuotaMiB: 36);

    /// <summary>Whether each quarter of the run has every kind of fault, so that quarters can be compared.</summary>
    public bool ShowsTrends => Turns >= 12;

    public static YearPlan Lasting(TimeSpan time)
    {
        var turn = TimeSpan.FromSeconds(100);
        return new(
            Grace: TimeSpan.FromSeconds(30), Turns: (int)Math.Ceiling(time / turn), turn,
            LongestFault: TimeSpan.FromSeconds(40), KeysPerSecond: 300, ArchiveMiB: 256, QuotaMiB: 1024);
    }
}
