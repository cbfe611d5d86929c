namespace OrleansKv.Storage;

/// <summary>The counts and hash sums over all rows (<see cref="KeyCensus"/>), as every commit updates them.</summary>
/// <param name="IsWhole">False if summing began when the store already had rows, which are missing.</param>
internal readonly record struct RunningCensus(KeyCensus Sums, bool IsWhole)
{
    /// <summary>
    /// Returns the row counts and hash sums from which a batch starts: the current ones, adjusted for a clear or a bulk
    /// erase in that batch.
    /// </summary>
    /// <param name="survivors">The rows that a <see cref="Sweep"/> keeps; null for any other batch.</param>
    public RunningCensus Before(CommittedState state, long epoch, IEnumerable<StoredRow>? survivors) =>
        survivors is not null || state.Count == 0
            ? new((survivors ?? []).Aggregate(
                default(KeyCensus), (sums, row) => sums.After(row.Key, null, row.Register, epoch)), IsWhole: true)
            : epoch > state.State.Epoch ? this with { Sums = new(0, 0, 0, Sums.Heads) }
            : this;
}
