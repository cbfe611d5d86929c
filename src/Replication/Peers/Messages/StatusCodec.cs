using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;

namespace OrleansKv.Replication.Peers;

internal static class StatusCodec
{
    /// <summary>Status flag: the set of active silos follows.</summary>
    private const int WithSilos = 4;

    /// <summary>Status flag: two versions of the history policies follow.</summary>
    private const int WithPolicies = 8;

    /// <summary>Status flag: a <see cref="SpeedReport"/> follows.</summary>
    private const int WithSpeed = 16;

    /// <summary>Status flag: the reconciled ballot follows.</summary>
    private const int WithReconciled = 32;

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
        if (status.Speed is not null) reason |= WithSpeed;
        if (!status.Reconciled.IsNone) reason |= WithReconciled;
        to.Byte((byte)(status.ActiveSilos.IsEmpty ? reason : reason | WithSilos));
        if (!status.ActiveSilos.IsEmpty) to.UInt32(status.ActiveSilos.Bits);
        if (status.Speed is { } speed) Write(to, speed);
        if (!status.Reconciled.IsNone) EntryCodec.Write(to, status.Reconciled);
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
        if ((last & WithSpeed) != 0) status = status with { Speed = ReadSpeed(ref from) };
        if ((last & WithReconciled) != 0) status = status with { Reconciled = EntryCodec.ReadBallot(ref from) };
        if ((last & WithPolicies) != 0)
            status = status with { StoredPolicies = from.Number(), UsedPolicies = from.Number() };
        return (last & ~(WithSilos | WithPolicies | WithSpeed | WithReconciled)) switch
        {
            0 => status,
            1 => status with { IsYielding = true },
            2 => status with { IsFilling = true },
            var other => throw new CodecException($"A status has the unknown flags {other}."),
        };
    }

    private static void Write(ByteWriter to, SpeedReport speed)
    {
        to.UInt32(speed.LatePeers.Bits);
        to.UInt32(speed.Recovering.Bits);
        to.Flag(speed.IsSwamped);
        to.Number(speed.Reads.Microseconds);
        to.Flag(speed.Reads.IsSlow);
        to.Number(speed.Commits.Microseconds);
        to.Flag(speed.Commits.IsSlow);
        to.Flag(speed.LacksMajority);
    }

    private static SpeedReport ReadSpeed(ref ByteReader from) => new()
    {
        LatePeers = new(from.UInt32()),
        Recovering = new(from.UInt32()),
        IsSwamped = from.Flag(),
        Reads = new(from.Number(), from.Flag()),
        Commits = new(from.Number(), from.Flag()),
        LacksMajority = from.Flag(),
    };
}
