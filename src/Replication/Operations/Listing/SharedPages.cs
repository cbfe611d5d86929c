using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Operations.Listing;

/// <summary>
/// Lets the listings and snapshots that want the same page share one read of it, as when a fleet starts (rule R154).
/// A caller joins only a read that has not begun: an earlier one may lack a write that was acknowledged since.
/// </summary>
/// <param name="read">See <see cref="QuorumScan.NextPresentAsync"/>.</param>
internal sealed class SharedPages(TimeProvider time, Func<KeySelection, int, int, Task<CandidatePage?>> read)
{
    /// <summary>Milliseconds that a read waits for the one before it, which may be stuck at a silent peer.</summary>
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
            // A timed wait for the source's own task would pass through the thread pool, which a simulation lacks.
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
