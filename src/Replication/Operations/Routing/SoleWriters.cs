using OrleansKv.Consensus;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Operations.Routing;

/// <summary>
/// Guesses from this node's replica whether any other node uses a key (rule R110). The state of a grain has one writer,
/// which saves a hop by proposing its changes itself. A wrong guess costs time only.
/// </summary>
internal sealed class SoleWriters(Replica replica)
{
    /// <summary>
    /// How many consecutive changes of a key must come through this node before it proposes them itself, instead of
    /// forwarding them to the owner.
    /// </summary>
    private const int Streak = 4;

    /// <summary>
    /// The largest first value of a key that is forwarded to its owner. For a larger one, the extra copy costs more
    /// than a prepare at this node.
    /// </summary>
    private const int MaxForwardedBytes = 16 * 1024;

    /// <summary>A direct-mapped cache of this node's last changes of keys that another node proposes.</summary>
    private readonly LastChange?[] _last = new LastChange?[Limits.SoleWriterKeys];

    /// <summary>
    /// Whether this node should propose the change instead of forwarding it. Call it once for each change.
    /// </summary>
    /// <param name="hasShareTerm">Whether the owner can probably claim the key (rules R57 and R127).</param>
    public bool ProposesItself(Key key, Change change, bool hasShareTerm)
    {
        if (!replica.TryReadRow(key, out var row) || row?.Entry?.Lock is not null) return false;
        // No node holds a term below the share term, so such a key is as good as new.
        if (row is null || row.Promised < replica.Store.State.Shares.Of(key, hasValue: true))
            return !hasShareTerm || change.Value?.Bytes.Length > MaxForwardedBytes;
        if (row.Entry is not { } entry || row.Promised.Node == replica.Node) return true;
        if (change.IsDelete && row.Accepted.IsClaimed) return false; // a last change is not worth a term
        ref var slot = ref _last[Rendezvous.Weight(key, replica.Node) % (ulong)_last.Length];
        var last = slot is { } known && known.Key == key ? known : null;
        // Every lock takes a ballot, and every other change a revision.
        var wasAlone = row.Accepted == last?.Accepted.Next() && entry.Revision == last.Revision + 1
            && entry.Find(last.Id) is not null;
        var inARow = wasAlone ? last!.InARow + 1 : 0;
        slot = new(key, change.Id, row.Accepted, entry.Revision, inARow);
        // At the first meeting, the other node is taken for the former writer.
        return last is null || inARow >= Streak;
    }

    /// <summary>
    /// This node's last change of a key, with the ballot and the revision that the key had before it.
    /// </summary>
    private sealed record LastChange(Key Key, OperationId Id, Ballot Accepted, long Revision, int InARow);
}
