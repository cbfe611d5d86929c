using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Quorums;

/// <summary>Helpers with which background work sends one request to one replica.</summary>
internal static class ReplicaLinkExtensions
{
    private static readonly PeerReply TooLate = new PeerReply.Unreachable("The replica did not answer in time.");

    /// <summary>Sends a request to one replica, and waits at most one round for its reply.</summary>
    /// <returns>The reply; Unreachable when none arrives within the timeout of a round.</returns>
    public static async Task<Reply> AskAsync(this IReplicaLink link, Request request, ReplicaSet replicas) =>
        Content(await link.AskAsync(replicas.Ask(request), replicas));

    /// <inheritdoc cref="AskAsync(IReplicaLink, Request, ReplicaSet)"/>
    public static Task<PeerReply> AskAsync(this IReplicaLink link, PeerRequest request, ReplicaSet replicas) =>
        WithinRoundAsync(replicas, reply => link.Send(request, reply));

    /// <summary>Turns a call with a callback into a task that times out after one round.</summary>
    /// <param name="send">Takes the function that receives the reply.</param>
    public static async Task<PeerReply> WithinRoundAsync(ReplicaSet replicas, Action<Action<PeerReply>> send)
    {
        var done = new TaskCompletionSource<PeerReply>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var limit = replicas.Clock.Time.CreateTimer(
            _ => done.TrySetResult(TooLate), null, TimeSpan.FromMilliseconds(replicas.Clock.Timing.Round),
            Timeout.InfiniteTimeSpan);
        send(reply => done.TrySetResult(reply));
        return await done.Task;
    }

    /// <summary>Sends a request to one replica, without a timeout of its own.</summary>
    /// <returns>The reply, whenever it arrives; Unreachable when none will.</returns>
    public static async Task<PeerReply> AskAsync(this IReplicaLink link, PeerRequest request)
    {
        var done = new TaskCompletionSource<PeerReply>(TaskCreationOptions.RunContinuationsAsynchronously);
        link.Send(request, reply => done.TrySetResult(reply));
        return await done.Task;
    }

    /// <summary>Asks which ballots a replica has accepted for a page of keys, in the quorum's configuration.</summary>
    /// <returns>Null if it does not answer.</returns>
    public static async Task<PeerReply.Ballots?> AskBallotsAsync(
        this IReplicaLink link, IReadOnlyList<Key> keys, Quorum quorum)
    {
        var request = new PeerRequest.Ballots(keys) { ConfigurationEpoch = quorum.ConfigurationEpoch };
        return await link.AskAsync(request) is PeerReply.Ballots reply && reply.Held.Count == keys.Count ? reply : null;
    }

    private static Reply Content(PeerReply reply) =>
        (reply as PeerReply.Protocol)?.Reply ?? new Reply.Unreachable("The replica is not reachable.");
}
