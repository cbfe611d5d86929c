namespace OrleansKv;

/// <summary>
/// Schedules the operations of a batch: different keys concurrently, the operations on one key in order, and all of
/// them within one deadline.
/// </summary>
internal static class BatchSchedule
{
    /// <summary>The default concurrency of a batch, limited so that it does not crowd out other clients.</summary>
    public const int Concurrent = 32;

    /// <summary>
    /// The least time that must remain to start an operation. Timers fire a few milliseconds early, and an operation
    /// started in that gap would end with an unknown outcome.
    /// </summary>
    private static readonly TimeSpan LeastTime = TimeSpan.FromMilliseconds(10);

    /// <summary>Runs the operations of a batch within a time limit.</summary>
    /// <param name="run">Runs one operation, given the time that is left.</param>
    /// <param name="notBegun">Creates the result of an operation that was not started in time.</param>
    /// <param name="concurrent">The most operations at a time.</param>
    /// <returns>The results, in the order of the operations.</returns>
    public static async Task<TResult[]> RunAsync<T, TResult>(
        IReadOnlyList<T> operations, Func<T, Key> keyOf, TimeSpan within, TimeProvider time,
        Func<T, TimeSpan, CancellationToken, ValueTask<TResult>> run, Func<T, TResult> notBegun,
        CancellationToken cancellation, int concurrent = Concurrent)
    {
        var (start, least) = (time.GetTimestamp(), within / 2 < LeastTime ? within / 2 : LeastTime);
        var results = new TResult[operations.Count];
        var limit = new ParallelOptions { MaxDegreeOfParallelism = concurrent, CancellationToken = cancellation };
        var byKey = Enumerable.Range(0, results.Length).GroupBy(i => keyOf(operations[i]));
        await Parallel.ForEachAsync(byKey, limit, async (ofKey, stop) =>
        {
            foreach (var i in ofKey)
                results[i] = within - time.GetElapsedTime(start) is var left && left > least
                    ? await run(operations[i], left, stop).ConfigureAwait(false)
                    : notBegun(operations[i]);
        }).ConfigureAwait(false);
        return results;
    }
}
