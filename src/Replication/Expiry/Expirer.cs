using System.Collections.Concurrent;
using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Keys;
using OrleansKv.Replication.Policies;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Reads;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Retries;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Expiry;

/// <summary>
/// Deletes expired keys in the background, through consensus (rule R25), releases abandoned transaction locks
/// (rule R100), and trims histories (rule R134). Every node knows the keys that are due next, from its commits and from
/// an <see cref="ExpiryWalk"/>, and acts on each in its turn (<see cref="ExpiryTurns"/>).
/// </summary>
internal sealed class Expirer
{
    /// <summary>
    /// The default size of the expiry queue, in keys of about 200 bytes each. If more keys expire, the store is walked
    /// repeatedly.
    /// </summary>
    private const int MaxKeys = 50_000;

    /// <summary>Milliseconds between two steps while keys are due soon.</summary>
    private const int Pause = 100;

    /// <summary>
    /// The pause while nothing is due soon, so that an idle node sleeps. A key with a shorter time to live may expire
    /// that much later.
    /// </summary>
    private const int IdlePause = 500;

    /// <summary>Milliseconds between two steps while the store is being scanned for keys that expire.</summary>
    private const int WalkPause = 5;
    private const int RetryAfter = 1000;

    /// <summary>
    /// The pause before rechecking a segment of the retry log that is overdue only because the clocks have jumped.
    /// </summary>
    private const int SegmentPause = 10_000;

    /// <summary>
    /// The most keys that are handled in parallel. They share frames and commits, and a client's write waits behind at
    /// most that many.
    /// </summary>
    private const int Parallel = 256;

    /// <summary>The most keys that <see cref="FindOverdue"/> reads from the replica.</summary>
    private const int MaxChecked = 10_000;

    private readonly Replica _replica;
    private readonly KeyMaintenance _store;
    private readonly INodeState _role;
    private readonly OperationClock _clock;
    private readonly StoreTime _storeTime;
    private readonly ClockSteps _steps;
    private readonly QuorumReader _quorumReader;
    private readonly PolicyCopy _policyCopy;
    private readonly RetryLogCopy _retryLog;
    private readonly Action<string, Exception> _report;

    /// <summary>The keys that are due next. Also the lock for changes of <see cref="_running"/>.</summary>
    private readonly ExpiryQueue _expiries;
    private readonly ExpiryWalk _walk;
    private readonly ExpiryTurns _turns;

    /// <summary>The keys that are being deleted, unlocked or trimmed; at most <see cref="Parallel"/>.</summary>
    private readonly Dictionary<Key, Task> _running = [];

    /// <summary>The tasks in <see cref="_running"/> that the last step started.</summary>
    private readonly List<Task> _begun = [];
    private readonly ConcurrentQueue<(Key Key, long At)> _announced = new();

    /// <summary>
    /// The locked keys, each with the time from which its lock counts as abandoned. Nearly all locks are released much
    /// earlier, so their keys are never queued or read. Lock the dictionary to access it.
    /// </summary>
    private readonly Dictionary<Key, long> _locked = [];

    /// <summary>A bounded sample of the transaction locks that this node has failed to release.</summary>
    private readonly ConcurrentDictionary<Key, KeyLock> _stuck = new();

    /// <summary>The version of the history policies at the last walk, and when it was first seen here.</summary>
    private (long Version, long Since) _policies;
    private long _busyUntil;

    /// <summary>How many times the store's time had jumped backward when the walk was last restarted.</summary>
    private int _stepsBack;

    public Expirer(
        Replica replica, KeyMaintenance store, INodeState role, ReplicaSet replicas, OperationClock clock,
        StoreTime storeTime, ClockSteps steps, QuorumReader quorumReader, PolicyCopy policyCopy, RetryLogCopy retryLog,
        Action<string, Exception> report, int bound = MaxKeys)
    {
        _replica = replica;
        _store = store;
        _role = role;
        _clock = clock;
        _storeTime = storeTime;
        _steps = steps;
        _quorumReader = quorumReader;
        _policyCopy = policyCopy;
        _retryLog = retryLog;
        _report = report;
        _expiries = new(bound);
        _walk = new(replica.Store, _expiries, clock, () => IsBehind());
        _turns = new ExpiryTurns(replicas, clock, () => Yielding());
    }

