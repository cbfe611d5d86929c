using Microsoft.AspNetCore.Http;
using OrleansKv.Consensus.Binary;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Hosting.Network;

/// <summary>
/// What a node tells its peers about the revision floor of a restore before the first start (rule R179). It is not part
/// of a hello, because a node must answer before it has a disk.
/// </summary>
/// <param name="Backup">The digest of the node's backup; empty if it restores none.</param>
internal sealed record FloorOffer(FloorOffer.Stage State, Guid Backup, long Floor)
{
    public const string Path = "/peer/floor";

    public enum Stage : byte
    {
        /// <summary>The floor is this node's suggestion, by its own clock.</summary>
        Proposed,

        /// <summary>The node loads its backup at this floor, has loaded it, or has none.</summary>
        Fixed,

        /// <summary>The node belongs to a cluster, so nothing is to be restored.</summary>
        Formed,
    }

    /// <summary>The offer of a node whose store is open.</summary>
    public static FloorOffer Of(ILocalNode node) => new(
        node.Identity is null ? Stage.Fixed : Stage.Formed, node.Origin?.Digest ?? default, node.Origin?.Floor ?? 0);

    /// <exception cref="CodecException">The bytes are not an offer.</exception>
    public static FloorOffer Decode(ReadOnlySpan<byte> bytes)
    {
        var from = new ByteReader(bytes);
        var offer = new FloorOffer((Stage)from.Byte(), from.Guid(), from.Number());
        from.ExpectEnd();
        return offer is { State: <= Stage.Formed, Floor: <= Limits.RevisionFloor }
            ? offer
            : throw new CodecException("An offer of a revision floor is out of range.");
    }

    public Task SendAsync(HttpContext context)
    {
        var to = new ByteWriter();
        to.Byte((byte)State);
        to.Guid(Backup);
        to.Number(Floor);
        return context.Response.Body.WriteAsync(to.WrittenMemory).AsTask();
    }
}
