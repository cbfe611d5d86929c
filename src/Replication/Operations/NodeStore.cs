using OrleansKv.Backups;
using OrleansKv.Consensus;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Operations;

/// <summary>
/// The store as served by one node, to every interface: it refuses what this node must not begin, and measures the
/// rest. A change continues in <see cref="ChangeAttempts"/>, a read in <see cref="QuorumRead"/>.
/// docs/internals/architecture.md follows both through the files.
/// </summary>
public sealed class NodeStore : INodeStore
{
    /// <summary>Milliseconds between two looks at the feature level.</summary>
    private const int LevelPause = 20;

    /// <summary>A change that was stuck in the queues of a paused node must not be applied after the pause.</summary>
    public static readonly WriteResult.NotApplied Resumed =
        new("This node has just resumed after a pause, and the request may have waited since before it.");

    /// <summary>Older programs would leave such keys out of backups, and store them on a full disk.</summary>
    private static readonly WriteResult NoApplications = new WriteResult.NotApplied(
        "The keys of applications need feature level 2, which begins once all nodes are up and run a program that "
        + "knows it.");

    private static readonly WriteResult NoTransactions = new WriteResult.NotApplied(
        "Transactions need feature level 3, which begins once all nodes are up and run a program that knows it.");

    private static readonly WriteResult NoLargeTransactions = new WriteResult.TooLong(
        $"A transaction may name at most {Limits.TransactionKeys} keys until all nodes run 0.5. Nothing was changed.");

    private static readonly ReadResult Failed = new ReadResult.Unavailable("The disk of this node cannot be read.");

    private readonly ClusterContext _cluster;
    private readonly Replica _replica;
    private readonly Func<Key, Change, Deadline, Task<WriteResult>> _attempts;
    private readonly Func<Key, Deadline, Task<ReadResult>> _read;
    private readonly Func<Key, Deadline, Task<ReadResult>> _readLocal;
    private readonly Func<Key, Deadline, Task<ReadResult>> _readAtOwner;

    internal NodeStore(ClusterContext cluster, Replica replica, PeerLinks links)
    {
        (_cluster, _replica) = (cluster, replica);
        Quorum = new(cluster, replica);
        Owners = new(cluster, Quorum, links, new(replica));
        _attempts = new ChangeAttempts(cluster, Owners, Quorum).RunAsync;
        (_read, _readLocal, _readAtOwner) = (ReadAsync, (key, _) => Task.FromResult(ReadLocal(key)), Owners.ReadAsync);
        Transactions = new(cluster, replica, Owners, Quorum);
        Lister = new(cluster, key => ReadAsync(key, _cluster.Deadline));
        Snapshots = new(cluster, replica);
        Next = new(cluster, replica, Lister, key => ReadAsync(key, _cluster.Deadline));
        Messages = new(cluster);
        Open = new(cluster);
    }

    /// <summary>Set while this node's silo is active; null otherwise.</summary>
    public IKeyGrains? Grains
    {
        get => Owners.Grains;
        set => Owners.Grains = value;
    }

    /// <summary>From which the grain of a key gets its proposer.</summary>
    public ProposerPool Proposers => Quorum.Proposers;

    /// <summary>Measures the operations of clients. Set before the first one; null: nothing is measured.</summary>
    internal OperationMetrics? Metrics { get; set; }

    /// <summary>Sets <see cref="Grains"/> to null, unless they have already been replaced by others.</summary>
    public void Detach(IKeyGrains grains) => Owners.Detach(grains);

    /// <summary>Operations that this node carries out itself, without grains.</summary>
    internal QuorumOperations Quorum { get; }

    internal KeyOwners Owners { get; }

    internal Coordinator Transactions { get; }

    internal KeyLister Lister { get; }

    internal NextKeys Next { get; }

    internal OpenChanges Open { get; }

    internal SnapshotReader Snapshots { get; }

    /// <summary>Why no change of any kind may begin at this moment; null if one may.</summary>
    private WriteResult? NotNow => _cluster.Pauses.HasResumed ? Resumed : Open.Refusal;

    public ValueTask<ReadResult> GetAsync(Key key, Consistency consistency, CancellationToken cancellationToken) =>
        GetAsync(key, consistency == Consistency.Local ? _readLocal : _read, cancellationToken);

