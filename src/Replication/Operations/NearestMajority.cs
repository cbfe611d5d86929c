using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Operations;

/// <summary>
/// Asks this replica and the rest of a majority for something that is costly to answer. More peers are asked only if
/// one of the first fails or takes long.
/// </summary>
internal sealed class NearestMajority<T>(ClusterContext cluster, Quorum quorum, PeerRequest ask) where T : PeerReply
{
    private readonly TaskCompletionSource<T[]?> _done = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly PeerRequest _ask = ask with { ConfigurationEpoch = quorum.ConfigurationEpoch };

    /// <summary>It is also the lock of the fields below it.</summary>
    private readonly List<T> _answers = [];
    private NodeSet _asked = NodeSet.Of([cluster.Self]);
    private NodeSet _answered = NodeSet.Of([cluster.Self]);
    private NodeSet _failed;

    /// <param name="own">The request to this replica.</param>
    /// <param name="patience">In milliseconds, until the others are asked too.</param>
    /// <returns>This replica's answer comes first. Null if no majority knows the request, or answers in time.</returns>
    public async Task<T[]?> AskAsync(PeerRequest own, int patience)
    {
        var turn = (int)(cluster.Now / 1000 % 64); // the peers share the load
        if (cluster.SmallestQuorum(quorum, link => link.TakesPages, turn) is not { } first) return null;
        using var hedge = After(patience, () => Ask(quorum.Members));
        using var limit = After(cluster.Timing.Round, () => _done.TrySetResult(null));
        Ask(first);
        own = own with { ConfigurationEpoch = quorum.ConfigurationEpoch };
        if (await cluster.Links[0].AskAsync(own) is not T answer) return null;
        if (first.Count == 1) return [answer];
        return await _done.Task is { } others ? [answer, .. others] : null;
    }

    private void Ask(NodeSet nodes)
    {
        foreach (var link in cluster.LinksOf(quorum))
        {
            lock (_answers)
            {
                if (_done.Task.IsCompleted || !(nodes - _asked).Contains(link.Node)) continue;
                _asked = _asked.With(link.Node);
            }
            link.Send(_ask, reply => Count(link.Node, reply as T));
        }
    }

    private void Count(NodeId from, T? answer)
    {
        lock (_answers)
        {
            if (answer is null) _failed = _failed.With(from);
            else _answered = _answered.With(from);
            if (answer is not null) _answers.Add(answer);
            if (quorum.IsMet(_answered)) _done.TrySetResult([.. _answers]);
            else if (!quorum.IsMet(quorum.Members - _failed)) _done.TrySetResult(null);
        }
        if (answer is null) Ask(quorum.Members);
    }

    private ITimer After(int milliseconds, Action action) => cluster.Time.CreateTimer(
        _ => action(), null, TimeSpan.FromMilliseconds(milliseconds), Timeout.InfiniteTimeSpan);
}
