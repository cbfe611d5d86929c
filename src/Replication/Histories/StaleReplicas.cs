using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;

namespace OrleansKv.Replication.Histories;

/// <summary>Finds replicas that may still hold purged revisions: a purge needs only a majority (rule R135).</summary>
internal static class StaleReplicas
{
    /// <summary>Milliseconds between checks of a lagging replica, whose accept is usually still in flight.</summary>
    private static readonly int[] Pauses = [5, 20, 75, 300, 600];

    /// <summary>
    /// How many of the pauses apply to a replica with a full disk. It has probably rejected the entry, and must not
    /// slow down every step of a purge.
    /// </summary>
    private const int PausesIfFull = 3;

    /// <returns>The voters that do not answer, or whose entry for any key is older than a majority's.</returns>
    public static async Task<IReadOnlyList<NodeId>> FindAsync(
        ReplicaSet replicas, OperationClock clock, IReadOnlyList<Key> keys)
    {
        var quorum = replicas.Quorum;
        var links = replicas.LinksOf(quorum);
        var request = new PeerRequest.Ballots(keys) { ConfigurationEpoch = quorum.ConfigurationEpoch };
        var first = await Task.WhenAll(links.Select(AskAsync));
        var wanted = keys.Select((_, index) => HighestOfMajority(index)).ToArray();
        var reached = await Task.WhenAll(links.Zip(first, CatchesUpAsync));
        return (quorum.Members - NodesWhere(link => reached[link])).ToArray();

        async Task<IReadOnlyList<HeldBallot>?> AskAsync(IReplicaLink link) =>
            await link.AskAsync(request, replicas) is PeerReply.Ballots { Held: var held } && held.Count == keys.Count
                ? held
                : null;

        NodeSet NodesWhere(Func<int, bool> holds) => NodeSet.Of(links.Where((_, i) => holds(i)).Select(l => l.Node));

        // A replica that does not answer may have been part of the majority, so count it as up to date.
        Ballot HighestOfMajority(int key) => first.Select(held => held?[key].Accepted ?? Ballot.None)
            .Where(ballot => quorum.IsMet(NodesWhere(link => !(first[link]?[key].Accepted < ballot))))
            .Append(Ballot.None).Max();

        bool IsCurrent(IReadOnlyList<HeldBallot> held) =>
            held.Zip(wanted).All(pair => !pair.First.HasValue || pair.First.Accepted >= pair.Second);

        async Task<bool> CatchesUpAsync(IReplicaLink link, IReadOnlyList<HeldBallot>? held)
        {
            foreach (var pause in link.HasRoom ? Pauses : Pauses[..PausesIfFull])
            {
                if (held is null || IsCurrent(held)) break;
                await clock.PauseAsync(pause, CancellationToken.None);
                held = await AskAsync(link);
            }
            return held is not null && IsCurrent(held);
        }
    }
}
