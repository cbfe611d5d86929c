using OrleansKv.Replication.Clocks;

namespace OrleansKv.Replication.Replicas;

/// <summary>Lets an operation wait for the rows that it is about to read from this node's replica.</summary>
internal static class RowFetching
{
    public static readonly Outcome.NotApplied TooSlow =
        new("A node's disk did not complete a read in time. Try again.");

    /// <summary>Fetches the row unless it is in memory, and waits for as long as an operation may take.</summary>
    /// <returns>False if it is not in memory by then.</returns>
    public static Task<bool> EnsureInMemoryAsync(this RowFetcher rows, Key key, OperationClock clock) =>
        rows.IsCold(key) ? rows.FetchAsync(key, clock, clock.Deadline) : Task.FromResult(true);

    /// <summary>Loads the row of a key into memory, without blocking the calling thread.</summary>
    /// <returns>False if the row is not in memory by the deadline.</returns>
    public static async Task<bool> FetchAsync(this RowFetcher rows, Key key, OperationClock clock, Deadline deadline)
    {
        var done = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var limit = clock.At(deadline, () => done.TrySetResult(false));
        rows.Fetch(key, isFetched => done.TrySetResult(isFetched));
        return await done.Task.OffScheduler();
    }
}
