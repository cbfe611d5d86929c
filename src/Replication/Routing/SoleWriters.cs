using OrleansKv.Consensus;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Routing;

/// <summary>
/// Guesses from the local replica whether this node is a key's only writer (rule R110), as is usual for grain state. A
/// sole writer saves a hop by proposing its changes instead of forwarding them. A wrong guess only costs time.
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
        // A promise below the share term (the owner's term for all its keys) is void, so treat the key as new.
        if (row is null || row.Promised < replica.Store.State.Shares.Of(key, hasValue: true))
            return !hasShareTerm || change.Value?.Bytes.Length > MaxForwardedBytes;
        if (row.Entry is not { } entry || row.Promised.Node == replica.Node) return true;
        if (change.IsDelete && row.Accepted.IsClaimed) return false; // a delete is not worth a prepare
        ref var slot = ref _last[Rendezvous.Weight(key, replica.Node) % (ulong)_last.Length];
        var last = slot is { } known && known.Key == key ? known : null;
        // Check that the key changed only through this node: a lock would use a ballot, any other change a revision.
        var wasAlone = row.Accepted == last?.Accepted.Next() && entry.Revision == last.Revision + 1
            && entry.Find(last.Id) is not null;
        var inARow = wasAlone ? last!.InARow + 1 : 0;
        slot = new(key, change.Id, row.Accepted, entry.Revision, inARow);
        // With no record of this key, assume that the writer has moved from the other node to this one.
        return last is null || inARow >= Streak;
    }

    /// <summary>This node's last change of a key, with the ballot and revision that the key had before it.</summary>
    private sealed record LastChange(Key Key, OperationId Id, Ballot Accepted, long Revision, int InARow);
}