    /// <summary>Whether this replica may lack recent changes, so that its expiry times may be stale.</summary>
    public Func<bool> IsBehind { get; init; } = () => false;

    /// <summary>The nodes that own no keys at present.</summary>
    public Func<NodeSet> Yielding { get; init; } = () => default;

    /// <summary>
    /// Whether more keys were recently due than can be deleted in parallel. Other nodes and watchers may still be
    /// processing them.
    /// </summary>
    public bool HasBacklog => _clock.Now < Volatile.Read(ref _busyUntil);

    /// <summary>A message for the operator about the oldest lock that this node could not release, or null.</summary>
    public string? StuckLock =>
        _stuck.ToArray().OrderBy(pair => pair.Value.Rank).FirstOrDefault() is (var key, { } held)
        ? $"The key '{key}' has been locked for {Math.Max(0, Now - held.ArrivedAt) / 1000} s by a transaction of "
            + $"{held.Execution.Node}. It is released once a majority of the nodes is up and has room on its disks"
        : null;

    /// <summary>
    /// A time that a majority of the clocks has passed, so that one fast clock cannot expire keys early (rule R48).
    /// </summary>
    private long Now => _storeTime.Median.Earliest;

    public async Task RunAsync(CancellationToken cancellation)
    {
        _replica.Committed += NoteCommit;
        try
        {
            while (!cancellation.IsCancellationRequested)
            {
                lock (_expiries) TakeAnnounced();
                _begun.Clear();
                await RemoveFinishedAsync();
                if (_role.HasVote)
                    lock (_expiries)
                        Step();
                await PauseAsync(cancellation);
            }
        }
        finally
        {
            _replica.Committed -= NoteCommit;
            _walk.Restart(); // the next run must find the keys that this one dropped, and those committed in between
        }
    }

    /// <summary>The keys of a range whose values this replica still holds, although they have expired.</summary>
    public IEnumerable<Key> FindOverdue(KeySpan range)
    {
        var now = Now;
        Key[] queued;

        // A key that waits for this node's turn is queued for later than its expiry.
        lock (_expiries)
            queued =
            [
                .. _announced.Where(one => one.At <= now).Select(one => one.Key).Concat(_running.Keys)
                    .Concat(_expiries.DueBy(now + ExpiryTurns.LongestWait))
                    .Where(key => range.Contains(key.Text)).Distinct().Take(MaxChecked),
            ];
        return queued.Where(key => _replica.TryReadLocal(key)?.IsOverdue(now) is true);
    }

    /// <summary>
    /// Notes the expiries, locks and history trims of a commit, on the writer thread. The same value may be noted more
    /// than once.
    /// </summary>
    private void NoteCommit(StoreBatch committed)
    {
        foreach (var (key, row) in committed.Rows)
        {
            if (NoteLock(key, row?.Entry?.Lock is not null)) continue;
            if (row?.Entry is { HasPast: true } entry && DueAt(key, new(entry)) is > 0 and var due)
                _announced.Enqueue((key, due));
            else if (row?.Entry is { ExpiresAt: > 0 and var at, Value: not null })
                _announced.Enqueue((key, at));
        }
    }

    private bool NoteLock(Key key, bool isLocked)
    {
        lock (_locked)
            if (isLocked) _locked[key] = Now + _clock.Timing.Suspicion;
            else if (_locked.Count > 0) _locked.Remove(key);
        return isLocked;
    }

