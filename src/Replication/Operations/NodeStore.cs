using System.Diagnostics;
using OrleansKv.Consensus;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Operations;

/// <summary>
/// The store as served by one node, over HTTP and through <c>IStoreGrain</c>. A change goes to the key's grain, here
/// or on the node that owns the key. If that node is suspected, or no silo is up yet, this node proposes the change
/// itself, in one more round trip. docs/architecture.md follows a PUT through the files.
/// </summary>
public sealed class NodeStore : INodeStore
{
    /// <summary>
    /// Milliseconds that this node waits for an owner beyond the deadline, because an answer is better than a timeout.
    /// </summary>
    private const int Margin = 200;

    /// <summary>Milliseconds by which two clocks may drift apart between two pings.</summary>
    private const int ClockSlack = 500;

    /// <summary>A change that was stuck in the queues of a paused node must not be applied after the pause.</summary>
    public static readonly WriteResult TooLate = new WriteResult.NotApplied("It arrived after its deadline.");

    /// <summary>The same for one that a client has sent to it.</summary>
    public static readonly WriteResult.NotApplied Resumed =
        new("This node has just resumed after a pause, and the request may have waited since before it.");

    /// <summary>Older programs would leave such keys out of backups, and store them on a full disk.</summary>
    private static readonly WriteResult NoApplications = new WriteResult.NotApplied(
        "The keys of applications need feature level 2, which begins once all nodes are up and run a program that "
        + "knows it.");

    internal static readonly WriteResult.NotApplied NoLegacyKeys = new(
        "Keys that begin with '_/' need feature level 2, which begins once all nodes are up and run a program that "
        + "knows it.");

    private static readonly ReadResult Failed = new ReadResult.Unavailable("The disk of this node cannot be read.");

    private static readonly ReadResult TooLateToRead = new ReadResult.Unavailable("It arrived after its deadline.");

    private readonly ClusterContext _cluster;
    private readonly Replica _replica;
    private readonly Dictionary<NodeId, PeerLink> _links;
    private volatile IKeyGrains? _grains;

    internal NodeStore(ClusterContext cluster, Replica replica, IEnumerable<PeerLink> links)
    {
        (_cluster, _replica, _links) = (cluster, replica, links.ToDictionary(link => link.Node));
        Quorum = new(cluster, replica);
        Lister = new(cluster, key => ReadAsync(key, _cluster.Deadline));
        Next = new(cluster, replica, Lister, key => ReadAsync(key, _cluster.Deadline));
    }

    /// <summary>Set while this node's silo is active; null otherwise.</summary>
    public IKeyGrains? Grains
    {
        get => _grains;
        set => _grains = value;
    }

    /// <summary>Measures the operations of clients. Set before the first one; null: nothing is measured.</summary>
    public OperationMetrics? Metrics { get; internal set; }

    /// <summary>Sets <see cref="Grains"/> to null, unless they have already been replaced by others.</summary>
    public void Detach(IKeyGrains grains) => Interlocked.CompareExchange(ref _grains, null, grains);

    /// <summary>Operations that this node carries out itself, without grains.</summary>
    internal QuorumOperations Quorum { get; }

    internal KeyLister Lister { get; }

    internal NextKeys Next { get; }

    public async ValueTask<ReadResult> GetAsync(Key key, Consistency consistency, CancellationToken cancellationToken)
    {
        var start = Metrics?.Start() ?? 0;
        ReadResult? result = null;
        try
        {
            if (consistency == Consistency.Local)
                return result = _replica.TryRead(_ => new LocalEntry(_replica.ReadLocal(key))) is { Entry: var entry }
                    ? KeyOperations.ResultOf(entry, confirmed: false)
                    : Failed;
            var reading = ReadAsync(key, _cluster.Deadline);
            return result = await (cancellationToken.CanBeCanceled ? reading.WaitAsync(cancellationToken) : reading);
        }
        finally
        {
            Metrics?.Read(result, start);
        }
    }

    public ValueTask<WriteResult> ChangeAsync(Key key, Change change, CancellationToken cancellationToken) =>
        ChangeAsync(key, change, _cluster.Deadline, cancellationToken);

    public ValueTask<WriteResult> ChangeAsync(
        Key key, Change change, UnixTime deadline, CancellationToken cancellationToken) =>
        _cluster.DeadlineBy(deadline.Milliseconds) is { } end
            ? ChangeAsync(key, change, end, cancellationToken)
            : new(TooLate);

