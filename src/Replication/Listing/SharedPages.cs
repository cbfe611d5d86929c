using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Listing;

/// <summary>
/// Lets concurrent listings and snapshots share one read of the same page, as when many clients start together
/// (rule R154). A caller joins only a read that has not begun, since a running one may miss an acknowledged write.
/// </summary>
/// <param name="read">See <see cref="QuorumScan.NextPresentAsync"/>.</param>
internal sealed class SharedPages(TimeProvider time, Func<KeySelection, int, int, Task<CandidatePage?>> read)
{
    /// <summary>The most milliseconds that a read waits for its predecessor, which a silent peer may block.</summary>
    private const int MaxWait = 50;

    /// <summary>The newest read of each page, until it ends. Also the lock for the state of these reads.</summary>
    private readonly Dictionary<(KeySelection Keys, int Values, int Bytes), SharedRead> _newest = [];

    /// <inheritdoc cref="QuorumScan.NextPresentAsync"/>
    public async Task<CandidatePage?> ReadAsync(KeySelection keys, int values, int bytes)
    {
        var page = (keys, values, bytes);
        SharedRead? newest;
        SharedRead joined;
        lock (_newest)
        {
            newest = _newest.GetValueOrDefault(page);
            _newest[page] = joined = newest is { HasBegun: false } ? newest : new();
        }
        if (joined != newest) await RunAsync(page, joined, before: newest);
        return await joined.Task;
    }

    private async Task RunAsync((KeySelection Keys, int Values, int Bytes) page, SharedRead shared, SharedRead? before)
    {
        if (before is not null)
        {
            // A timed wait directly on the source's task would use the thread pool, which the simulation lacks.
            var ended = EndOfAsync(before.Task);
            await EndOfAsync(ended.WaitAsync(TimeSpan.FromMilliseconds(MaxWait), time));
        }
        lock (_newest) shared.HasBegun = true;
        var reading = read(page.Keys, page.Values, page.Bytes);
        await EndOfAsync(reading);
        lock (_newest)
            if (_newest.GetValueOrDefault(page) == shared)
                _newest.Remove(page);
        shared.SetFromTask(reading);
    }

    private static async Task EndOfAsync(Task task) => await task.ConfigureAwait(
        ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

    private sealed class SharedRead()
        : TaskCompletionSource<CandidatePage?>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public bool HasBegun { get; set; }
    }
}
