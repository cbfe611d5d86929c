using System.Diagnostics;
using OrleansKv.Consensus;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Operations;

/// <summary>
/// Takes an operation to the owner of its key (rules R17 and R110), and there to the key's grain. An owner without a
/// silo proposes by itself. Deadlines are on <see cref="ClusterContext.Now"/>.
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
    public Task<WriteResult> ChangeAsync(NodeId? proposer, Key key, Change change, long deadline)
    {
        if (proposer == cluster.Self) return ChangeHereAsync(key, change, deadline);
        if (proposer is not { } peer) return quorum.ChangeAsync(key, change, deadline);
        return _grains is null && change.Fence is { IsClosing: false }
            && writers.ProposesItself(key, change, cluster.Share?.OwnerOf(key) == peer)
            ? ChangeAsGuestAsync(peer, key, change, deadline)
            : ForwardAsync(peer, key, change, deadline);
    }

    /// <summary>Reads what a quorum could not prove: the key's owner can, by its term.</summary>
    public async Task<ReadResult> ReadAsync(Key key, long deadline)
    {
        if (ProposerOf(key, default) is not { } owner || owner == cluster.Self)
            return await ReadHereAsync(key, deadline);
        var done = new TaskCompletionSource<PeerReply>(TaskCreationOptions.RunContinuationsAsynchronously);
        return TryForward(owner, key, null, deadline, done.SetResult) && await done.Task is PeerReply.Shown shown
            ? shown.Result
            : await quorum.ReadByProposingAsync(key, deadline);
    }

    /// <summary>Repeats a step of a transaction until it has a result, without the nodes that fail.</summary>
    /// <param name="step">Null: reads the chosen entry.</param>
    /// <param name="isWanted">Null: always.</param>
    public async Task<Proposed> StepAsync(Key key, LockStep? step, long deadline, Func<bool>? isWanted = null)
    {
        for (var failed = default(NodeSet); ;)
        {
            var proposer = ProposerOf(key, failed);
            var proposed = await TryStepAsync(proposer, key, step, deadline);
            if (proposed.Result is WriteResult.Committed or WriteResult.InsufficientStorage) return proposed;
            if (cluster.Now >= deadline || isWanted?.Invoke() is false) return proposed;
            if (proposed.Result is WriteResult.ConditionFailed) continue;
            if (proposer is { } node) failed = failed.With(node);
            else if (cluster.NoVote is not null || cluster.LacksMajority) return proposed;
            else await cluster.PauseAsync(StepPause, CancellationToken.None);
        }
    }

    /// <summary>Carries out a forwarded step, and calls back exactly once.</summary>
    public async Task AnswerStepAsync(PeerRequest.ForwardStep request, Action<PeerReply> reply)
    {
        var proposed = DeadlineOf(request.Deadline) is { } deadline
            ? await TryStepAsync(cluster.Self, request.Key, request.Step, deadline)
            : new(NodeStore.TooLate, null);
        reply(new PeerReply.Stepped(proposed.Result, request.Step is LockStep.Release ? null : proposed.Entry));
    }

    private async Task<Proposed> TryStepAsync(NodeId? proposer, Key key, LockStep? step, long deadline)
    {
        if (proposer is { } peer && peer != cluster.Self) return await ForwardAsync(peer, key, step, deadline);
        try
        {
            return await (proposer is not null && _grains is { } grains && grains.OwnerOf(key) == cluster.Self
                ? grains.StepAsync(key, step, deadline)
                : quorum.Operations.StepAsync(key, step, deadline));
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return new(new WriteResult.Unknown($"The key's proposer did not answer ({e.GetType().Name})."), null);
        }
    }

    private async Task<Proposed> ForwardAsync(NodeId peer, Key key, LockStep? step, long deadline)
    {
        var done = new TaskCompletionSource<PeerReply>(TaskCreationOptions.RunContinuationsAsynchronously);
        var left = deadline - cluster.Now;
        return links.Find(peer) is { } link
            && link.TrySend(
                new PeerRequest.ForwardStep(key, step, link.UnixNow + left), done.SetResult,
                TimeSpan.FromMilliseconds(left + Margin))
            && await done.Task is PeerReply.Stepped(var result, var entry)
                ? new(result, entry)
                : new(new WriteResult.Unknown($"Node {peer}, which owns the key, did not answer."), null);
    }

    /// <summary>Carries out a forwarded operation, and calls back exactly once.</summary>
    public async Task AnswerAsync(PeerRequest.Forward request, Action<PeerReply> reply)
    {
        using var span = NodeTraces.Enter("owner", request.Trace, cluster.Self);
        PeerReply answer;
        try
        {
            var (key, deadline) = (request.Key, DeadlineOf(request.Deadline));
            if (request.Change is { } change)
                answer = new PeerReply.Written(
                    deadline is null ? NodeStore.TooLate : await ChangeHereAsync(key, change, deadline.Value));
            else
                answer = new PeerReply.Shown(
                    deadline is null ? NodeStore.TooLateToRead : await ReadHereAsync(key, deadline.Value));
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            answer = new PeerReply.Unreachable(e.GetType().Name);
        }
        reply(answer);
    }

    private async Task<WriteResult> ChangeAsGuestAsync(NodeId owner, Key key, Change change, long deadline) =>
        await quorum.ChangeAsync(key, change with { IsGuest = true }, deadline) is var result
        && ReferenceEquals(result, Batch.AskOwner)
            ? await ForwardAsync(owner, key, change, deadline)
            : result;

    private Task<WriteResult> ForwardAsync(NodeId peer, Key key, Change change, long deadline)
    {
        var sent = new ForwardedChange(peer);
        return TryForward(peer, key, change, deadline, sent.Take)
            ? sent.Task
            : quorum.ChangeAsync(key, change, deadline);
    }

    /// <summary>
    /// Through the key's grain on this node. If in this node's view the key belongs elsewhere, by this node itself: two
    /// nodes may see different silos for a moment, and a second hop would not help.
    /// </summary>
    private Task<WriteResult> ChangeHereAsync(Key key, Change change, long deadline) =>
        _grains is not { } grains || grains.OwnerOf(key) != cluster.Self ? quorum.ChangeAsync(key, change, deadline)
        : change.IsBulk && (change.IsDelete ? quorum.IsIdle(key) : quorum.IsNew(key))
            ? quorum.ChangeOnceAsync(key, change, deadline)
        : grains.ChangeAsync(key, change, deadline);

    private async Task<ReadResult> ReadHereAsync(Key key, long deadline)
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
    /// <returns>False if nothing was sent, for example because the peer is suspected.</returns>
    private bool TryForward(NodeId peer, Key key, Change? change, long deadline, Action<PeerReply> reply)
    {
        if (links.Find(peer) is not { } link) return false;
        var left = deadline - cluster.Now;
        var span = NodeTraces.Begin("forward", ActivityKind.Client, NodeTraces.Current, peer);
        var request = new PeerRequest.Forward(key, change, link.UnixNow + left) { Trace = span?.Context };
        return link.TrySend(request, span?.EndingWith(reply) ?? reply, TimeSpan.FromMilliseconds(left + Margin));
    }

    /// <summary>
    /// The sender's deadline on <see cref="ClusterContext.Now"/>, at most the timeout of an operation that starts now;
    /// null if it has passed.
    /// </summary>
    private long? DeadlineOf(long unixMilliseconds)
    {
        var remaining = unixMilliseconds - cluster.UnixNow + ClockSlack;
        return remaining <= 0 ? null : cluster.Now + Math.Min(remaining, cluster.Timing.Operation);
    }

    private sealed class ForwardedChange(NodeId peer)
        : TaskCompletionSource<WriteResult>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public void Take(PeerReply reply) => SetResult((reply as PeerReply.Written)?.Result
            ?? new WriteResult.Unknown($"Node {peer}, which owns the key, did not answer."));
    }
}
