using System.Diagnostics;
using OrleansKv.Consensus;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Operations;

/// <summary>
/// Takes an operation to the owner of its key (rules R17 and R110), and there to the key's proposer: a change or a read
/// through the key's grain, if the owner has a silo. The steps of transactions activate no grain.
/// </summary>
internal sealed class KeyOwners(ClusterContext cluster, QuorumOperations quorum, PeerLinks links, SoleWriters writers)
{
    /// <summary>
    /// Milliseconds that this node waits for an owner beyond the deadline, because an answer is better than a timeout.
    /// </summary>
    private const int Margin = 200;

    /// <summary>Milliseconds by which two clocks may drift apart between two pings.</summary>
    private const int ClockSlack = 500;

    /// <summary>Milliseconds before a proposer of this node is asked again for a step.</summary>
    private const int StepPause = 10;

    public static readonly WriteResult.NotApplied TooLate = new("It arrived after its deadline.");

    private volatile IKeyGrains? _grains;

    /// <inheritdoc cref="NodeStore.Grains"/>
    public IKeyGrains? Grains
    {
        get => _grains;
        set => _grains = value;
    }

    /// <inheritdoc cref="NodeStore.Detach"/>
    public void Detach(IKeyGrains grains) => Interlocked.CompareExchange(ref _grains, null, grains);

    /// <summary>
    /// The owner of a key, for changes and locks alike: at two nodes, the busier one would starve the
    /// other. It is chosen among the voters that answer, because the nodes see different silos for seconds after a
    /// start or a failure. Once the silos agree, it is the node of the key's grain.
    /// </summary>
    /// <param name="failed">Nodes that are not asked again.</param>
    /// <returns>Null: this node, without a grain.</returns>
    public NodeId? ProposerOf(Key key, NodeSet failed)
    {
        // Without a fence, one more node on the way would be one more cause of unknown outcomes.
        if (cluster.Level() < FeatureLevel.Fences)
            return _grains?.OwnerOf(key) is { } silo && (silo == cluster.Self || links.Find(silo) is { IsVoting: true })
                ? silo
                : null;
        Span<NodeId> able = stackalloc NodeId[NodeId.Last];
        var (count, yielding) = (0, cluster.Yielding());
        // Embedded nodes that stop together still write the last states of their grains, under their share terms.
        if (_grains is null && yielding == cluster.Quorum.Members) yielding = default;
        if (cluster.MayPropose() && !yielding.Contains(cluster.Self)) able[count++] = cluster.Self;
        foreach (var link in links.All)
            if (link.IsVoting && !(yielding | failed).Contains(link.Node))
                able[count++] = link.Node;
        var owner = Rendezvous.Owner(key.Text, able[..count]);
        return owner == cluster.Self && failed.Contains(cluster.Self) ? null : owner;
    }

    /// <param name="proposer">From <see cref="ProposerOf"/>.</param>
    /// <exception cref="Exception">The key's grain on this node did not answer.</exception>
    public Task<WriteResult> ChangeAsync(NodeId? proposer, Key key, Change change, Deadline deadline)
    {
        if (proposer == cluster.Self) return ChangeHereAsync(key, change, deadline);
        if (proposer is not { } peer) return quorum.ChangeAsync(key, change, deadline);
        return _grains is null && change.Fence is { IsClosing: false }
            && writers.ProposesItself(key, change, cluster.Share?.OwnerOf(key) == peer)
            ? ChangeAsGuestAsync(peer, key, change, deadline)
            : ChangeAtAsync(peer, key, change, deadline);
    }

    /// <summary>Reads what a quorum could not prove: the key's owner can, by its term.</summary>
    public async Task<ReadResult> ReadAsync(Key key, Deadline deadline)
    {
        if (ProposerOf(key, default) is not { } owner || owner == cluster.Self)
            return await ReadHereAsync(key, deadline);
        return await ForwardAsync(owner, new PeerRequest.Forward(key, null, 0), deadline) is PeerReply.Shown shown
            ? shown.Result
            : await quorum.ReadByProposingAsync(key, deadline);
    }

    /// <summary>Repeats a step of a transaction until it has a result, without the nodes that fail.</summary>
    /// <param name="step">Null: reads the chosen entry.</param>
    /// <param name="isWanted">Null: always.</param>
    public async Task<Proposed> StepAsync(Key key, LockStep? step, Deadline deadline, Func<bool>? isWanted = null)
    {
        for (var failed = default(NodeSet); ;)
        {
            var proposer = ProposerOf(key, failed);
            var proposed = await (proposer is { } peer && peer != cluster.Self
                ? StepAtAsync(peer, key, step, deadline)
                : StepHereAsync(key, step, deadline));
            if (proposed.Result is WriteResult.Committed or WriteResult.InsufficientStorage) return proposed;
            if (cluster.IsPast(deadline) || isWanted?.Invoke() is false) return proposed;
            if (proposed.Result is WriteResult.ConditionFailed) continue;
            if (proposer is { } node) failed = failed.With(node);
            else if (cluster.NoVote is not null || cluster.LacksMajority) return proposed;
            else await cluster.PauseAsync(StepPause, CancellationToken.None);
        }
    }

