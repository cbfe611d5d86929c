using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Quorums;

/// <summary>Sends the same request to all replicas and waits for a majority of usable answers.</summary>
internal static class Majority
{
    /// <summary>Sends a request to all voters, and collects answers until they form a quorum.</summary>
    /// <param name="pick">Returns the content of an answer; null if the answer does not count.</param>
    /// <param name="own">The answer of this node's replica, if the caller has it already.</param>
    /// <returns>
    /// The answers of a quorum; null if none is possible, time runs out, or the request is for another configuration.
    /// </returns>
    public static async Task<IReadOnlyList<T>?> AskAsync<T>(
        ReplicaSet replicas, PeerRequest request, Func<PeerReply, T?> pick, Deadline deadline, T? own = null)
        where T : class => (await AskEachAsync(replicas, request, pick, deadline, own))?.Select(a => a.Answer).ToList();

    /// <summary><see cref="AskAsync"/>, with the node of each answer.</summary>
    public static async Task<IReadOnlyList<(NodeId From, T Answer)>?> AskEachAsync<T>(
        ReplicaSet replicas, PeerRequest request, Func<PeerReply, T?> pick, Deadline deadline, T? own = null)
        where T : class
    {
        var quorum = replicas.Quorum;

        // Answers from one configuration must not be counted by the voters of another (rule R45).
        if (quorum.ConfigurationEpoch != request.ConfigurationEpoch) return null;
        var done = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        var gate = new Lock();
        var tally = new Tally(quorum);
        var answers = new List<(NodeId, T)>();
        var wait = TimeSpan.FromMilliseconds(Math.Max(1, replicas.Clock.Until(deadline)));
        using var limit = replicas.Clock.Time.CreateTimer(
            _ => done.TrySetResult(false), null, wait, Timeout.InfiniteTimeSpan);
        foreach (var link in replicas.LinksOf(quorum))
            if (own is not null && link.Node == replicas.Self) TallyReply(link.Node, own);
            else link.Send(request, reply => TallyReply(link.Node, pick(reply)));
        var isWon = await done.Task;
        lock (gate)
        {
            // A slow peer's pending reply keeps the list alive, and an answer can be a whole page of values.
            (NodeId, T)[]? ofQuorum = isWon ? [.. answers] : null;
            answers.Clear();
            return ofQuorum;
        }

        void TallyReply(NodeId from, T? answer)
        {
            lock (gate)
            {
                if (done.Task.IsCompleted || !tally.Add(from, answer is not null)) return;
                if (answer is not null) answers.Add((from, answer));
                if (tally.IsWon) done.TrySetResult(true);
                else if (tally.IsLost) done.TrySetResult(false);
            }
        }
    }

    /// <summary>
    /// Moves the replicas to a clear epoch, and returns whether a majority is in that epoch or a later one. This
    /// completes a clear before any response reveals it, even if the node that started it is down.
    /// </summary>
    public static async Task<bool> InstallAsync(ReplicaSet replicas, long epoch)
    {
        var install = replicas.Ask(new Request.InstallEpoch(epoch));
        return await AskAsync(replicas, install, Answer, replicas.Clock.RoundEnd) is not null;

        static PeerReply? Answer(PeerReply reply) =>
            reply is PeerReply.Protocol { Reply: Reply.CurrentEpoch or Reply.StaleEpoch } ? reply : null;
    }
}
