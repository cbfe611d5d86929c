using Microsoft.Extensions.Logging;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Integrity;

/// <summary>
/// Scrubs the store of this node: reads everything on its disk about once a day, at a bounded rate. Damage in rows that
/// are never read would otherwise be found only when the other replicas are damaged too.
/// </summary>
/// <param name="rate">Bytes per second.</param>
internal sealed class Scrubber(
    RocksStore store, NodeId self, OperationClock clock, long rate, ILogger log, Action<Exception> fail)
{
    /// <summary>The time from the beginning of one pass to that of the next.</summary>
    internal static readonly TimeSpan Interval = TimeSpan.FromDays(1);

    /// <summary>The delay before the first scrub, so that it does not compete with startup.</summary>
    internal static readonly TimeSpan FirstPause = TimeSpan.FromMinutes(10);

    /// <summary>The delay after an incomplete scrub, and the minimum between any two.</summary>
    internal static readonly TimeSpan ShortPause = TimeSpan.FromHours(1);

    private volatile StoreScrub? _current;
    private volatile ScrubStatus _last = new(null, null, null, null, null);

    /// <inheritdoc cref="RocksStore.Tombstones"/>
    public long? Tombstones => store.Tombstones;

    /// <summary>The pass in progress and the last one.</summary>
    public ScrubStatus Status => _last with { Progress = _current?.Progress };

    public async Task RunAsync(CancellationToken cancellation)
    {
        var pause = FirstPause;
        while (true)
        {
            await clock.PauseAsync((int)pause.TotalMilliseconds, cancellation);
            if (cancellation.IsCancellationRequested || store.Loss is not null) return;
            var began = clock.Time.GetTimestamp();
            var isComplete = await TryPassAsync(began, cancellation);
            var left = Interval - clock.Time.GetElapsedTime(began);
            pause = isComplete && left > ShortPause ? left : ShortPause;
        }
    }

    /// <returns>Whether everything was read.</returns>
    private async Task<bool> TryPassAsync(long began, CancellationToken cancellation)
    {
        var rows = 0L;
        string? problem;
        try
        {
            if (store.Room >= DiskRoom.Full) return false; // the rows in memory could not be written to files
            using var scrub = _current = store.BeginScrub();
            problem = await ReadAsync(scrub, cancellation);
            rows = scrub.Rows;
        }
        catch (StoreException e) when (e.IsDamage)
        {
            problem = e.Message;
            fail(e);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            problem = e.Message;
        }
        finally
        {
            _current = null;
        }
        if (cancellation.IsCancellationRequested) return false;
        var seconds = clock.Time.GetElapsedTime(began).TotalSeconds;
        if (problem is null) Log.Scrubbed(log, self, rows, seconds);
        else Log.NotScrubbed(log, self, problem);
        _last = new(null, clock.Time.GetUtcNow(), seconds, rows, problem);
        return problem is null;
    }

    /// <returns>Why the scrub was not completed; null if it was.</returns>
    private async Task<string?> ReadAsync(StoreScrub scrub, CancellationToken cancellation)
    {
        while (!cancellation.IsCancellationRequested)
        {
            if (!scrub.Step(out var read)) return null;
            if (store.IsShortOfSpace)
                return "the disk is nearly full, and a scrub keeps old files from being deleted: free some space";
            await clock.PauseAsync((int)(read * 1000 / rate), cancellation);
        }
        return "the node is stopping";
    }
}
