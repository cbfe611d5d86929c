using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Quorums;

/// <summary>
/// Sends an expensive request to the smallest majority that includes this replica. More peers are asked only if one of
/// the first fails or is slow, or if the caller finds that the first answers disagree.
/// </summary>
/// <param name="first">The request to the peers that are asked first.</param>
/// <param name="full">The request to this replica and to further peers. Every quorum includes one of them.</param>
/// <param name="patience">Milliseconds to wait before asking the other peers too.</param>
internal sealed class NearestMajority<T>(ReplicaSet replicas, PeerRequest first, PeerRequest full, int patience)
    : IDisposable
    where T : PeerReply
{
    private readonly TaskCompletionSource<bool> _majority = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _all = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The answers so far. Also the lock for the fields below.</summary>
    private readonly List<(NodeId From, T Answer)> _answers = [];
    private NodeSet _asked = NodeSet.Of(replicas.Self);
    private NodeSet _answered = NodeSet.Of(replicas.Self);
    private NodeSet _failed;
    private bool _isDisposed;

    public Quorum Quorum { get; } = replicas.Quorum;

    /// <summary>Asks the smallest majority, and the other voters if that one fails or is late.</summary>
    /// <returns>This replica's answer comes first. Null if no majority answers in time.</returns>
    public async Task<(NodeId From, T Answer)[]?> AskAsync()
    {
        var turn = (int)(replicas.Clock.Now / 1000 % 64); // the peers share the load
        if (replicas.SmallestQuorum(Quorum, _ => true, turn) is not { } nearest) return null;
        using var hedge = After(patience, AskOthersIfNeeded);
        using var limit = After(replicas.Clock.Timing.Round, () => _majority.TrySetResult(false));
        Ask(nearest, first);
        if (await replicas.Links[0].AskAsync(InConfiguration(full), replicas) is not T own) return null;
        lock (_answers) _answers.Insert(0, (replicas.Self, own));
        if (nearest.Count > 1 && !await _majority.Task) return null;
        lock (_answers) return [.. _answers];
    }

    /// <summary>Asks the remaining voters too, after a successful <see cref="AskAsync"/>.</summary>
    /// <returns>The earlier answers, plus those that the other voters sent in time.</returns>
    public async Task<(NodeId From, T Answer)[]> AskAllAsync()
    {
        using var limit = After(replicas.Clock.Timing.Round / 4, () => _all.TrySetResult());
        foreach (var slow in replicas.Avoided.ToArray()) Skip(slow);
        Ask(Quorum.Members, full);
        if (Quorum.Members.Count > 1) await _all.Task;
        lock (_answers) return [.. _answers];
    }

    /// <summary>Drops the answers: a request that a slow peer has not answered would keep them in memory.</summary>
    public void Dispose()
    {
        lock (_answers)
        {
            _answers.Clear();
            _isDisposed = true;
        }
    }

    /// <summary>Counts a peer as failed, so that it is neither asked nor waited for.</summary>
    private void Skip(NodeId peer)
    {
        lock (_answers) _asked = _asked.With(peer);
        TallyReply(peer, null);
    }

    private void AskOthersIfNeeded()
    {
        if (!_majority.Task.IsCompleted) Ask(Quorum.Members, full);
    }

    private void Ask(NodeSet nodes, PeerRequest request)
    {
        foreach (var link in replicas.LinksOf(Quorum))
        {
            lock (_answers)
            {
                if (!(nodes - _asked).Contains(link.Node)) continue;
                _asked = _asked.With(link.Node);
            }
            link.Send(InConfiguration(request), reply => TallyReply(link.Node, reply as T));
        }
    }

    private void TallyReply(NodeId from, T? answer)
    {
        lock (_answers)
        {
            if (answer is null) _failed = _failed.With(from);
            else _answered = _answered.With(from);
            if (answer is not null && !_isDisposed) _answers.Add((from, answer));
            if (Quorum.IsMet(_answered)) _majority.TrySetResult(true);
            else if (!Quorum.IsMet(Quorum.Members - _failed)) _majority.TrySetResult(false);
            if ((Quorum.Members - _answered - _failed).IsEmpty) _all.TrySetResult();
        }
        if (answer is null) AskOthersIfNeeded();
    }

    private PeerRequest InConfiguration(PeerRequest request) =>
        request with { ConfigurationEpoch = Quorum.ConfigurationEpoch };

    private ITimer After(int milliseconds, Action action) => replicas.Clock.Time.CreateTimer(
        _ => action(), null, TimeSpan.FromMilliseconds(milliseconds), Timeout.InfiniteTimeSpan);
}
