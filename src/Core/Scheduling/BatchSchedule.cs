namespace OrleansKv;

/// <summary>
/// The order of a batch, wherever it runs: different keys concurrently, the operations on one key one after the other,
/// and all of them within one deadline.
/// </summary>
internal static class BatchSchedule
{
    /// <summary>Concurrent operations: a batch is one client among others.</summary>
    public const int Concurrent = 32;

    /// <summary>Timers fire a few milliseconds early. What began in that rest would end as unknown.</summary>
    private static readonly TimeSpan LeastTime = TimeSpan.FromMilliseconds(10);

    /// <param name="run">Gets the time that is left.</param>
    /// <param name="notBegun">The result of an operation for which none is left.</param>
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