    /// <summary>A client's read, which the key's grain carries out if the client has called it directly.</summary>
    /// <param name="read">Takes the key and a deadline.</param>
    public async ValueTask<ReadResult> GetAsync(
        Key key, Func<Key, Deadline, Task<ReadResult>> read, CancellationToken cancellationToken)
    {
        var start = Metrics?.Start() ?? 0;
        ReadResult? result = null;
        try
        {
            return result = await read(key, _cluster.Deadline).WaitAsync(cancellationToken);
        }
        finally
        {
            Metrics?.Read(result, start);
        }
    }

    public ValueTask<WriteResult> ChangeAsync(Key key, Change change, CancellationToken cancellationToken) =>
        ChangeAsync(key, change, UnixTime.None, _attempts, cancellationToken);

    public ValueTask<WriteResult> ChangeAsync(
        Key key, Change change, UnixTime deadline, CancellationToken cancellationToken) =>
        ChangeAsync(key, change, deadline, _attempts, cancellationToken);

    /// <summary>A client's change, which the key's grain carries out if the client has called it directly.</summary>
    /// <param name="deadline">By the clock of this node; none: the client has set none.</param>
    /// <param name="apply">Takes the change, and its deadline.</param>
    public async ValueTask<WriteResult> ChangeAsync(
        Key key, Change change, UnixTime deadline, Func<Key, Change, Deadline, Task<WriteResult>> apply,
        CancellationToken cancellationToken)
    {
        var start = Metrics?.Start() ?? 0;
        WriteResult? result = null;
        Open.Enter();
        try
        {
            return result = RefusalOf(key, change) ?? (_cluster.DeadlineBy(deadline.Milliseconds) is { } end
                ? await apply(key, _cluster.WithSentAfter(change), end).WaitAsync(cancellationToken)
                : KeyOwners.TooLate);
        }
        finally
        {
            Open.Leave();
            Metrics?.Changed(change, result, start);
        }
    }

    public bool HasTransactions => _cluster.Level() >= FeatureLevel.Transactions;

    public bool JoinsReceipts => _cluster.Level() >= FeatureLevel.SplitReceipts;

    public TimeSpan Grace => TimeSpan.FromMilliseconds(_cluster.Timing.Grace);

    public async ValueTask<WriteResult> TransactAsync(
        TransactionPlan plan, UnixTime deadline, CancellationToken cancellationToken)
    {
        var start = Metrics?.Start() ?? 0;
        WriteResult? result = null;
        Open.Enter();
        try
        {
            // A new cluster raises its level within moments; with an older program, waiting is of no use.
            for (var until = _cluster.Deadline; !HasTransactions && !_cluster.IsPast(until);)
            {
                if (!_cluster.Links.All(link => link.TakesPages)) break;
                await Task.Delay(TimeSpan.FromMilliseconds(LevelPause), _cluster.Time, cancellationToken);
            }
            if (plan.Keys.Count > Limits.TransactionKeys && _cluster.Level() < FeatureLevel.LargeTransactions)
                return result = NoLargeTransactions;
            return result = !HasTransactions ? NoTransactions
                : plan.MayWrite.Count > 0 && NotNow is { } refusal ? refusal
                : _cluster.DeadlineBy(deadline.Milliseconds) is not { } end ? KeyOwners.TooLate
                : await Transactions.RunAsync(plan, end).WaitAsync(cancellationToken);
        }
        finally
        {
            Open.Leave();
            Metrics?.Transacted(result, start);
        }
    }

    internal PeerMessages Messages { get; }

    /// <inheritdoc cref="OpenAttempts.Wound"/>
    internal void Wound(SlotAttempt attempt) => _cluster.Transactions.Wound(attempt);

    /// <summary>Ends a lock that has stayed, although no operation waits for it (rule R100).</summary>
    /// <returns>Whether it is gone.</returns>
    internal async Task<bool> EndLockAsync(Key key, KeyLock held, bool mustEnd)
    {
        using var proposer = new KeyProposer(key, _cluster);
        return await ForeignAttempts.EndLockAsync(_cluster, proposer, key, held.Attempt, mustEnd);
    }

