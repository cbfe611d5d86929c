using OrleansKv.Backups;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Operations;

/// <summary>
/// The store as served by one node, to every door: it gives each call its deadline, and measures it. A change continues
/// in <see cref="ChangeDispatches"/>, a get in <see cref="KeyReads"/>. docs/internals/architecture.md follows both
/// through the files.
/// </summary>
public sealed class NodeStore : INodeStore
{
    private readonly ClusterContext _cluster;
    private readonly Replica _replica;
    private readonly NodeOperations _parts;
    private readonly ChangeGate _gate;

    internal NodeStore(ClusterContext cluster, Replica replica, NodeOperations parts) =>
        (_cluster, _replica, _parts, _gate) = (cluster, replica, parts, parts.Gate);

    public TimeSpan Grace => TimeSpan.FromMilliseconds(_cluster.Timing.Grace);

    public IHistoryStore Histories => _parts.Histories;

    /// <summary>Set before the first operation; null: nothing is measured.</summary>
    internal OperationMetrics? Metrics { get; set; }

    public async ValueTask<ReadResult> GetAsync(Key key, Consistency consistency, CancellationToken cancellationToken)
    {
        var start = Metrics?.Start() ?? 0;
        ReadResult? result = null;
        try
        {
            return result = consistency == Consistency.Local
                ? await ReadLocalAsync(key, cancellationToken)
                : await _parts.Reads.GetAsync(key, _cluster.Clock.Deadline).WaitAsync(cancellationToken);
        }
        finally
        {
            Metrics?.Read(result, start);
        }
    }

    public ValueTask<WriteResult> ChangeAsync(Key key, Change change, CancellationToken cancellationToken) =>
        ChangeAsync(key, change, UnixTime.None, cancellationToken);

    public async ValueTask<WriteResult> ChangeAsync(
        Key key, Change change, UnixTime deadline, CancellationToken cancellationToken)
    {
        var start = Metrics?.Start() ?? 0;
        WriteResult? result = null;
        _gate.Enter();
        try
        {
            if (_gate.WriteRefusal is { } refusal) return result = refusal;
            if (DeadlineBy(deadline) is not { } end) return result = Refusals.TooLate;
            if (change.RepeatAge != TimeSpan.Zero) change = (await _cluster.DateRetriesAsync([change], end))[0];
            return result = await _parts.Dispatches.RunAsync(key, change, end).WaitAsync(cancellationToken);
        }
        finally
        {
            _gate.Leave();
            Metrics?.Changed(change, result, start);
        }
    }

    public async ValueTask NoteRetriesAsync(IEnumerable<Change> changes, CancellationToken cancellationToken)
    {
        if (_gate.WriteRefusal is not null) return;
        var dated = await _cluster.DateRetriesAsync(changes, _cluster.Clock.Deadline);
        await _parts.Dispatches.NoteAsync(dated, _cluster.Clock.Deadline).AsTask().WaitAsync(cancellationToken);
    }

    public async ValueTask<WriteResult> TransactAsync(
        TransactionPlan plan, UnixTime deadline, CancellationToken cancellationToken)
    {
        var start = Metrics?.Start() ?? 0;
        WriteResult? result = null;
        _gate.Enter();
        try
        {
            if (plan.MayWrite.Count > 0 && _gate.WriteRefusal is { } refusal) return result = refusal;
            if (DeadlineBy(deadline) is not { } end) return result = Refusals.TooLate;
            return result = await _parts.Transactions.RunAsync(plan, end).WaitAsync(cancellationToken);
        }
        finally
        {
            _gate.Leave();
            Metrics?.Transacted(result, start);
        }
    }

    public ValueTask<WriteResult> ClearAsync(long revisionFloor, CancellationToken cancellationToken) =>
        ClearAsync(revisionFloor, null, cancellationToken);

    public Task<WriteResult> BeginClearAsync(CancellationToken cancellationToken) =>
        _parts.Quorum.BeginClearAsync(_cluster.Clock.Deadline).WaitAsync(cancellationToken);

    public ValueTask<WriteResult> ClearEpochAsync(long epoch, CancellationToken cancellationToken) =>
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
        new(new FloorRaise(_cluster, _parts.Quorum, floor, prefix).RunAsync(cursor, cancellationToken));

    public ValueTask<SnapshotPage> ReadSnapshotAsync(
        string prefix, SnapshotCursor? cursor, int limit, CancellationToken cancellationToken) =>
        new(_parts.Snapshots.ReadAsync(prefix, cursor, limit, cancellationToken));

    /// <summary>
    /// A full replica stays behind until it has room, and may hold a value that was purged long ago. So it answers
    /// alone only if no majority does (rule R111).
    /// </summary>
    private async ValueTask<ReadResult> ReadLocalAsync(Key key, CancellationToken cancellation)
    {
        if (!await _replica.Rows.EnsureInMemoryAsync(key, _cluster.Clock))
            return new ReadResult.Unavailable(RowFetching.TooSlow.Reason);
        if (_replica.Store.Room < DiskRoom.Full || !_cluster.Replicas.ReachesMajority)
            return _parts.Quorum.ReadLocal(key);
        var read = await _parts.Reads.GetAsync(key, _cluster.Clock.RoundEnd).WaitAsync(cancellation);
        if (read is ReadResult.Found found) return found with { Confirmed = false };
        return read is ReadResult.Unavailable ? _parts.Quorum.ReadLocal(key) : read;
    }

    private async ValueTask<WriteResult> ClearAsync(
        long revisionFloor, long? epoch, CancellationToken cancellationToken)
    {
        var (start, deadline) = (Metrics?.Start() ?? 0, _cluster.Clock.Deadline);
        WriteResult? result = null;
        _gate.Enter();
        try
        {
            return result = _gate.WriteRefusal
                ?? await _parts.Quorum.ClearAsync(revisionFloor, deadline, epoch).WaitAsync(cancellationToken);
        }
        finally
        {
            _gate.Leave();
            Metrics?.Cleared(result, start);
        }
    }

    /// <summary>The deadline of an operation, or that of its client if it is earlier; null if it has passed.</summary>
    private Deadline? DeadlineBy(UnixTime client) => client.IsNone
        ? _cluster.Clock.Deadline
        : _cluster.Clock.DeadlineIn(client.Milliseconds - _cluster.StoreTime.OwnUnixNow);
}
