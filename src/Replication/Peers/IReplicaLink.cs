using System.Collections.Immutable;
using OrleansKv.Replication.Clocks;

namespace OrleansKv.Replication.Peers;

/// <summary>The link to one replica, local or remote.</summary>
internal interface IReplicaLink : IVoterClock
{
    /// <summary>
    /// Whether the replica answers pings. That makes it reachable, unless this node is waiting for an upgrade.
    /// </summary>
    bool IsAnswering => IsReachable;

    /// <summary>Whether the replica is reachable, and its answers count toward a majority.</summary>
    bool IsVoting => IsReachable;

    /// <summary>Whether the replica stores values; false while its disk is known to be nearly full.</summary>
    bool HasRoom => true;

    /// <summary>Whether the disk of the peer is new, and has not caught up yet.</summary>
    bool IsFilling => false;

    /// <summary>The status that the peer reported last; null if there is none.</summary>
    PeerStatus? Status => null;

    /// <summary>
    /// The versions of the history policies that the replica last reported while it had a vote; null if there is no
    /// report.
    /// </summary>
    PolicyReport? Policies => null;

    /// <summary>
    /// Sends a request and calls back exactly once: with the reply, or with Unreachable when no reply will arrive.
    /// Never blocks. The callback may run before this method returns, on any thread, and must not block.
    /// </summary>
    void Send(PeerRequest request, Action<PeerReply> reply);

    /// <summary>Sends a consensus request, and passes the answer to the receiver.</summary>
    internal void Send(PeerRequest.Protocol request, IReplyReceiver receiver) =>
        Send(request, answer => receiver.Receive(Node, answer.ToReply()));
}

/// <summary>The links to all nodes that have an address.</summary>
internal interface IReplicaLinks
{
    /// <summary>All links, beginning with the one to this process's own replica.</summary>
    ImmutableArray<IReplicaLink> WithOwn { get; }
}

/// <summary>Links that never change.</summary>
internal sealed record FixedLinks(ImmutableArray<IReplicaLink> WithOwn) : IReplicaLinks;
