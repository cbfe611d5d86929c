using OrleansKv.Backups;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Keys;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Retries;
using OrleansKv.Replication.Routing;
using OrleansKv.Storage;

namespace OrleansKv.Replication;

/// <summary>
/// The store as served by one node, to every client protocol: it gives each call its deadline, and measures it. A
/// change continues in <see cref="ChangeDispatcher"/>, a get in <see cref="KeyReads"/>. docs/internals/architecture.md
/// follows both through the files.
/// </summary>
internal sealed class NodeStore : INodeStore
{
    private static readonly ReadResult DiskFailed =
        new ReadResult.Unavailable("The disk of this node cannot be read: use another node, and see this node's log.");

    private readonly INodeState _role;
    private readonly ReplicaSet _replicas;
    private readonly OperationClock _clock;
    private readonly StoreTime _storeTime;
    private readonly Refusals _refusals;
    private readonly RetryDates _retryDates;
    private readonly Replica _replica;
    private readonly NodeOperations _parts;
    private readonly ChangeGate _gate;

    internal NodeStore(
        INodeState role, ReplicaSet replicas, OperationClock clock, StoreTime storeTime, Refusals refusals,
        RetryDates retryDates, Replica replica, NodeOperations parts)
    {
        _role = role;
        _replicas = replicas;
        _clock = clock;
        _storeTime = storeTime;
        _refusals = refusals;
        _retryDates = retryDates;
        _replica = replica;
        _parts = parts;
        _gate = parts.Gate;
    }

    public TimeSpan Grace => TimeSpan.FromMilliseconds(_clock.Timing.Grace);

    public IHistoryStore Histories => _parts.Histories;

    public IRestoreStore? Restores { get; internal init; }

    public ICommandStore Commands => _parts.Commands;

    public ISnapshotListings SnapshotListings => _parts.SnapshotLister;

    /// <summary>The metrics of client operations. Set before the first operation; null: nothing is measured.</summary>
    internal OperationMetrics? Metrics { get; set; }

    public async ValueTask<ReadResult> GetAsync(Key key, Consistency consistency, CancellationToken cancellationToken)
    {
        var start = Metrics?.Start() ?? 0;
        ReadResult? result = null;
        try
        {
            if (consistency == Consistency.Local) return result = await ReadLocalAsync(key, cancellationToken);
            var read = consistency == Consistency.Settled
                ? _parts.SettledReads.GetAsync(key, _clock.Deadline)
                : _parts.Reads.GetAsync(key, _clock.Deadline);
            return result = await read.WaitAsync(cancellationToken);
        }
        finally
        {
            Metrics?.Read(result, start);
        }
    }

    public ValueTask<Outcome> ChangeAsync(Key key, Change change, CancellationToken cancellationToken) =>
        ChangeAsync(key, change, Arrival.Now(_clock.Time), cancellationToken);

    /// <summary>
    /// Applies one change of a key. <see cref="ChangeDispatcher"/> sends the change to the key's owner, where
    /// <see cref="KeyOperations"/> passes it to the key's proposer. <c>Batch.Decide</c> in Consensus then decides the
    /// result: it recognizes retries, checks the condition and computes the new entry. A change that keeps a receipt
    /// runs as a transaction instead, in <see cref="Receipts"/>.
    /// </summary>
    public async ValueTask<Outcome> ChangeAsync(
        Key key, Change change, Arrival arrival, CancellationToken cancellationToken)
    {
        var start = Metrics?.Start() ?? 0;
        Outcome? result = null;
        _gate.Enter();
        try
        {
            if (DeadlineBy(arrival.Deadline) is not { } end) return result = Refusals.TooLate;
            if (_gate.MustFinishClear) await _gate.WaitForClearAsync(end);
            if (RefusalOfWrite(end) is { } refusal) return result = refusal;

            // A retry says how long ago its first attempt was sent. Turn that age into a time (FirstSentAfter), with
            // which Batch.Decide can tell whether the key would still remember that attempt (rule R60).
            change = await _retryDates.DateAsync(change, arrival, end);

            // A client that may repeat its request without an age needs a record that outlasts the key's ids (R180).
            if (change.KeepsReceipt)
                return result = await _parts.Receipts.ChangeAsync(key, change, end).WaitAsync(cancellationToken);
            result = await _parts.Dispatcher.RunAsync(key, change, end).WaitAsync(cancellationToken);

            // The key no longer knows, but an earlier attempt may have kept a receipt (rule R181).
            if (result is Outcome.Unknown { IsForgotten: true })
                result = await _parts.Receipts.FindChangeAsync(key, change, end).WaitAsync(cancellationToken) ?? result;
            return result;
        }
        finally
        {
            _gate.Leave();
            Metrics?.Changed(change, result, start);
        }
    }

