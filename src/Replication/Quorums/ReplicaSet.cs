using System.Collections.Immutable;
using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Quorums;

/// <summary>The replicas that a round asks, and whether a majority of them is reachable.</summary>
internal sealed class ReplicaSet(IReplicaLinks listed, ITermSource terms, INodeState node, OperationClock clock)
    : IVoterClocks
{
    /// <summary>Longest wait, in milliseconds, for an unreachable majority.</summary>
    private const int MajorityTimeout = 80;

    private const int MajorityPause = 10;

    private volatile VoterLinks? _voters;
    private volatile SlowVerdict _verdict = SlowVerdict.None;

    /// <summary>This node.</summary>
    public NodeId Self { get; } = listed.WithOwn[0].Node;

    /// <summary>The current configuration's quorum. A round must read it only once, since it may change.</summary>
    public Quorum Quorum => terms.Quorum;

    /// <summary>
    /// The links for a round: first to this node's replica, even if it has no vote, and then to all other voters.
    /// </summary>
    public ImmutableArray<IReplicaLink> Links => LinksOf(Quorum);

    /// <summary>Whether a majority is reachable, as far as this node knows.</summary>
    public bool ReachesMajority => Quorum.IsMet(Where(link => link.IsReachable));

    /// <summary>Whether no majority is reachable, and waiting a moment would not help.</summary>
    public bool LacksMajority => !ReachesMajority && !IsSwitching;

    public ImmutableArray<IVoterClock> Clocks => VotersOf(Quorum).Clocks;

    /// <summary>The source of terms for proposals to these replicas, which counts by the same quorum.</summary>
    internal ITermSource Terms => terms;

    /// <summary>The clock by which a round times out.</summary>
    internal OperationClock Clock => clock;

    /// <summary>The latest verdict of the <c>SlowNodeDetector</c>.</summary>
    internal SlowVerdict Verdict
    {
        get => _verdict;
        set => _verdict = value;
    }

    /// <inheritdoc cref="SlowVerdict.Slow"/>
    internal NodeSet Slow => _verdict.Slow;

    /// <summary>The voters that respond, but should not act for other nodes because they are slow or cut off.</summary>
    internal NodeSet Unfit => _verdict.Slow | _verdict.CutOff;

    /// <summary>The slow peers, unless a majority needs one of them. Reads treat them as unreachable.</summary>
    internal NodeSet Avoided
    {
        get
        {
            var slow = Slow;
            if (slow.IsEmpty) return slow;
            var peers = slow - NodeSet.Of(Links[0].Node);
            // A full or stalled replica lacks recent values, so it cannot take the place of a slow one.
            var current = Where(link => link is { IsVoting: true, HasRoom: true, Status: not { IsYielding: true } });
            return Quorum.IsMet(current - peers) ? peers : default;
        }
    }

    private bool IsSwitching => terms is not FixedQuorum && node.IsSwitching;

    /// <summary>
    /// The same replicas, counted by a quorum that does not follow a change of the voters. Requests then fail once the
    /// replicas have left the configuration of that quorum (rule R45).
    /// </summary>
    internal ReplicaSet CountedBy(Quorum quorum) => new(listed, new FixedQuorum(terms, quorum), node, clock);

    /// <summary>A copy of this set in which only the voters from before a change count (rules R72 and R74).</summary>
    internal ReplicaSet OldVotersOf(Quorum quorum) => CountedBy(quorum with { New = quorum.Old });

    /// <summary>A copy of this set whose replicas are reached through wrapped links.</summary>
    internal ReplicaSet Through(Func<IReplicaLink, IReplicaLink> wrap) =>
        new(new FixedLinks([.. Links.Select(wrap)]), terms, node, clock);

    internal bool Avoids(IReplicaLink link) => Slow.Contains(link.Node) && Avoided.Contains(link.Node);

    /// <summary>The links to this node's replica and to the other voters of the given quorum.</summary>
    public ImmutableArray<IReplicaLink> LinksOf(Quorum quorum) => VotersOf(quorum).Links;

    /// <summary>The nodes whose <see cref="Links"/> satisfy a predicate.</summary>
    public NodeSet Where(Func<IReplicaLink, bool> holds)
    {
        var nodes = default(NodeSet);
        foreach (var link in Links)
            if (holds(link))
                nodes = nodes.With(link.Node);
        return nodes;
    }

    /// <summary>Picks this node and the fewest voting peers that complete a quorum, avoiding slow peers.</summary>
    /// <param name="turn">A non-negative number that rotates the choice of peers.</param>
    /// <returns>Null if this node has no vote, or too few peers are usable.</returns>
    internal NodeSet? SmallestQuorum(Quorum quorum, Func<IReplicaLink, bool> isUsable, int turn)
    {
        var links = LinksOf(quorum);
        var usable = links.Where(link => link.IsVoting && isUsable(link)).Select(link => link.Node).ToArray();
        var chosen = NodeSet.Of(usable);
        if (!chosen.Contains(links[0].Node) || !quorum.IsMet(chosen)) return null;
        if (chosen - Avoided is var prompt && quorum.IsMet(prompt)) chosen = prompt;
        for (var i = 1; i < usable.Length; i++)
            if (chosen - NodeSet.Of([usable[1 + ((i + (turn % 64)) % (usable.Length - 1))]]) is var fewer
                && quorum.IsMet(fewer))
                chosen = fewer;
        return chosen;
    }

    /// <summary>
    /// Waits briefly for a majority to become reachable, and returns whether one is. A broken stream is often back
    /// within moments; a longer wait would not help.
    /// </summary>
    internal async Task<bool> AwaitMajorityAsync(Deadline deadline)
    {
        for (var waited = 0; waited < MajorityTimeout || IsSwitching; waited += MajorityPause)
        {
            if (clock.IsPast(deadline)) break;
            await clock.PauseAsync(MajorityPause, CancellationToken.None);
            if (ReachesMajority) return true;
        }
        return false;
    }

    /// <summary>
    /// Wraps a request with the current configuration epoch, so that a replica in another one refuses it (rule R45).
    /// </summary>
    internal PeerRequest Ask(Request request) =>
        new PeerRequest.Protocol(request) { ConfigurationEpoch = terms.ConfigurationEpoch };

    private VoterLinks VotersOf(Quorum quorum)
    {
        var links = listed.WithOwn;
        return _voters is { } known && known.IsFor(quorum, links) ? known : _voters = new(quorum, links);
    }

    private sealed class FixedQuorum(ITermSource terms, Quorum quorum) : ITermSource
    {
        public long Epoch => terms.Epoch;

        public Quorum Quorum => quorum;

        public Ballot NewTerm() => terms.NewTerm();

        public void Observe(Ballot ballot) => terms.Observe(ballot);
    }
}
