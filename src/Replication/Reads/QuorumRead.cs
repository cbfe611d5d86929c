using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;

namespace OrleansKv.Replication.Reads;

/// <summary>
/// Reads one key from a majority, within one clear epoch and without a disk write. It first asks this node's replica
/// and just enough peers for a majority, and asks the others if those disagree, fail or are slow. In a client's get,
/// the key's grain answers in place of the owner's replica (rule R123).
/// </summary>
internal sealed class QuorumRead : IReplyReceiver, IGrainRead
{
    /// <summary>The most clear epochs in which one read is tried. Each concurrent clear costs another try.</summary>
    private const int MaxEpochs = 8;

    /// <summary>
    /// The reply that is counted for a slow peer, which is not asked. If the others disagree, the key's proposer
    /// resolves that sooner than the slow peer would.
    /// </summary>
    private static readonly Reply.Unreachable Avoided = new("The replica is much slower than the others.");

    private readonly ReplicaSet _replicas;
    private readonly OperationClock _clock;
    private readonly RoundCounts _rounds;
    private readonly Key _key;
    private readonly Quorum _quorum;
    private readonly Deadline _deadline;
    private readonly Deadline _roundEnd;

    /// <summary>The tally of the responses. Also the lock for the fields below.</summary>
    private readonly ReadTally _tally;

    /// <summary>
    /// The node whose grain is to answer; null in a plain read, or once the grain has taken too long.
    /// </summary>
    private NodeId? _owner;
    private NodeSet _asked;
    private int _open;
    private bool _hasOwnAnswer;

    /// <summary>How many peers are to be asked once this node's replica has fetched the row.</summary>
    private int _deferred;
    private bool _isByGrain;
    private bool _isOver;
    private ITimer? _timer;

    /// <summary>Receives the result. Null once the read has ended.</summary>
    private TaskCompletionSource<ProvenEntry?>? _done;

    /// <param name="epoch">The clear epoch in which the key is read.</param>
    public QuorumRead(
        ReplicaSet replicas, OperationClock clock, RoundCounts rounds, Key key, long epoch, Deadline deadline,
        TaskCompletionSource<ProvenEntry?> done)
    {
        _replicas = replicas;
        _clock = clock;
        _rounds = rounds;
        _key = key;
        Epoch = epoch;
        _deadline = deadline;
        _done = done;
        _quorum = replicas.Quorum;
        _roundEnd = deadline.NotAfter(clock.RoundEnd); // a longer read leaves no time to propose
        _tally = new(_quorum);
    }

    public long Epoch { get; }

    public long ConfigurationEpoch => _quorum.ConfigurationEpoch;

    public TraceParent? Trace { get; private init; } = NodeTraces.Current;

    /// <summary>
    /// The memory budget for the value; null: no limit. If the value does not fit, the read ends without a result.
    /// </summary>
    public HeldValues? Held { get; init; }

    private int Turn { get; init; } = 1;

    /// <summary>
    /// How many replicas are asked first. During a change of voters all are, because the new disks may lack the key.
    /// </summary>
    private int FirstAsked => _quorum.IsJoint ? int.MaxValue : _quorum.Fewest;

    /// <summary>Asks the first replicas.</summary>
    /// <param name="owner">Another node, whose grain is to answer if it is active; null: a plain read.</param>
    public void Start(NodeId? owner)
    {
        _owner = owner;
        Ask(FirstAsked);
        StartTimer();
    }

    /// <summary>Waits for the key's grain on this node to answer. Peers are asked after that.</summary>
    public void AwaitOwnGrain()
    {
        _owner = _replicas.Self;
        _open = 1;
        StartTimer();
    }

    public void Receive(NodeId from, Reply reply)
    {
        if (TallyReply(from, reply, null, isOfGrain: false)) return;
        if (from == _replicas.Self && TakeDeferred() is > 0 and var peers) Ask(peers);
        EndRequest();
    }

    /// <summary>Counts the local grain's answer, and asks the peers. The grain asks its proposer meanwhile.</summary>
    bool IGrainRead.NeedsTerm(Reply.ReadAnswer seen)
    {
        if (TallyReply(_replicas.Self, seen, null, isOfGrain: true)) return false;
        Ask(FirstAsked - 1);
        return true;
    }

    void IGrainRead.Take(Reply seen, ChosenEntry? chosen)
    {
        if (!TallyReply(_replicas.Self, seen, chosen, isOfGrain: true)) EndRequest();
    }

    private void ReceiveFromOwner(NodeId owner, PeerReply reply)
    {
        if (reply is not PeerReply.GrainAnswer(var seen, var chosen)) Receive(owner, reply.ToReply());
        else if (!TallyReply(owner, seen, chosen, isOfGrain: true)) EndRequest();
    }

    /// <summary>Adds an answer to the tally, and ends the read if that decides it.</summary>
    /// <returns>Whether the read is over.</returns>
    private bool TallyReply(NodeId from, Reply reply, ChosenEntry? chosen, bool isOfGrain)
    {
        lock (_tally)
        {
            if (_isOver) return true;
            _asked = _asked.With(from);
            _isByGrain |= isOfGrain;
            if (Held?.TryHold((reply as Reply.ReadAnswer)?.Entry?.Value) is not false)
            {
                _tally.Add(from, reply);
                if (chosen is not null) _tally.Add(chosen);
                if (_tally.Verdict == ReadVerdict.Open) return false;
            }
            _isOver = true;
        }
        End();
        return true;
    }