    public async ValueTask<Outcome?[]> ChangeManyAsync(IReadOnlyList<(Key Key, Change Change)> all, Arrival arrival)
    {
        var start = Metrics?.Start() ?? 0;
        _gate.Enter();
        try
        {
            if (DeadlineBy(arrival.Deadline) is not { } end || RefusalOfWrite(end) is not null)
                return new Outcome?[all.Count];
            var outcomes = await _parts.Dispatcher.RunManyAsync(all, end);
            foreach (var ((_, change), outcome) in all.Zip(outcomes))
                if (outcome is not null)
                    Metrics?.Changed(change, outcome, start);
            return outcomes;
        }
        finally
        {
            _gate.Leave();
        }
    }

    public async ValueTask NoteRetriesAsync(
        IEnumerable<Change> changes, Arrival arrival, CancellationToken cancellationToken)
    {
        if (_gate.WriteRefusal is not null) return;
        var dated = await _retryDates.DateAllAsync(changes, arrival, _clock.Deadline);
        await _parts.Retries.NoteAsync(dated, _parts.Dispatcher.Route, _clock.Deadline).AsTask()
            .WaitAsync(cancellationToken);
    }

    public async ValueTask<Outcome> TransactAsync(
        TransactionPlan plan, Arrival arrival, CancellationToken cancellationToken)
    {
        var start = Metrics?.Start() ?? 0;
        Outcome? result = null;
        _gate.Enter();
        try
        {
            if (DeadlineBy(arrival.Deadline) is not { } end) return result = Refusals.TooLate;
            if (plan.MayWrite.Count > 0)
            {
                if (_gate.MustFinishClear) await _gate.WaitForClearAsync(end);
                if (RefusalOfWrite(end) is { } refusal) return result = refusal;
                if (await _retryDates.DateTransactionAsync(plan, arrival, end) is not { } dated)
                    return result = _refusals.MostSpecific(Refusals.ClocksUnknown);
                plan = dated;
                if (plan.Identity.KeepsReceipt)
                    return result = await _parts.Receipts.TransactAsync(plan, end).WaitAsync(cancellationToken);
            }
            result = await _parts.Transactions.RunAsync(plan, end).WaitAsync(cancellationToken);
            if (result is not Outcome.Unknown { IsForgotten: true }) return result;
            var finding = _parts.Receipts.FindAsync(plan.Keys, plan.Identity, end);
            return result = await finding.WaitAsync(cancellationToken) ?? result;
        }
        finally
        {
            _gate.Leave();
            Metrics?.Transacted(result, start);
        }
    }

    public ValueTask<Outcome> ClearAsync(long revisionFloor, CancellationToken cancellationToken) =>
        ClearAsync(revisionFloor, null, cancellationToken);

    public Task<Outcome> BeginClearAsync(CancellationToken cancellationToken) =>
        _parts.Clearing.ReadEpochAsync(_clock.Deadline).WaitAsync(cancellationToken);

    public ValueTask<Outcome> ClearEpochAsync(long epoch, CancellationToken cancellationToken) =>
        ClearAsync(0, epoch, cancellationToken);

    public async ValueTask<ListResult> ListAsync(ListQuery query, CancellationToken cancellationToken)
    {
        var start = Metrics?.Start() ?? 0;
        ListResult? result = null;
        try
        {
            return result = await (query.Mode == ListMode.Next
                ? _parts.Next.RunAsync(query, cancellationToken)
                : _parts.Lister.RunAsync(query, cancellationToken));
        }
        finally
        {
            Metrics?.Listed(result, start);
        }
    }