    /// <summary>
    /// Advances the walk and starts deleting the keys that are due. Does not wait for the deletes: a busy node always
    /// has one running, and the walk would starve.
    /// </summary>
    private void Step()
    {
        var stepsBack = _steps.StepsBack;
        var now = Now;
        var version = _policyCopy.Last.Version;
        if (version != _policies.Version || stepsBack != _stepsBack)
        {
            // New policies change which histories are due. After the time has jumped backward, the queued times of
            // locks and retries are too late.
            _stepsBack = stepsBack;
            _policies = (version, now);
            _walk.Restart();
        }
        _walk.Step(now, row => QueueWalked(row, now));
        while (_running.Count < Parallel && _expiries.TryTake(now, out var key))
        {
            if (_running.ContainsKey(key)) Requeue(key, now + Pause);
            else if (DueEntry(key, now) is { } due) _begun.Add(_running[key] = HandleAsync(key, due));
        }
        if (_running.Count == Parallel) Volatile.Write(ref _busyUntil, _clock.Now + IdlePause);
    }

    /// <summary>
    /// Waits until the next step is due: with a backlog, as soon as this step's keys are done. A stuck key delays the
    /// others by one pause at most.
    /// </summary>
    private Task PauseAsync(CancellationToken cancellation)
    {
        var isWalking = _walk.IsRunning && _role.HasVote;
        var isDueSoon = Math.Min(_expiries.EarliestDue, _expiries.Horizon) <= Now + (2 * IdlePause);
        var pause = _clock.PauseAsync(isWalking ? WalkPause : isDueSoon ? Pause : IdlePause, cancellation);
        if (_running.Count < Parallel || _begun.Count == 0) return pause;
        // Without the short pause, deletes that fail immediately would monopolize this thread.
        return Task.WhenAny(pause, Task.WhenAll([.. _begun, _clock.PauseAsync(1, cancellation)]));
    }

    /// <summary>Removes the finished tasks. A key whose task has thrown is retried, and delays no other.</summary>
    private async Task RemoveFinishedAsync()
    {
        foreach (var (key, task) in _running)
        {
            if (!task.IsCompleted) continue;
            lock (_expiries) _running.Remove(key);
            try
            {
                await task;
            }
            catch (Exception e) when (e is not StoreException)
            {
                _report("expiring a key", e);
                Requeue(key, Now + RetryAfter);
            }
        }
    }

    private void TakeAnnounced()
    {
        while (_announced.TryDequeue(out var announced)) _expiries.Set(announced.Key, announced.At);
        var soon = Now + (_clock.Timing.Suspicion / 2);
        lock (_locked)
            foreach (var (key, at) in _locked)
                if (at <= soon && _locked.Remove(key))
                    _expiries.Set(key, at);
    }

    /// <summary>
    /// Queues a row that the walk has found. An overdue one is queued for this node's turn, or the backlog of other
    /// nodes would crowd this node's keys out of the queue.
    /// </summary>
    private void QueueWalked(ChangedKey row, long now)
    {
        var at = row.ExpiresAt == ChangedKey.MustBeRead
            ? NeedsActionAt(row.Key, _replica.ReadLocal(row.Key), now)
            : row.ExpiresAt;
        if (at != 0) _expiries.Set(row.Key, at > now ? at : _turns.TurnOf(row.Key, at, now));
    }

    /// <summary>Rereads a queued key, and checks that it is still due and that this node's turn has come.</summary>
    /// <returns>The value or lock that this node must end now; null if it is gone, or was queued for later.</returns>
    private EntryHint? DueEntry(Key key, long now)
    {
        var entry = _replica.ReadLocal(key);
        if (entry?.Lock is null) _stuck.TryRemove(key, out _);
        var at = NeedsActionAt(key, entry, now);
        if (at == 0) return null;
        var turn = _turns.TurnOf(key, at, now);
        if (RetryLogPage.IsSegment(key) && at > _retryLog.ExpiryTime) turn = Math.Max(turn, now + SegmentPause);
        if (turn <= now) return entry;
        // Set it directly: sent through the queue of announcements, this time could overwrite a later commit's.
        _expiries.Set(key, turn);
        return null;
    }

