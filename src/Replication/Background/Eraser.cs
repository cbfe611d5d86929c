using Microsoft.Extensions.Logging;
using OrleansKv.Consensus;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Operations;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Background;

/// <summary>
/// Reclaims the space of deleted and cleared keys (rules R27 to R30). Walks over the tombstones and bare promises of
/// this replica in the order in which they were stored, and erases each once it is older than the grace period. The
/// next walk begins at the first row that is left.
/// </summary>
internal sealed class Eraser(
    IAcceptorStore store, TombstoneEraser tombstones, ClusterContext cluster, ILogger log, Action<Exception> fail)
{
    private const int Page = 500;

    /// <summary>Rows erased at the same time: each needs the answers and the commits of all voters.</summary>
    private const int Parallel = 16;

    /// <summary>The pause between two pages, in milliseconds. Only cleared rows are erased without one.</summary>
    private const int ShortPause = 50;

    /// <summary>The pause when no row is old enough, in milliseconds.</summary>
    private const int LongPause = 1000;

    /// <summary>Long pauses between the end of a walk and the start of the next.</summary>
    private const int PausesBetweenWalks = 60;

    private readonly ClearedRowEraser _cleared = new(store, cluster);
    private readonly AgeTracker _age = new(cluster.Timing.Grace);

    /// <summary>
    /// After twice the grace period any voter erases a tombstone: the responsible voter may have lost its own row in
    /// the middle of an erasure (rule R28).
    /// </summary>
    private readonly AgeTracker _overdueAge = new(2 * cluster.Timing.Grace);
    private readonly LogThrottle _throttle = new(cluster.Time);
    private long _walked;
    private int _pauses;

    /// <summary>
    /// The change number of the first row that the walk should have erased and that is still there; MaxValue: none.
    /// </summary>
    private long _firstLeft = long.MaxValue;

    /// <summary>No row of an older clear epoch is left.</summary>
    public bool IsTidy => _cleared.IsDone;

    /// <summary>While it is, nothing is erased: a higher floor would refuse the entries that are copied.</summary>
    public Func<bool> IsFilling { get; init; } = () => false;

    public async Task RunAsync(CancellationToken cancellation)
    {
        while (!cancellation.IsCancellationRequested)
        {
            var more = false;
            try
            {
                more = cluster.Node.HasVote
                    && (store.CountKeys() | await _cleared.WalkAsync() | (!IsFilling() && await WalkAsync()));
            }
            catch (StoreException e)
            {
                fail(e); // a row that cannot be read ends the node
                return;
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                if (_throttle.IsDue(e.Message)) Log.ErasingFailed(log, cluster.Self, e.Message);
            }
            // A handover waits until the rows are counted (rule R74).
            var isUrgent = _cleared.IsErasing || (cluster.Replicas.Quorum.IsJoint && store.HighestOfAll is null);
            await cluster.Clock.PauseAsync(!more ? LongPause : isUrgent ? 1 : ShortPause, cancellation);
        }
    }

    /// <summary>Handles one page of rows that are old enough.</summary>
    /// <returns>True if there may be more.</returns>
    internal async Task<bool> WalkAsync()
    {
        var old = _age.LastAgedChange(cluster.Clock.Now, store.LastChange);
        var overdue = _overdueAge.LastAgedChange(cluster.Clock.Now, store.LastChange);
        if (_walked >= old && ++_pauses > PausesBetweenWalks)
            (_walked, _pauses, _firstLeft) = (Math.Min(_walked, _firstLeft - 1), 0, long.MaxValue);
        if (_walked >= old) return false;
        var page = store.Changes(_walked, Page);
        foreach (var chunk in page.TakeWhile(row => row.Change <= old).Chunk(Parallel))
        {
            var wereTried = await Task.WhenAll(
                chunk.Select(changed => TryEraseAsync(changed, changed.Change <= overdue)));
            foreach (var (changed, wasTried) in chunk.Zip(wereTried))
                if (wasTried && changed.Change < _firstLeft && store.Read(changed.Key) is not null)
                    _firstLeft = changed.Change;
        }
        _walked = page.Count < Page || page[^1].Change > old ? old : page[^1].Change;
        return _walked < old;
    }

    /// <returns>False if there is nothing to erase.</returns>
    private async Task<bool> TryEraseAsync(ChangedKey aged, bool isOverdue)
    {
        var key = aged.Key;
        var epoch = ClearEpochs.Of(key, cluster.Terms.Epoch);
        if (store.IsKnownToHaveValue(key)) return false;
        if (store.Read(key) is not { Entry: null or { IsVacant: true } } row) return false;
        // The key has changed since the page was read. Its new tombstone is young, and retries still need its ids.
        if (row.Accepted != aged.Accepted) return false;
        if (row.Entry is not { } entry)
            await cluster.Replicas.Links[0].AskAsync(new Request.Erase(key, epoch, row.Accepted), cluster);
        else if (entry.Epoch == epoch && (isOverdue || tombstones.IsResponsible(key)))
            await tombstones.EraseAsync(key, epoch, row.Accepted);
        return true;
    }
}

/// <summary>
/// Samples the last change number over time, so that the age of a row is known without a timestamp in the row.
/// </summary>
/// <param name="grace">Milliseconds after which a row is old enough.</param>
internal sealed class AgeTracker(long grace)
{
    /// <summary>Samples per grace period: the age is known to a hundredth of it.</summary>
    private const int Samples = 100;

    private readonly Queue<(long At, long Change)> _samples = new();
    private long _nextSampleAt;
    private long _aged;

    /// <returns>The change number up to which every row is older than the grace.</returns>
    public long LastAgedChange(long now, long lastChange)
    {
        if (now >= _nextSampleAt)
        {
            _samples.Enqueue((now, lastChange));
            _nextSampleAt = now + Math.Max(1, grace / Samples);
        }
        while (_samples.TryPeek(out var sample) && now - sample.At >= grace)
        {
            _aged = sample.Change;
            _samples.Dequeue();
        }
        return _aged;
    }
}