    public ValueTask<WriteResult> ClearAsync(long revisionFloor, CancellationToken cancellationToken) =>
        ClearAsync(revisionFloor, null, cancellationToken);

    /// <summary>
    /// Reads the epoch that <see cref="ClearEpochAsync"/> clears, as the revision of the result. Changes nothing.
    /// </summary>
    public Task<WriteResult> BeginClearAsync(CancellationToken cancellationToken) =>
        Quorum.BeginClearAsync(_cluster.Deadline).WaitAsync(cancellationToken);

    /// <summary>A clear that may be repeated at any node: it deletes what was written until the epoch ended.</summary>
    public ValueTask<WriteResult> ClearEpochAsync(long epoch, CancellationToken cancellationToken) =>
        ClearAsync(0, epoch, cancellationToken);

    private async ValueTask<WriteResult> ClearAsync(
        long revisionFloor, long? epoch, CancellationToken cancellationToken)
    {
        var start = Metrics?.Start() ?? 0;
        WriteResult? result = null;
        Open.Enter();
        try
        {
            return result = NotNow
                ?? await Quorum.ClearAsync(revisionFloor, _cluster.Deadline, epoch).WaitAsync(cancellationToken);
        }
        finally
        {
            Open.Leave();
            Metrics?.Cleared(result, start);
        }
    }

    public async ValueTask<ListResult> ListAsync(ListQuery query, CancellationToken cancellationToken)
    {
        var start = Metrics?.Start() ?? 0;
        ListResult? result = null;
        try
        {
            return result = await (query.Mode == ListMode.Next
                ? Next.RunAsync(query, cancellationToken)
                : Lister.RunAsync(query, cancellationToken));
        }
        finally
        {
            Metrics?.Listed(result, start);
        }
    }

    public ValueTask<long?> HighestRevisionAsync(CancellationToken cancellationToken) =>
        new(new RevisionSurvey(_cluster, _replica).RunAsync(cancellationToken));

    public ValueTask<ListResult> RaiseFloorAsync(
        long floor, string prefix, string? cursor, CancellationToken cancellationToken) =>
        new(new FloorRaise(_cluster, Quorum, floor, prefix).RunAsync(cursor, cancellationToken));

    public ValueTask<SnapshotPage> ReadSnapshotAsync(
        string prefix, SnapshotCursor? cursor, int limit, CancellationToken cancellationToken) =>
        new(Snapshots.ReadAsync(prefix, cursor, limit, cancellationToken));

    /// <summary>Deletes an overdue value (rule R25) without activating its grain.</summary>
    internal Task<WriteResult> ExpireAsync(Key key, Entry overdue) =>
        Quorum.ChangeOnceAsync(key, KeyOperations.Expiry(_cluster, overdue), _cluster.Deadline);

    /// <returns>Null if the change may begin.</returns>
    private WriteResult? RefusalOf(Key key, Change change)
    {
        if (_cluster.Outside is { } outside) return outside;
        var level = _cluster.Level();
        if (key.IsOfApplication && level < FeatureLevel.Applications) return NoApplications;
        if (FeatureLevel.Hides(level, key)) return KeyProposer.NoLegacyKeys;
        return FeatureLevel.Refusal(level, change) ?? NotNow;
    }

    /// <summary>A quorum read, without a disk write; what it cannot prove, the key's grain can by its term.</summary>
    private Task<ReadResult> ReadAsync(Key key, Deadline deadline) => FeatureLevel.Hides(_cluster.Level(), key)
        ? Task.FromResult<ReadResult>(new ReadResult.Unavailable(KeyProposer.NoLegacyKeys.Reason))
        : Quorum.ReadAsync(key, deadline, _readAtOwner);

    private ReadResult ReadLocal(Key key) => _cluster.Outside is { } outside
        ? new ReadResult.Unavailable(outside.Reason)
        : _replica.TryRead(_ => new LocalEntry(_replica.ReadLocal(key))) is { Entry: var entry }
            ? KeyOperations.ResultOf(entry, confirmed: false)
            : Failed;

    /// <param name="Entry">Null: this replica has none.</param>
    private sealed record LocalEntry(Entry? Entry);
}
