using OrleansKv.Consensus.Binary;

namespace OrleansKv.Replication.Peers;

/// <summary>The status that a node sends to its peers, as bytes.</summary>
internal static class StatusCodec
{
    /// <summary>A flag in the last byte of a status: the active silos follow.</summary>
    private const int WithSilos = 4;

    /// <summary>Another flag there: two versions of the history policies follow.</summary>
    private const int WithPolicies = 8;

    public static void Write(ByteWriter to, PeerStatus status)
    {
        to.Flag(status.HasVote);
        to.Number(status.LastChange);
        to.Number(status.Keys);
        to.Number(status.DiskBytes);
        to.Number(status.UnixTime);
        to.Number(status.Epoch);
        to.Flag(status.IsFull);
        var reason = status.IsYielding ? 1 : status.IsFilling ? 2 : 0;
        var hasPolicies = status.StoredPolicies > 0 || status.UsedPolicies > 0;
        if (hasPolicies) reason |= WithPolicies;
        to.Byte((byte)(status.ActiveSilos.IsEmpty ? reason : reason | WithSilos));
        if (!status.ActiveSilos.IsEmpty) to.UInt32(status.ActiveSilos.Bits);
        if (!hasPolicies) return;
        to.Number(status.StoredPolicies);
        to.Number(status.UsedPolicies);
    }

    public static PeerStatus Read(ref ByteReader from)
    {
        var status = new PeerStatus(
            from.Flag(), from.Number(), from.Number(), from.Number(), from.Number(), from.Number(), from.Flag());
        var last = from.Byte();
        if ((last & WithSilos) != 0) status = status with { ActiveSilos = new(from.UInt32()) };
        if ((last & WithPolicies) != 0)
            status = status with { StoredPolicies = from.Number(), UsedPolicies = from.Number() };
        return (last & ~(WithSilos | WithPolicies)) switch
        {
            0 => status,
            1 => status with { IsYielding = true },
            2 => status with { IsFilling = true },
            var other => throw new CodecException($"{other} is no reason to own no keys."),
        };
    }
}
