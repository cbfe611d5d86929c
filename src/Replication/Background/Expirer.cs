using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using OrleansKv.Consensus;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Operations;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Background;

/// <summary>
/// Deletes expired keys that are not read, through consensus (rule R25), ends the locks of transactions that stay
/// (rule R100), and trims histories (rule R134). Every node knows the keys that expire next.
/// For each key the reachable nodes take turns in the order of a rendezvous hash: the first one owns the key, and the
/// others leave it alone for as long as that node is seen to delete keys.
/// </summary>
internal sealed class Expirer(
    Replica replica, QuorumOperations store, ClusterContext cluster, ILogger log, int bound = Expirer.MaxKeys)
{
    /// <summary>Keys in memory, about 200 bytes each. If more keys expire, the store is walked repeatedly.</summary>
    private const int MaxKeys = 50_000;

    /// <summary>The pause between two turns while keys are due soon; all pauses are in milliseconds.</summary>
    private const int Pause = 100;

    /// <summary>
    /// The pause while nothing is due soon, so that an idle node sleeps. A key with a shorter time to live may expire
    /// that much later.
    /// </summary>
    private const int IdlePause = 500;
    private const int WalkPause = 10;
    private const int RetryAfter = 1000;

    /// <summary>How long a node waits for each node before it, plus a random part that depends on the key.</summary>
    private const int TakeoverDelay = 2000;
    private const int TakeoverJitter = 500;

    /// <summary>
    /// Keys that expire together share frames and commits. A change of a client waits for one such chunk at most.
    /// </summary>
    private const int Parallel = 256;

    private const int Page = 500;

    private readonly ExpiryQueue _expiries = new(bound);
    private readonly ConcurrentQueue<(Key Key, long At)> _announced = new();

    /// <summary>
    /// The locked keys, with the time from which each lock has stayed. Nearly all are released long before, and are
    /// never queued or read. It is its own lock.
    /// </summary>
    private readonly Dictionary<Key, long> _locked = [];
    private readonly LogThrottle _throttle = new(cluster.Time);

    /// <summary>For each other node, when a key that it owns was last found to have been deleted.</summary>
    private readonly Dictionary<NodeId, long> _working = [];
    /// <summary>Some of the locks that this node has failed to end.</summary>
    private readonly ConcurrentDictionary<Key, KeyLock> _stuck = new();

    private bool _isWalked;

    /// <summary>The version of the history policies at the last walk, and when it was first seen here.</summary>
    private (long Version, long Since) _policies;
    private long _busyUntil;

    /// <summary>
    /// A moment ago more keys were due than are deleted at a time. Other nodes and watchers may still be at them.
    /// </summary>
    public bool HasBacklog => cluster.Clock.Now < Volatile.Read(ref _busyUntil);

    /// <summary>
    /// A message for the operator about the oldest lock that this node could not release, or null.
    /// </summary>
    public string? StuckLock =>
        _stuck.ToArray().OrderBy(pair => pair.Value.Rank).FirstOrDefault() is (var key, { } held)
        ? $"The key '{key}' has been locked for {Math.Max(0, Now - held.ArrivedAt) / 1000} s by a transaction of "
            + $"{held.Execution.Node}. It is released once a majority of the nodes is up and has room on its disks"
        : null;

    /// <summary>The clock of this node alone expires nothing (rule R48).</summary>
    private long Now => cluster.StoreTime.Median.Earliest;

    public async Task RunAsync(CancellationToken cancellation)
    {
        replica.Committed += Announce;
        while (!cancellation.IsCancellationRequested)
        {
            try
            {
                TakeAnnounced();
                if (cluster.Node.HasVote) await RunOnceAsync(cancellation);
            }
            catch (StoreException e)
            {
                replica.Fail(e);
                return;
            }
            catch (Exception) when (cancellation.IsCancellationRequested)
            {
                // The node is stopping; its store may already be closed.
            }
            catch (Exception e) when (e is not OutOfMemoryException && !cancellation.IsCancellationRequested)
            {
                if (_throttle.IsDue(e.Message)) Log.ExpiringFailed(log, cluster.Self, e.Message);
            }
            var isDueSoon = _expiries.EarliestDue <= Now + (2 * IdlePause);
            await cluster.Clock.PauseAsync(isDueSoon ? Pause : IdlePause, cancellation);
        }
        replica.Committed -= Announce;
    }

    /// <summary>On the thread of the writer. The same value may be announced more than once.</summary>
    private void Announce(StoreBatch committed)
    {
        foreach (var (key, row) in committed.Rows)
        {
            if (NoteLock(key, row?.Entry?.Lock is not null)) continue;
            if (row?.Entry is { HasPast: true } entry && DueAt(key, entry) is > 0 and var due)
                _announced.Enqueue((key, due));
            else if (row?.Entry is { ExpiresAt: > 0 and var at, Value: not null })
                _announced.Enqueue((key, at));
        }
    }

    private bool NoteLock(Key key, bool isLocked)
    {
        lock (_locked)
            if (isLocked) _locked[key] = Now + cluster.Timing.Suspicion;
            else if (_locked.Count > 0) _locked.Remove(key);
        return isLocked;
    }

    /// <summary>Deletes the keys that are due, and walks the store when the known keys run out.</summary>
    internal async Task RunOnceAsync(CancellationToken cancellation)
    {
        TakeAnnounced();
        if (cluster.Policies.Last.Version is var version && version != _policies.Version)
            (_policies, _isWalked) = ((version, Now), false);
        if (!_isWalked || _expiries.Horizon <= Now + TakeoverDelay) await WalkAsync(cancellation);
        await ExpireDueAsync(cancellation);
    }

    private async Task ExpireDueAsync(CancellationToken cancellation)
    {
        var deleting = new List<Task>(Parallel);
        while (!cancellation.IsCancellationRequested)
        {
            var (now, taken) = (Now, 0);
            deleting.Clear();
            for (; deleting.Count < Parallel && _expiries.TryTake(now, out var key); taken++)
                if (DueEntry(key, now) is { } overdue)
                    deleting.Add(ExpireAsync(key, overdue));
            if (deleting.Count == Parallel) Volatile.Write(ref _busyUntil, cluster.Clock.Now + IdlePause);
            if (taken == 0) return;
            await Task.WhenAll(deleting).WaitAsync(cancellation);
            TakeAnnounced();
        }
    }

    private void TakeAnnounced()
    {
        while (_announced.TryDequeue(out var announced)) _expiries.Set(announced.Key, announced.At);
        var soon = Now + (cluster.Timing.Suspicion / 2);
        lock (_locked)
            foreach (var (key, at) in _locked)
                if (at <= soon && _locked.Remove(key))
                    _expiries.Set(key, at);
    }

    /// <summary>
    /// Walks the store after a start, after a change of the history policies, and when more keys expire than fit into
    /// memory. What is due is deleted meanwhile: with millions of keys a walk takes minutes.
    /// </summary>
    private async Task WalkAsync(CancellationToken cancellation)
    {
        _isWalked = false;
        _expiries.Begin();
        var walked = 0L;
        while (!cancellation.IsCancellationRequested)
        {
            var page = replica.Store.Changes(walked, Page);
            foreach (var changed in page)
                if (changed.ExpiresAt > 0)
                    _expiries.Set(changed.Key, changed.ExpiresAt);
            if (page.Count < Page) break;
            walked = page[^1].Change;
            await ExpireDueAsync(cancellation);
            await cluster.Clock.PauseAsync(WalkPause, cancellation);
            TakeAnnounced();
        }
        _isWalked = !cancellation.IsCancellationRequested;
    }

    /// <returns>The value or lock that this node must end now; null if it is gone, or was queued for later.</returns>
    private Entry? DueEntry(Key key, long now)
    {
        var entry = replica.ReadLocal(key);
        if (entry?.Lock is null) _stuck.TryRemove(key, out _);
        if (entry is null or { Lock: null, ExpiresAt: 0, HasPast: false }) return null;
        var before = NodesBefore(key);
        if (entry is { IsExpiry: true, HasPast: false } && before.Count > 0) _working[before[0]] = now;
        var at = entry.Lock is { } held ? Math.Min(held.ArrivedAt + cluster.Timing.Suspicion, now)
            : DueAt(key, entry);
        if (at == 0) return null;
        var turn = at;
        if (before.Count > 0)
        {
            var stagger = (int)(Rendezvous.Weight(key, cluster.Self) % TakeoverJitter);
            turn = Math.Max(
                at, Math.Max(at, _working.GetValueOrDefault(before[0])) + (before.Count * TakeoverDelay) + stagger);
        }
        if (turn <= now) return entry;
        Requeue(key, turn);
        return null;
    }

    /// <summary>
    /// When its value expires or its history must be trimmed; 0: never. What new policies make due is due from their
    /// arrival, so that the nodes still take turns.
    /// </summary>
    private long DueAt(Key key, Entry entry)
    {
        var expiresAt = entry.IsTombstone ? 0 : entry.ExpiresAt;
        if (!entry.HasPast || HistoryRules.TrimAt(entry, cluster.Policies.Last.RuleOf(key)) is not { } trimAt)
            return expiresAt;
        return Math.Min(Math.Max(trimAt, _policies.Since), expiresAt == 0 ? long.MaxValue : expiresAt);
    }

    /// <summary>The delete is on the revision, so it is harmless if the key has changed meanwhile.</summary>
    private async Task ExpireAsync(Key key, Entry overdue)
    {
        if (overdue.Lock is { } held) await EndLockAsync(key, held);
        else if (overdue.HasPast && !cluster.StoreTime.IsDue(overdue)) await TrimAsync(key, overdue);
        else if (await store.ExpireAsync(key, overdue) is not WriteResult.Committed) Requeue(key, Now + RetryAfter);
    }

    /// <summary>The key is looked at again, since the trim may have failed, or followed newer policies.</summary>
    private async Task TrimAsync(Key key, Entry held)
    {
        await store.TrimAsync(key, held);
        Requeue(key, Now + RetryAfter);
    }

    /// <summary>The key is looked at again in any case: this replica may not have stored the release.</summary>
    private async Task EndLockAsync(Key key, KeyLock held)
    {
        // A large transaction may need all its time, and nothing waits for this key.
        var isOverdue = Math.Abs(Now - held.ArrivedAt) >= cluster.Timing.Operation;
        // An exhausted disk would refuse the release, and each try would take more of what is left.
        if (replica.Store.Room < DiskRoom.Exhausted && await store.EndLockAsync(key, held, isOverdue))
            _stuck.TryRemove(key, out _);
        else if (isOverdue && _stuck.Count < Parallel) _stuck[key] = held;
        Requeue(key, Now + RetryAfter);
    }

    /// <summary>Through the queue, since several keys are handled in parallel.</summary>
    private void Requeue(Key key, long at) => _announced.Enqueue((key, at));

    /// <summary>The reachable nodes that come before this one for the key, the first one first.</summary>
    private List<NodeId> NodesBefore(Key key)
    {
        var own = Rendezvous.Weight(key, cluster.Self);
        return [.. cluster.Replicas.Links.Where(link => link is { IsReachable: true, IsFilling: false })
            .Select(link => link.Node).Where(node => Rendezvous.Weight(key, node) > own)
            .OrderByDescending(node => Rendezvous.Weight(key, node))];
    }
}