    public ValueTask<long?> HighestRevisionAsync(CancellationToken cancellationToken) =>
        new(_parts.NewRevisionSurvey().RunAsync(cancellationToken));

    public ValueTask<FloorStep> RaiseFloorAsync(
        long floor, string prefix, string? cursor, CancellationToken cancellationToken) =>
        new(_parts.NewFloorRaise(floor, prefix).RunAsync(cursor, cancellationToken));

    public ValueTask<SnapshotPage> ReadSnapshotAsync(
        string prefix, SnapshotCursor? cursor, int limit, CancellationToken cancellationToken,
        string? reader = null) =>
        new(_parts.Snapshots.ReadAsync(prefix, cursor, limit, cancellationToken, reader));

    /// <summary>
    /// Serves a get with local consistency. A replica with a full disk falls behind, and may hold a value that was
    /// purged long ago, so it answers alone only if no majority does (rule R111). A non-voter never answers alone:
    /// its rows may be missing, or from a different history (rule R172).
    /// </summary>
    private async ValueTask<ReadResult> ReadLocalAsync(Key key, CancellationToken cancellation)
    {
        if (_role.IsNonVoter && _refusals.NotServing is null)
            return await ReadMajorityAsLocalAsync(key, _clock.Deadline, cancellation);
        if (!await _replica.Rows.EnsureInMemoryAsync(key, _clock))
            return new ReadResult.Unavailable(RowFetching.TooSlow.Reason);
        if (_replica.Store.Room < DiskRoom.Full || !_replicas.ReachesMajority)
            return ReadOwnReplica(key);
        var read = await ReadMajorityAsLocalAsync(key, _clock.RoundEnd, cancellation);
        return read is ReadResult.Unavailable ? ReadOwnReplica(key) : read;
    }

    private async Task<ReadResult> ReadMajorityAsLocalAsync(Key key, Deadline deadline, CancellationToken cancellation)
    {
        var read = await _parts.Reads.GetAsync(key, deadline).WaitAsync(cancellation);
        return read is ReadResult.Found found ? found with { Confirmed = false } : read;
    }

    /// <summary>Reads the value in this node's replica, which may be stale, or never be chosen.</summary>
    private ReadResult ReadOwnReplica(Key key)
    {
        if (_refusals.NotServing is { } outside) return new ReadResult.Unavailable(outside.Reason);
        return _replica.TryRead(_ => _replica.ReadLocal(key) is { } hint && !HasExpired(hint)
            ? hint.ToLocalAnswer()
            : new ReadResult.Absent()) ?? DiskFailed;

        bool HasExpired(EntryHint hint) => hint.ExpiresAt != 0 && hint.IsOverdue(_storeTime.Median.Earliest);
    }

    private async ValueTask<Outcome> ClearAsync(
        long revisionFloor, long? epoch, CancellationToken cancellationToken)
    {
        var start = Metrics?.Start() ?? 0;
        var deadline = _clock.Deadline;
        Outcome? result = null;
        _gate.Enter();
        try
        {
            if (_gate.MustFinishClear) await _gate.WaitForClearAsync(deadline);
            return result = RefusalOfWrite(deadline)
                ?? await _parts.Clearing.RunAsync(revisionFloor, epoch, deadline, cancellationToken)
                    .WaitAsync(cancellationToken);
        }
        finally
        {
            _gate.Leave();
            Metrics?.Cleared(result, start);
        }
    }

    private Outcome? RefusalOfWrite(Deadline deadline) =>
        _gate.WriteRefusal ?? (_clock.IsPast(deadline) ? Refusals.TooLate : null);

    /// <summary>The deadline of an operation, or that of its client if it is earlier; null if it has passed.</summary>
    private Deadline? DeadlineBy(UnixTime client) => client.IsNone
        ? _clock.Deadline
        : _clock.DeadlineIn(client.Milliseconds - _storeTime.OwnUnixNow);
}
