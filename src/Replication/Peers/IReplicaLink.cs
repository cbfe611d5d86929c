using OrleansKv.Consensus;

namespace OrleansKv.Replication.Peers;

/// <summary>The link to one replica: that of this process, or that of a peer.</summary>
public interface IReplicaLink
{
    NodeId Node { get; }

    /// <summary>Whether a request sent now is likely to be answered.</summary>
    bool IsReachable { get; }

    /// <summary>Whether it is reachable, and its answers count for a majority.</summary>
    bool IsVoting => IsReachable;

    /// <summary>
    /// Whether the replica stores values; false while its disk is nearly full, as far as this node knows.
    /// </summary>
    bool HasRoom => true;

    /// <summary>Whether the program of the node answers the requests for ranges of keys (rule R63).</summary>
    bool TakesRanges => true;

    /// <summary>The clock of the node; null if it is the clock of this process.</summary>
    ClockReading? Clock => null;

    /// <summary>
    /// Sends a request and calls back exactly once: with the reply, or with Unreachable when no reply will arrive.
    /// Never blocks. The callback may run before this method returns, on any thread, and must not block.
    /// </summary>
    void Send(PeerRequest request, Action<PeerReply> reply);
}
