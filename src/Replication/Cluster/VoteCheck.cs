using OrleansKv.Consensus;

namespace OrleansKv.Replication.Cluster;

/// <summary>
/// Delays voting after a start, until the peers have had a chance to report that this disk is an outdated copy or is no
/// longer a voter (rule R41). Not thread-safe, except for <see cref="IsOver"/>.
/// </summary>
/// <param name="wait">How long to wait for the remaining nodes once a majority has answered.</param>
internal sealed class VoteCheck(NodeId self, Guid disk, TimeSpan wait, TimeProvider time)
{
    private readonly Dictionary<NodeId, Guid> _answered = new() { [self] = disk };
    private volatile bool _isOver;
    private bool _isWaiting;

    public bool IsOver => _isOver;

    /// <summary>Records that a peer with the given disk has answered this process's handshake.</summary>
    public void Answered(NodeId peer, Guid peerDisk) => _answered[peer] = peerDisk;

    /// <summary>Ends the check if all nodes have answered, or starts the final wait if a majority has.</summary>
    /// <param name="listed">The nodes of the cluster file: they may have become voters meanwhile.</param>
    public void Update(ClusterConfiguration configuration, NodeSet listed)
    {
        if (_isOver) return;
        var quorum = configuration.ToQuorum();
        var answered = NodeSet.Of(_answered.Keys);
        // Another disk under the name of a voter knows nothing of this one. New voters are not needed: if they are
        // gone, the old ones must be able to cancel the change.
        var witnesses = answered.Where(node => configuration.HasMember(node, _answered[node]));
        if (((listed | quorum.Members) - answered).IsEmpty) _isOver = true;
        else if (quorum.Old.HasMajority(witnesses) && !_isWaiting) _ = WaitForTheRestAsync();
    }

    private async Task WaitForTheRestAsync()
    {
        _isWaiting = true;
        await Task.Delay(wait, time);
        _isOver = true;
    }
}