    /// <summary>
    /// When the entry needs attention: the time from which its lock counts as abandoned, or without a lock
    /// <see cref="DueAt"/>. Zero means never.
    /// </summary>
    private long NeedsActionAt(Key key, EntryHint? entry, long now) => entry switch
    {
        null => 0,
        // Releases 0.9 and 1.0 stored this key with an expiry. Obeying it could lose a clear that is not installed yet.
        _ when key == ControlKeys.ClearTarget => 0,
        // A lock with a future timestamp gets a fixed due time in the past. If it were due "now" at every check, a node
        // that waits for its turn would never act.
        { Lock: { } held } when FutureTimes.IsAhead(held.ArrivedAt, now) => 1,
        { Lock: { } held } => Math.Min(held.ArrivedAt + _clock.Timing.Suspicion, now),
        _ => DueAt(key, entry),
    };

    /// <summary>
    /// When the entry's value expires or its history must be trimmed; 0 for never. A trim is due no earlier than the
    /// arrival of the current policies, so that the nodes still take turns.
    /// </summary>
    private long DueAt(Key key, EntryHint entry)
    {
        var expiresAt = entry.ExpiresAt;
        if (!entry.HasPast || entry.TrimAt(_policyCopy.Last.RuleOf(key)) is not { } trimAt)
            return expiresAt;
        return Math.Min(Math.Max(trimAt, _policies.Since), expiresAt == 0 ? long.MaxValue : expiresAt);
    }

    private Task HandleAsync(Key key, EntryHint due)
    {
        if (due.Lock is { } held) return EndLockAsync(key, held);
        return due.HasPast && !due.IsOverdue(Now) ? TrimAsync(key, due) : ExpireAsync(key, due);
    }

    /// <summary>
    /// Deletes an expired value. The delete is conditional on the expiry, so it is harmless if the key has changed
    /// meanwhile, or this replica's entry was never chosen.
    /// </summary>
    private async Task ExpireAsync(Key key, EntryHint overdue)
    {
        _turns.NoteLateness(key, Now - overdue.ExpiresAt);
        // A lagging replica holds many values that were since renewed or deleted. A read detects that without the
        // prepare and the write of a failed delete. The replicas that have the newer entry will expire it.
        if (IsBehind()
            && await _quorumReader.ReadAsync(key, _clock.Deadline) is { Entry: { } chosen }
            && overdue.Revision.IsBelow(chosen.Revision))
            _walk.CountOutdated();
        else if (await _store.ExpireAsync(key, new(overdue.ExpiresAt)) is Outcome.Committed)
            _walk.CountExpired();
        else
            Requeue(key, Now + RetryAfter);
        _turns.NoteLateness(key, Now - overdue.ExpiresAt);
    }

    /// <summary>
    /// Trims a key's history, and queues the key again, since the trim may have failed or followed newer policies.
    /// </summary>
    private async Task TrimAsync(Key key, EntryHint held)
    {
        await _store.TrimAsync(key, held);
        Requeue(key, Now + RetryAfter);
    }

    /// <summary>
    /// Tries to release an abandoned transaction lock. The key is always queued again, because this replica may not
    /// have stored the release.
    /// </summary>
    private async Task EndLockAsync(Key key, KeyLock held)
    {
        // A large transaction may need its full timeout, and no request is waiting for this key.
        var isOverdue = Math.Abs(Now - held.ArrivedAt) >= _clock.Timing.Operation;
        // An exhausted disk would reject the release, and each attempt would use up more space.
        if (_replica.Store.Room < DiskRoom.Exhausted && await _store.EndLockAsync(key, held, isOverdue))
            _stuck.TryRemove(key, out _);
        else if (isOverdue && _stuck.Count < Parallel) _stuck[key] = held;
        Requeue(key, Now + RetryAfter);
    }

    /// <summary>Schedules another check of a key. Thread-safe, since several keys are handled in parallel.</summary>
    private void Requeue(Key key, long at) => _announced.Enqueue((key, at));
}
