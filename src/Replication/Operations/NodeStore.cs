using OrleansKv.Backups;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Operations.Context;
using OrleansKv.Replication.Operations.Maintenance;
using OrleansKv.Replication.Operations.Proposing;
using OrleansKv.Replication.Operations.Reads;
using OrleansKv.Replication.Operations.Routing;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Operations;

/// <summary>
/// The store as served by one node, to every client protocol: it gives each call its deadline, and measures it. A
/// change continues in <see cref="ChangeDispatcher"/>, a get in <see cref="KeyReads"/>. docs/internals/architecture.md
/// follows both through the files.
/// </summary>
public sealed class NodeStore : INodeStore
{
    private static readonly ReadResult DiskFailed =
        new ReadResult.Unavailable("The disk of this node cannot be read: use another node, and see this node's log.");

    private readonly ClusterContext _cluster;
    private readonly Replica _replica;
    private readonly NodeOperations _parts;
    private readonly ChangeGate _gate;

    internal NodeStore(ClusterContext cluster, Replica replica, NodeOperations parts)
    {
        _cluster = cluster;
        _replica = replica;
        _parts = parts;
        _gate = parts.Gate;
    }

    public TimeSpan Grace => TimeSpan.FromMilliseconds(_cluster.Timing.Grace);

    public IHistoryStore Histories => _parts.Histories;

    public IRestoreStore? Restores { get; internal init; }

    public ICommandStore Commands => _parts.Commands;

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
                ? _parts.SettledReads.GetAsync(key, _cluster.Clock.Deadline)
                : _parts.Reads.GetAsync(key, _cluster.Clock.Deadline);
            return result = await read.WaitAsync(cancellationToken);
        }
        finally
        {
            Metrics?.Read(result, start);
        }
    }

    public ValueTask<Outcome> ChangeAsync(Key key, Change change, CancellationToken cancellationToken) =>
        ChangeAsync(key, change, Arrival.Now(_cluster.Time), cancellationToken);

    /// <summary>
    /// Applies one change of a key. <see cref="ChangeDispatcher"/> sends the change to the key's owner, where
    /// <see cref="KeyOperations"/> passes it to the key's proposer. <c>Batch.Decide</c> in Consensus then decides the
    /// result: it recognizes retries, checks the condition and computes the new entry.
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
            change = await _cluster.DateAsync(change, arrival, end);
            if (change.KeepsReceipt)
                return result = await _parts.Receipts.ChangeAsync(key, change, end).WaitAsync(cancellationToken);
            result = await _parts.Dispatcher.RunAsync(key, change, end).WaitAsync(cancellationToken);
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

    public async ValueTask NoteRetriesAsync(
        IEnumerable<Change> changes, Arrival arrival, CancellationToken cancellationToken)
    {
        if (_gate.WriteRefusal is not null) return;
        await _cluster.WaitForClocksAsync(_cluster.Clock.Deadline);
        Change[] dated = [.. changes.Select(change => _cluster.RetryLog.WithSentAfter(change, arrival))];
        await _parts.Dispatcher.NoteAsync(dated, _cluster.Clock.Deadline).AsTask().WaitAsync(cancellationToken);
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
                if (await _cluster.DateAsync(plan, arrival, end) is not { } dated)
                    return result = _cluster.Refusals.MostSpecific(KeyOperations.ClocksUnknown);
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
        _parts.Clearing.ReadEpochAsync(_cluster.Clock.Deadline).WaitAsync(cancellationToken);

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
        new(new RevisionSurvey(_cluster, _replica).RunAsync(cancellationToken));

    public ValueTask<FloorStep> RaiseFloorAsync(
        long floor, string prefix, string? cursor, CancellationToken cancellationToken) =>
        new(new FloorRaise(_cluster, _parts.Keys, floor, prefix).RunAsync(cursor, cancellationToken));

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
        if (_cluster.Node.IsNonVoter && _cluster.Refusals.NotServing is null)
            return await ReadMajorityAsLocalAsync(key, _cluster.Clock.Deadline, cancellation);
        if (!await _replica.Rows.EnsureInMemoryAsync(key, _cluster.Clock))
            return new ReadResult.Unavailable(RowFetching.TooSlow.Reason);
        if (_replica.Store.Room < DiskRoom.Full || !_cluster.Replicas.ReachesMajority)
            return ReadOwnReplica(key);
        var read = await ReadMajorityAsLocalAsync(key, _cluster.Clock.RoundEnd, cancellation);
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
        if (_cluster.Refusals.NotServing is { } outside) return new ReadResult.Unavailable(outside.Reason);
        return _replica.TryRead(_ => _replica.ReadLocal(key) is { } hint && !HasExpired(hint)
            ? hint.ToLocalAnswer()
            : new ReadResult.Absent()) ?? DiskFailed;

        bool HasExpired(EntryHint hint) => hint.ExpiresAt != 0 && hint.IsOverdue(_cluster.StoreTime.Median.Earliest);
    }

    private async ValueTask<Outcome> ClearAsync(
        long revisionFloor, long? epoch, CancellationToken cancellationToken)
    {
        var start = Metrics?.Start() ?? 0;
        var deadline = _cluster.Clock.Deadline;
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
        _gate.WriteRefusal ?? (_cluster.Clock.IsPast(deadline) ? Refusals.TooLate : null);

    /// <summary>The deadline of an operation, or that of its client if it is earlier; null if it has passed.</summary>
    private Deadline? DeadlineBy(UnixTime client) => client.IsNone
        ? _cluster.Clock.Deadline
        : _cluster.Clock.DeadlineIn(client.Milliseconds - _cluster.StoreTime.OwnUnixNow);
}
