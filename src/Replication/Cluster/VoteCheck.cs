using OrleansKv.Consensus;

namespace OrleansKv.Replication.Cluster;

/// <summary>
/// Delays voting after a start, until the peers have had a chance to report that this disk is an outdated copy or is no
/// longer a voter (rule R41). Once the check is over, it stays over.
/// </summary>
internal sealed class VoteCheck(ReplicaOptions options, Guid disk, TimeProvider time)
{
    /// <summary>
    /// How long a peer's objection to this node's vote stays in effect. The peer repeats it several times per second.
    /// </summary>
    private static readonly TimeSpan ObjectionLife = TimeSpan.FromSeconds(5);

    /// <summary>The nodes that have answered, with their disks.</summary>
    private readonly Dictionary<NodeId, Guid> _answered = new() { [options.Node] = disk };

    /// <summary>The objections of peers that are not fully trusted, and when each was last raised.</summary>
    private readonly SortedDictionary<NodeId, (string Text, long At)> _objections = [];
    private readonly Lock _gate = new();
    private volatile bool _isOver;
    private volatile string? _obstacle;
    private bool _isWaiting;
    private bool _hasWaited;
    private bool _isDisputed;

    public bool IsOver => _isOver;

    /// <summary>Instructions for the operator if the check may never end without help; otherwise null.</summary>
    public string? Obstacle => _obstacle;

    /// <summary>Explains why a node waits for nodes that are not voters, and how to end the wait.</summary>
    /// <param name="survivor">In a cluster of two voters, the one that still has its disk.</param>
    public static string Explain(NodeId waiting, NodeSet awaited, NodeSet survivor, VoteAdvice? advice)
    {
        var unlist = advice?.Unlist ?? $"remove {awaited} from the cluster file of every node";
        return $"{waiting} is waiting for an answer from {awaited}, to rule out that the data of {survivor} is"
            + $" outdated. Start {awaited}, or {unlist}. Removing is safe if {survivor} has its current data folder,"
            + " and not an older copy or a disk that was replaced";
    }

    /// <summary>Records that a peer has answered this process's handshake.</summary>
    public void Answered(NodeId peer, Guid peerDisk)
    {
        lock (_gate) _answered[peer] = peerDisk;
    }

    /// <summary>
    /// Records a <see cref="HelloVerdict.Objection"/>. The peer need not be listed: a machine that was restored from a
    /// snapshot has an old cluster file too.
    /// </summary>
    public void Objected(NodeId peer, string objection)
    {
        lock (_gate)
        {
            _objections[peer] = (objection, time.GetTimestamp());
            _isDisputed = true;
        }
    }

    /// <summary>Ends the check if all nodes have answered, or starts the final wait if a majority has.</summary>
    /// <param name="listed">The nodes of the cluster file: they may have become voters meanwhile.</param>
    public void Update(ClusterConfiguration configuration, NodeSet listed)
    {
        lock (_gate)
        {
            if (_isOver) return;
            var answered = NodeSet.Of(_answered.Keys);

            // Wait for a new voter only while it is listed: the old voters must be able to cancel without it.
            var awaited = (listed | configuration.Current) - answered;

            // A voter that answers with a different disk knows nothing about this disk's past.
            var witnesses = answered.Where(node => configuration.HasMember(node, _answered[node]));
            var dispute = Dispute();
            _isDisputed = dispute is not null;
            _isOver = !_isDisputed && (awaited.IsEmpty || _hasWaited);
            if (!_isOver && !_isDisputed && !_isWaiting && configuration.ToQuorum().Old.HasMajority(witnesses))
                _ = WaitForTheRestAsync();

            // One of two voters has lost its disk. Answers from both are not enough: an outdated copy plus an empty
            // disk looks the same, even if the cluster has grown since, and only the awaited nodes would know.
            var survivor = witnesses & configuration.Current;
            var isStuck = !_isOver && !_isWaiting && configuration.Current.Count == 2 && survivor.Count == 1
                && (awaited & configuration.Current).IsEmpty;
            _obstacle = dispute ?? (isStuck ? Explain(options.Node, awaited, survivor, options.Advice) : null);
        }
    }

    private string? Dispute()
    {
        var self = options.Node;
        foreach (var (peer, (text, at)) in _objections)
            if (time.GetElapsedTime(at) < ObjectionLife)
                return $"{self} does not vote, because {peer} {text}. If the data folder of {self} is an old copy,"
                    + $" move it away and replace the disk. If the data folder of {peer} was used in a test"
                    + $" cluster, stop {peer}";
        return null;
    }

    private async Task WaitForTheRestAsync()
    {
        _isWaiting = true;
        await Task.Delay(TimeSpan.FromMilliseconds(options.Timing.Suspicion), time);
        lock (_gate)
        {
            _hasWaited = true;
            _isOver |= !_isDisputed;
        }
    }
}
