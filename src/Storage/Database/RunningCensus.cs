namespace OrleansKv.Storage;

/// <summary>The census as each commit keeps it.</summary>
/// <param name="IsWhole">False if it began from zero on a store that already had rows.</param>
internal readonly record struct RunningCensus(KeyCensus Sums, bool IsWhole)
{
    /// <summary>The census before the rows of a batch.</summary>
    /// <param name="survivors">The rows that a sweep leaves; null: it is no sweep.</param>
    public RunningCensus Before(CommittedState state, long epoch, IEnumerable<StoredRow>? survivors) =>
        survivors is not null || state.Count == 0
            ? new((survivors ?? []).Aggregate(
                default(KeyCensus), (sums, row) => sums.After(row.Key, null, row.Register, epoch)), IsWhole: true)
            : epoch > state.State.Epoch ? this with { Sums = new(0, 0, 0, Sums.Heads) }
            : this;
}
