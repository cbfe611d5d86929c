using OrleansKv.Consensus;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Operations;

/// <summary>
/// One read of one key in one clear epoch, without a disk write: first from this node's replica and one peer, then from
/// the others if those disagree, fail or take long.
/// </summary>
internal sealed class QuorumRead : IReplyReceiver
{
    /// <summary>A concurrent clear costs another read; more reads than this cannot be explained by clears.</summary>
    private const int MaxEpochs = 8;

    private readonly ClusterContext _cluster;
    private readonly Key _key;
    private readonly Quorum _quorum;
    private readonly Deadline _deadline;
    private readonly Deadline _roundEnd;
    private readonly TaskCompletionSource<ProvenEntry?> _done;

    /// <summary>It is also the lock of the fields below it.</summary>
    private readonly ReadTally _tally;
    private NodeSet _asked;
    private int _open;
    private bool _isOver;
    private ITimer? _timer;

    private QuorumRead(ClusterContext cluster, Key key, Deadline deadline, TaskCompletionSource<ProvenEntry?> done)
    {
        (_cluster, _key, _deadline, _done) = (cluster, key, deadline, done);
        _quorum = cluster.Quorum;
        _roundEnd = deadline.NotAfter(cluster.RoundEnd); // a longer read leaves no time to propose
        _tally = new(_quorum);
    }

    private long Epoch { get; init; }

    private int Turn { get; init; }

    private TraceParent? Trace { get; init; }

    /// <returns>Null if the answers prove nothing: use the key's grain, or propose the identity.</returns>
    public static Task<ProvenEntry?> RunAsync(ClusterContext cluster, Key key, Deadline deadline)
    {
        var done = new TaskCompletionSource<ProvenEntry?>(TaskCreationOptions.RunContinuationsAsynchronously);
        var epoch = ClearEpochs.Of(key, cluster.Terms.Epoch);
        new QuorumRead(cluster, key, deadline, done) { Epoch = epoch, Turn = 1, Trace = NodeTraces.Current }.Start();
        return done.Task;
    }

    public void Receive(NodeId from, Reply reply)
    {
        bool isDecided;
        lock (_tally)
        {
            if (_isOver) return;
            _tally.Add(from, reply);
            isDecided = _isOver = _tally.Verdict != ReadVerdict.Open;
        }
        if (isDecided) End();
        else Settle();
    }

    private void Start()
    {
        Ask(_quorum.IsJoint ? int.MaxValue : _quorum.Fewest); // new disks may not have the key yet
        lock (_tally)
            if (!_isOver)
                _timer = _cluster.Time.CreateTimer(
                    static read => ((QuorumRead)read!).OnTimer(), this, Wait(_cluster.Timing.Hedge),
                    Timeout.InfiniteTimeSpan);
    }

    /// <summary>At most until the end of the round; at least a millisecond, the minimum of a timer.</summary>
    private TimeSpan Wait(long milliseconds) =>
        TimeSpan.FromMilliseconds(Math.Max(1, Math.Min(milliseconds, _cluster.Until(_roundEnd))));

    private void OnTimer()
    {
        bool isLate;
        lock (_tally)
        {
            if (_isOver) return;
            isLate = _isOver = _cluster.IsPast(_roundEnd);
            if (!isLate) _timer?.Change(Wait(long.MaxValue), Timeout.InfiniteTimeSpan);
        }
        if (isLate) End();
        else AskAll();
    }

    private void AskAll() => Ask(int.MaxValue);

    private void Ask(int count)
    {
        Request.Read? asked = null;
        lock (_tally) _open++; // counts this loop: an answer that arrives while it sends must not start the rest
        for (; count > 0; count--)
        {
            IReplicaLink? link;
            lock (_tally)
            {
                if (_isOver || (link = NextLink()) is null) break;
                (_asked, _open) = (_asked.With(link.Node), _open + 1);
                asked = new(_key, Epoch, _tally.Known);
            }
            link.Send(new(asked) { ConfigurationEpoch = _quorum.ConfigurationEpoch, Trace = Trace }, this);
        }
        if (asked is not null) _cluster.Rounds.Count(asked);
        Settle();
    }

    /// <summary>
    /// This node's replica first, because it is the nearest. Reachable peers next, rotated by key to share the load.
    /// </summary>
    private IReplicaLink? NextLink()
    {
        var (turns, turn) = (_quorum.Members.Count + 1, _key.Text[^1] + _key.Text.Length);
        var (next, lowest) = ((IReplicaLink?)null, int.MaxValue);
        foreach (var link in _cluster.LinksOf(_quorum))
        {
            if (!(_quorum.Members - _asked).Contains(link.Node)) continue;
            if (link.Node == _cluster.Self) return link;
            var rank = (link.IsReachable ? 0 : turns) + ((link.Node.Number + turn) % turns);
            if (rank < lowest) (next, lowest) = (link, rank);
        }
        return next;
    }

    /// <summary>
    /// One request has ended; if it was the last and nothing is decided, the other replicas are asked.
    /// </summary>
    private void Settle()
    {
        lock (_tally)
        {
            if (--_open > 0 || _isOver || _asked == _quorum.Members) return;
        }
        AskAll();
    }

    /// <summary>Called once, when the tally no longer changes. A read that a clear overtook is repeated.</summary>
    private void End()
    {
        _timer?.Dispose();
        if (_tally.Verdict == ReadVerdict.Chosen) _done.SetResult(new(_tally.Entry) { Epoch = Epoch });
        else if (_tally.StaleEpoch <= Epoch || Turn == MaxEpochs) _done.SetResult(null);
        else
            new QuorumRead(_cluster, _key, _deadline, _done)
            {
                Epoch = _tally.StaleEpoch,
                Turn = Turn + 1,
                Trace = Trace,
            }.Start();
    }
}

/// <param name="Entry">The chosen entry; null if the key is proven to have none.</param>
public sealed record ProvenEntry(Entry? Entry)
{
    /// <summary>The clear epoch in which it was proven.</summary>
    public long Epoch { get; init; } = Entry?.Epoch ?? 0;
}
