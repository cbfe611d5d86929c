using OrleansKv.Consensus;
using OrleansKv.Replication.Quorums;
using OrleansKv.Storage;

namespace OrleansKv.Replication.CatchUp;

/// <summary>
/// Finds out which of the entries that catch-up has fetched from one peer are chosen (rule R147). Erasing rows raises
/// the ballot below which this replica rejects entries. A chosen entry may bypass that floor; others need a repair.
/// </summary>
/// <param name="source">The peer from which the entries are fetched.</param>
internal sealed class ChosenCopies(NodeId source, IAcceptorStore store, ReplicaSet replicas)
{
    /// <summary>
    /// Asks the other peers whether they hold the same fetched values. Only values that this replica may refuse are
    /// checked: those with a ballot below its promise for absent keys.
    /// </summary>
    /// <param name="configuration">The configuration epoch in which the source sent the copies.</param>
    /// <returns>The keys whose copies a majority holds under the same ballot (rule R20).</returns>
    public async Task<HashSet<Key>> ProveAsync(List<Request.Accept> copies, long configuration)
    {
        var quorum = replicas.Quorum;
        // A handover assumes that a sealed replica stores nothing below its seal, so no copy may bypass a promise while
        // the voters change (rule R75).
        if (quorum.IsJoint || quorum.ConfigurationEpoch != configuration) return [];
        var state = store.State;

        // A vacant tombstone must not bypass a promise. It could then be erased while a higher term can still adopt an
        // older value (rule R147).
        var low = copies.FindAll(copy =>
            !copy.Entry.IsVacant && copy.Ballot < Acceptor.Promised(state, row: null, copy.Key));
        if (low.Count == 0) return [];

        var keys = low.ConvertAll(copy => copy.Key);
        var asking = replicas.LinksOf(quorum)
            .Where(link => link.Node != replicas.Self && link.Node != source)
            .Select(async link => (link.Node, Reply: await link.AskBallotsAsync(keys, quorum)))
            .ToList();
        var holders = low.ConvertAll(_ => NodeSet.Of(source));
        // Wait for a slow peer only while some copy still lacks a majority.
        while (asking.Count > 0 && !holders.TrueForAll(quorum.IsMet))
        {
            var answered = await Task.WhenAny(asking);
            asking.Remove(answered);
            var (peer, reply) = await answered;
            for (var i = 0; i < low.Count; i++)
                if (reply?.Held[i].Accepted == low[i].Ballot)
                    holders[i] = holders[i].With(peer);
        }
        return [.. keys.Where((_, i) => quorum.IsMet(holders[i]))];
    }
}