    /// <param name="deadline">On <see cref="ClusterContext.Now"/>.</param>
    public async ValueTask<WriteResult> ChangeAsync(
        Key key, Change change, long deadline, CancellationToken cancellationToken)
    {
        var start = Metrics?.Start() ?? 0;
        WriteResult? result = null;
        try
        {
            if (key.IsOfApplication && _cluster.Level() < FeatureLevel.Applications) return result = NoApplications;
            if (FeatureLevel.Hides(_cluster.Level(), key)) return result = NoLegacyKeys;
            if (FeatureLevel.Refusal(_cluster.Level(), change) is { } tooEarly) return result = tooEarly;
            return result = _cluster.Pauses.HasResumed
                ? Resumed
                : await ChangeAsync(key, _cluster.WithSentAfter(change), deadline).WaitAsync(cancellationToken);
        }
        finally
        {
            Metrics?.Changed(change, result, start);
        }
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
        try
        {
            return result = _cluster.Pauses.HasResumed
                ? Resumed
                : await Quorum.ClearAsync(revisionFloor, _cluster.Deadline, epoch).WaitAsync(cancellationToken);
        }
        finally
        {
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

    /// <summary>
    /// Deletes an overdue value (rule R25) without activating its grain, which would cost more than the delete. The
    /// proposer resumes a parked term; if the grain is active and holds the term, the proposer takes it over.
    /// </summary>
    internal async Task<WriteResult> ExpireAsync(Key key, Entry overdue)
    {
        using var proposer = new KeyProposer(key, _cluster, _replica);
        return await new KeyOperations(_cluster, proposer)
            .ChangeAsync(key, KeyOperations.Expiry(_cluster, overdue), _cluster.Deadline);
    }

    /// <summary>Carries out a forwarded operation, and calls back exactly once.</summary>
    internal async Task AnswerAsync(PeerRequest.Forward request, Action<PeerReply> reply)
    {
        using var span = NodeTraces.Enter("owner", request.Trace, _cluster.Self);
        PeerReply answer;
        try
        {
            var deadline = DeadlineOf(request);
            answer = request.Change is { } change
                ? new PeerReply.Written(deadline is { } end ? await ChangeHereAsync(request.Key, change, end) : TooLate)
                : new PeerReply.Shown(deadline is { } limit ? await ReadHereAsync(request.Key, limit) : TooLateToRead);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            answer = new PeerReply.Unreachable(e.GetType().Name);
        }
        reply(answer);
    }

    private Task<WriteResult> ChangeAsync(Key key, Change change, long deadline)
    {
        if (_grains is not { } grains || grains.OwnerOf(key) is not { } owner)
            return Quorum.ChangeAsync(key, change, deadline);
        if (owner == _cluster.Self) return CallGrainAsync(grains, key, change, deadline);
        return TryForward(owner, key, change, deadline) is { } sent
            ? ResultAsync(sent, owner, key, change)
            : Quorum.ChangeAsync(key, change, deadline);
    }

    /// <summary>
    /// A forwarded change is never carried out by another node as well: without an answer its outcome is unknown,
    /// unless the chosen entry contains its id.
    /// </summary>
    private async Task<WriteResult> ResultAsync(Task<PeerReply> sent, NodeId owner, Key key, Change change) =>
        await sent is PeerReply.Written written
            ? written.Result
            : await FindAsync(key, change, $"Node {owner}, which owns the key, did not answer.");

    /// <summary>
    /// Through the key's grain on this node. If in this node's view the key belongs elsewhere, by this node itself: two
    /// nodes may see different silos for a moment, and a second hop would not help.
    /// </summary>
    private Task<WriteResult> ChangeHereAsync(Key key, Change change, long deadline) =>
        _grains is { } grains && grains.OwnerOf(key) == _cluster.Self
            ? CallGrainAsync(grains, key, change, deadline)
            : Quorum.ChangeAsync(key, change, deadline);

    private async Task<WriteResult> CallGrainAsync(IKeyGrains grains, Key key, Change change, long deadline)
    {
        try
        {
            return await grains.ChangeAsync(key, change, deadline);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return await FindAsync(key, change, $"The key's grain did not answer ({e.GetType().Name}).");
        }
    }

    private async Task<WriteResult> FindAsync(Key key, Change change, string reason) =>
        await Quorum.TryFindAsync(key, change) is { } committed ? committed : new WriteResult.Unknown(reason);

    /// <summary>A quorum read, without a disk write; what it cannot prove, the key's grain can by its term.</summary>
    private async Task<ReadResult> ReadAsync(Key key, long deadline)
    {
        if (FeatureLevel.Hides(_cluster.Level(), key)) return new ReadResult.Unavailable(NoLegacyKeys.Reason);
        if (await Quorum.TryReadAsync(key, deadline) is { } read) return read;
        var owner = _grains?.OwnerOf(key);
        if (owner is not { } other || other == _cluster.Self) return await ReadHereAsync(key, deadline);
        return TryForward(other, key, null, deadline) is { } sent && await sent is PeerReply.Shown shown
            ? shown.Result
            : await Quorum.ReadByProposingAsync(key, deadline);
    }

    private async Task<ReadResult> ReadHereAsync(Key key, long deadline)
    {
        if (_grains is { } grains && grains.OwnerOf(key) == _cluster.Self)
        {
            try
            {
                return await grains.ReadAsync(key, deadline);
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                // The silo is starting or stopping; the replicas still answer.
            }
        }
        return await Quorum.ReadByProposingAsync(key, deadline);
    }

    /// <summary>
    /// Sends an operation in the stream that carries the protocol: request and answer travel in frames that are sent
    /// anyway.
    /// </summary>
    /// <returns>Null if nothing was sent, for example because the owner is suspected.</returns>
    private Task<PeerReply>? TryForward(NodeId owner, Key key, Change? change, long deadline)
    {
        if (!_links.TryGetValue(owner, out var link)) return null;
        var left = deadline - _cluster.Now;
        var span = NodeTraces.Begin("forward", ActivityKind.Client, NodeTraces.Current, owner);
        var request = new PeerRequest.Forward(key, change, link.UnixNow + left) { Trace = span?.Context };
        var done = new TaskCompletionSource<PeerReply>(TaskCreationOptions.RunContinuationsAsynchronously);
        var patience = TimeSpan.FromMilliseconds(left + Margin);
        return link.TrySend(request, Take, patience) ? done.Task : null;

        void Take(PeerReply reply)
        {
            span?.Answered();
            done.TrySetResult(reply);
        }
    }

    /// <summary>
    /// The sender's deadline on <see cref="ClusterContext.Now"/>, at most the timeout of an operation that starts now;
    /// null if it has passed.
    /// </summary>
    private long? DeadlineOf(PeerRequest.Forward request)
    {
        var remaining = request.Deadline - _cluster.UnixNow + ClockSlack;
        return remaining <= 0 ? null : _cluster.Now + Math.Min(remaining, _cluster.Timing.Operation);
    }

    /// <param name="Entry">Null: this replica has none.</param>
    private sealed record LocalEntry(Entry? Entry);
}