    /// <summary>Carries out a forwarded operation, and calls back exactly once.</summary>
    public async Task AnswerAsync(PeerRequest.ForOwner request, Action<PeerReply> reply)
    {
        using var span = NodeTraces.Enter("owner", request.Trace, cluster.Self);
        PeerReply answer;
        try
        {
            answer = (request, DeadlineOf(request.Deadline)) switch
            {
                (_, null) => Refusal(request, TooLate.Reason),
                (PeerRequest.Forward { Change: { } change }, { } deadline) =>
                    new PeerReply.Written(await ChangeHereAsync(request.Key, change, deadline)),
                (PeerRequest.ForwardStep { Step: var step }, { } deadline) =>
                    Stepped(step, await StepHereAsync(request.Key, step, deadline)),
                (_, { } deadline) => new PeerReply.Shown(await ReadHereAsync(request.Key, deadline)),
            };
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            answer = new PeerReply.Unreachable(e.GetType().Name);
        }
        reply(answer);

        static PeerReply Stepped(LockStep? step, Proposed proposed) =>
            new PeerReply.Stepped(proposed.Result, step is LockStep.Release ? null : proposed.Entry);
    }

    /// <summary>The answer to a forwarded operation that is not started.</summary>
    public static PeerReply Refusal(PeerRequest.ForOwner request, string reason) => request switch
    {
        PeerRequest.Forward { Change: null } => new PeerReply.Shown(new ReadResult.Unavailable(reason)),
        PeerRequest.Forward => new PeerReply.Written(new WriteResult.NotApplied(reason)),
        _ => new PeerReply.Stepped(new WriteResult.NotApplied(reason), null),
    };

    private static WriteResult.Unknown Silent(NodeId owner) =>
        new($"Node {owner}, which owns the key, did not answer.");

    private async Task<Proposed> StepAtAsync(NodeId owner, Key key, LockStep? step, Deadline deadline) =>
        await ForwardAsync(owner, new PeerRequest.ForwardStep(key, step, 0), deadline) is PeerReply.Stepped stepped
            ? new(stepped.Result, stepped.Entry)
            : new(Silent(owner), null);

    private async Task<Proposed> StepHereAsync(Key key, LockStep? step, Deadline deadline)
    {
        try
        {
            return await quorum.Operations.StepAsync(key, step, deadline);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return new(new WriteResult.Unknown($"The key's proposer did not answer ({e.GetType().Name})."), null);
        }
    }

    private async Task<WriteResult> ChangeAsGuestAsync(NodeId owner, Key key, Change change, Deadline deadline) =>
        await quorum.ChangeAsync(key, change with { IsGuest = true }, deadline) is var result
        && ReferenceEquals(result, Batch.AskOwner)
            ? await ChangeAtAsync(owner, key, change, deadline)
            : result;

    private async Task<WriteResult> ChangeAtAsync(NodeId owner, Key key, Change change, Deadline deadline) =>
        await ForwardAsync(owner, new PeerRequest.Forward(key, change, 0), deadline).OffScheduler() switch
        {
            null => await quorum.ChangeAsync(key, change, deadline),
            PeerReply.Written written => written.Result,
            _ => Silent(owner),
        };

    /// <summary>
    /// Through the key's grain on this node. If in this node's view the key belongs elsewhere, by this node itself: two
    /// nodes may see different silos for a moment, and a second hop would not help.
    /// </summary>
    private Task<WriteResult> ChangeHereAsync(Key key, Change change, Deadline deadline) =>
        _grains is not { } grains || grains.OwnerOf(key) != cluster.Self ? quorum.ChangeAsync(key, change, deadline)
        : change.IsBulk && (change.IsDelete ? quorum.IsIdle(key) : quorum.IsNew(key))
            ? quorum.ChangeOnceAsync(key, change, deadline)
        : grains.ChangeAsync(key, change, deadline);

    private async Task<ReadResult> ReadHereAsync(Key key, Deadline deadline)
    {
        if (_grains is { } grains && grains.OwnerOf(key) == cluster.Self)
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
        return await quorum.ReadByProposingAsync(key, deadline);
    }

    /// <summary>
    /// Sends an operation in the stream that carries the protocol: request and answer travel in frames that are sent
    /// anyway.
    /// </summary>
    /// <param name="request">It gets its deadline here.</param>
    /// <returns>Null if nothing was sent, for example because the peer is suspected.</returns>
    private Task<PeerReply?> ForwardAsync(NodeId peer, PeerRequest.ForOwner request, Deadline deadline)
    {
        if (links.Find(peer) is not { } link) return Task.FromResult<PeerReply?>(null);
        var done = new TaskCompletionSource<PeerReply?>(TaskCreationOptions.RunContinuationsAsynchronously);
        var (left, reply) = (cluster.Until(deadline), (Action<PeerReply>)done.SetResult);
        var span = request is PeerRequest.Forward
            ? NodeTraces.Begin("forward", ActivityKind.Client, NodeTraces.Current, peer)
            : null;
        // A clock that was never set shows 1970, and the wire has no earlier time.
        request = request with { Deadline = Math.Max(0, link.UnixNow + left), Trace = span?.Context };
        if (!link.TrySend(request, span?.EndingWith(reply) ?? reply, TimeSpan.FromMilliseconds(left + Margin)))
            done.SetResult(null);
        return done.Task;
    }

    /// <summary>The sender's deadline, at most that of an operation that starts now; null if it has passed.</summary>
    private Deadline? DeadlineOf(long unixMilliseconds) =>
        cluster.DeadlineIn(unixMilliseconds - cluster.UnixNow + ClockSlack);
}