    private void StartTimer()
    {
        lock (_tally)
            if (!_isOver)
                _timer = _clock.Time.CreateTimer(
                    static read => ((QuorumRead)read!).OnTimer(), this, Wait(_clock.Timing.Hedge),
                    Timeout.InfiniteTimeSpan);
    }

    /// <summary>Limits a timer's delay to the end of the round, and to at least one millisecond.</summary>
    private TimeSpan Wait(long milliseconds) =>
        TimeSpan.FromMilliseconds(Math.Max(1, Math.Min(milliseconds, _clock.Until(_roundEnd))));

    /// <summary>
    /// Ends a read that has timed out, or asks all remaining replicas. If the owner's grain has not answered, its
    /// replica is asked directly.
    /// </summary>
    private void OnTimer()
    {
        bool isLate;
        lock (_tally)
        {
            if (_isOver) return;
            isLate = _isOver = _clock.IsPast(_roundEnd);
            if (!isLate) _timer?.Change(Wait(long.MaxValue), Timeout.InfiniteTimeSpan);
            if (_owner is { } owner && !_isByGrain)
            {
                _asked -= NodeSet.Of(owner);
                _owner = null;
            }
        }
        if (isLate) End();
        else AskAll();
    }

    private void AskAll() => Ask(int.MaxValue);

    private void Ask(int count)
    {
        Request.Read? asked = null;
        lock (_tally) _open++; // counts this loop, so an early response does not ask the others
        for (; count > 0; count--)
        {
            IReplicaLink? link;
            bool isOwner;
            lock (_tally)
            {
                if (_isOver || (link = NextLink()) is null) break;
                _asked = _asked.With(link.Node);
                _open++;
                isOwner = link.Node == _owner;
                asked = new(_key, Epoch, _tally.Known) { WithPromise = _owner is not null && !isOwner };
            }
            if (_replicas.Avoids(link)) Receive(link.Node, Avoided);
            else if (isOwner) AskOwner(link, asked);
            else link.Send(new(asked) { ConfigurationEpoch = ConfigurationEpoch, Trace = Trace }, this);
            if (link.Node == _replicas.Self && TryDefer(count - 1))
            {
                asked = null; // the round is counted when the peers are asked
                break;
            }
        }
        if (asked is not null) _rounds.Count(asked);
        EndRequest();
    }

    /// <summary>
    /// Postpones asking peers while this node's replica loads the row, at most until the read's timer fires. The
    /// request can then name that row's ballot, which the peers confirm from memory instead of reading their disks too.
    /// </summary>
    private bool TryDefer(int peers)
    {
        if (peers == 0 || peers >= _quorum.Fewest) return false;
        lock (_tally)
        {
            if (_hasOwnAnswer || _isOver) return false;
            _deferred = peers;
            return true;
        }
    }

    private int TakeDeferred()
    {
        lock (_tally)
        {
            _hasOwnAnswer = true;
            return Interlocked.Exchange(ref _deferred, 0);
        }
    }

    private void AskOwner(IReplicaLink owner, Request.Read read) => owner.Send(
        new PeerRequest.GrainRead(read) { ConfigurationEpoch = ConfigurationEpoch, Trace = Trace },
        reply => ReceiveFromOwner(owner.Node, reply));

    /// <summary>
    /// Picks the next replica to ask: this node's replica first, because it is the nearest, and then the owner. Other
    /// reachable peers next, rotated by key to share the load, and slow ones after those.
    /// </summary>
    private IReplicaLink? NextLink()
    {
        var turns = _quorum.Members.Count + 1;
        var turn = _key.Text[^1] + _key.Text.Length;
        IReplicaLink? next = null;
        var lowest = int.MaxValue;
        foreach (var link in _replicas.LinksOf(_quorum))
        {
            if (!(_quorum.Members - _asked).Contains(link.Node)) continue;
            if (link.Node == _replicas.Self || link.Node == _owner) return link;
            var tier = !link.IsReachable ? 2 : _replicas.Slow.Contains(link.Node) ? 1 : 0;
            var rank = (tier * turns) + ((link.Node.Number + turn) % turns);
            if (rank < lowest)
            {
                next = link;
                lowest = rank;
            }
        }
        return next;
    }

    /// <summary>
    /// Notes that a request has ended; if it was the last and nothing is decided, the other replicas are asked.
    /// </summary>
    private void EndRequest()
    {
        lock (_tally)
        {
            if (--_open > 0 || _isOver || (_quorum.Members - _asked).IsEmpty) return;
        }
        AskAll();
    }

    /// <summary>
    /// Completes the read with the tally's verdict, or repeats it if a clear overtook it. Called once.
    /// </summary>
    private void End()
    {
        _timer?.Dispose();

        // A slow peer's pending reply keeps this object alive. Drop its values, which no memory budget covers any more.
        var done = _done!;
        var entry = _tally.Entry;
        _done = null;
        _tally.DropEntries();
        if (_tally.Verdict == ReadVerdict.Chosen) done.SetResult(new(entry) { Epoch = Epoch, IsByGrain = _isByGrain });
        else if (_tally.StaleEpoch <= Epoch || Turn == MaxEpochs) done.SetResult(null);
        else
            new QuorumRead(_replicas, _clock, _rounds, _key, _tally.StaleEpoch, _deadline, done)
            {
                Turn = Turn + 1,
                Held = Held,
                Trace = Trace,
            }.Start(owner: null);
    }
}
