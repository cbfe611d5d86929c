using OrleansKv.Consensus;

namespace OrleansKv.Storage;

/// <summary>
/// The content of one commit. Every row gets the next change number, including erased rows, so numbers may skip. A
/// batch that changes <see cref="State"/> or <see cref="Configuration"/> takes one number before its rows, so that
/// every commit that a promise depends on raises <see cref="IAcceptorStore.LastChange"/>.
/// </summary>
internal sealed class StoreBatch
{
    /// <summary>
    /// The new registers. Null erases a row, and <see cref="State"/> must then cover its ballot and revision, so that
    /// neither is forgotten.
    /// </summary>
    public Dictionary<Key, Register?> Rows { get; } = [];

    /// <summary>The new state that applies to all keys, such as the clear epoch; null if unchanged.</summary>
    public ReplicaState? State { get; set; }

    /// <summary>The new configuration of voters; null if unchanged.</summary>
    public ClusterConfiguration? Configuration { get; set; }

    /// <summary>The new feature level; 0: unchanged.</summary>
    public int Level { get; set; }

    public List<PeerProgress> Progress { get; } = [];

    /// <summary>
    /// The newly seen boots and change numbers of peers' disks. Each replaces the stored record for its node.
    /// </summary>
    public List<PeerStart> Peers { get; } = [];

    /// <summary>Marks this disk as one that must never vote again, and says why. Null: unchanged.</summary>
    public string? Loss { get; set; }

    /// <summary>The new <see cref="IAcceptorStore.Objection"/>. Empty erases it; null leaves it unchanged.</summary>
    public string? Objection { get; set; }

    /// <summary>
    /// For a <see cref="Sweep"/>, the keys whose rows and change numbers are kept while all others are erased. Such a
    /// batch contains nothing else. Null for any other batch.
    /// </summary>
    public IReadOnlyList<Key>? Survivors { get; init; }

    public bool IsEmpty => Rows.Count == 0 && State is null && Configuration is null && Progress.Count == 0
        && Peers.Count == 0 && Loss is null && Objection is null && Level == 0 && Survivors is null;

    public bool HasPeer(NodeId node)
    {
        foreach (var peer in Peers)
            if (peer.Node == node)
                return true;
        return false;
    }

    /// <summary>The store's objection after this batch.</summary>
    internal string? ObjectionAfter(string? before) => Objection is "" ? null : Objection ?? before;

    /// <summary>The change number before the first row of this batch.</summary>
    /// <param name="last">The number assigned last before it.</param>
    public long NumberBeforeRows(long last) => State is null && Configuration is null ? last : last + 1;
}

/// <summary>
/// A replica's progress in catching up with a peer: the change number up to which it has examined all changes on that
/// peer's disk.
/// </summary>
internal readonly record struct PeerProgress(NodeId Peer, Guid PeerDisk, long Change);
