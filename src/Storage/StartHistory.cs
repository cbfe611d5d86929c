using System.Collections.Immutable;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Storage;

/// <summary>
/// A record of one opening of a replica's store: a random id, and the change number that the store had then.
/// </summary>
/// <param name="Id">Random, and new at each opening, so that two copies of a folder can be told apart.</param>
/// <param name="Recovered">The change number that the store held when it was opened.</param>
internal readonly record struct StoreStart(Guid Id, long Recovered);

/// <summary>
/// The record of the last few times that a store was opened. A peer that remembers an earlier opening can tell from
/// this record whether the disk has been rolled back since, and so has forgotten votes (rules R37 to R41).
/// </summary>
/// <param name="Boot">The number of the newest start, at least 1.</param>
/// <param name="Newest">
/// The newest starts, newest first: those of <paramref name="Boot"/>, Boot - 1 and so on. At most
/// <see cref="Kept"/>; fewer if the disk was created by an older program.
/// </param>
internal sealed record StartHistory(long Boot, ImmutableArray<StoreStart> Newest)
{
    /// <summary>
    /// How many of the store's most recent openings are recorded. A peer that has missed more can check only these.
    /// </summary>
    public const int Kept = 8;

    /// <summary>The most recent opening of the store.</summary>
    public StoreStart Current => Newest.IsDefaultOrEmpty ? default : Newest[0];

    /// <summary>Creates the history of a store that is opened for the first time.</summary>
    public static StartHistory First(Guid id) => new(1, [new(id, 0)]);

    /// <summary>Returns this history with one more opening of the store.</summary>
    /// <param name="recovered">The change number that the store holds.</param>
    public StartHistory Next(Guid id, long recovered) => new(
        Boot + 1, [new(id, recovered), .. (Newest.IsDefault ? [] : Newest).Take(Kept - 1)]);

    /// <summary>
    /// Checks this history against what a peer saw of the disk earlier, and describes any conflict: the disk was
    /// restored from an older copy, has lost its newest changes, or was copied and a node was started on the copy.
    /// </summary>
    /// <returns>Null if there is no conflict.</returns>
    public string? Contradicts(PeerStart seen)
    {
        // Boot numbers only grow, so this is an older copy of the folder, which lacks later promises (R37).
        if (seen.Boot > Boot) return $"it had been started {seen.Boot} times, but the data folder says {Boot}";
        var age = seen.Boot < Boot - Newest.Length ? Newest.Length : (int)(Boot - seen.Boot);
        // Two starts with one boot number come from two copies, each of which lacks the other's promises (R37).
        if (age < Newest.Length && Newest[age].Id != seen.Start)
            return $"start {seen.Boot} of the data folder was a different one: a copy of the folder was started";
        // Every later start must have found all changes that the peer saw synced, or the disk has lost votes. The start
        // that the peer saw is exempt, because its change number grew after it was opened (R37).
        foreach (var later in Newest.AsSpan()[..age])
            if (later.Recovered < seen.Seen)
                return $"it had stored change {seen.Seen}, but the data folder ended at {later.Recovered} when it was"
                    + " opened";
        return null;
    }

    public bool Equals(StartHistory? other) =>
        other is not null && Boot == other.Boot && Newest.AsSpan().SequenceEqual(other.Newest.AsSpan());

    public override int GetHashCode() => HashCode.Combine(Boot, Current);
}

/// <summary>
/// The newest boot and the highest change number that a replica has seen of a peer's disk. They reveal if that disk is
/// later rolled back.
/// </summary>
/// <param name="Boot">The highest boot number seen for this disk.</param>
/// <param name="Start">The random id of that boot.</param>
/// <param name="Seen">
/// The highest change number that the disk was known to have on stable storage, in this start or an earlier one.
/// </param>
internal readonly record struct PeerStart(NodeId Node, Guid Disk, long Boot, Guid Start, long Seen);

/// <summary>
/// Encodes and decodes the records of when stores were opened, such as a <see cref="StartHistory"/>. The format is the
/// same in the peer handshake and on disk.
/// </summary>
internal static class StartCodec
{
    public static void Write(ByteWriter to, StartHistory starts)
    {
        to.Number(starts.Boot);
        to.Byte((byte)starts.Newest.Length);
        foreach (var start in starts.Newest)
        {
            to.Guid(start.Id);
            to.Number(start.Recovered);
        }
    }

    public static StartHistory Read(ref ByteReader from)
    {
        var boot = Boot(from.Number());
        if (from.Remaining == 0) return new(boot, []); // an identity on disk before format 3
        var count = from.Byte();
        if (count > StartHistory.Kept || count > boot) throw new CodecException($"A disk lists {count} starts.");
        var newest = ImmutableArray.CreateBuilder<StoreStart>(count);
        for (var i = 0; i < count; i++) newest.Add(new(from.Guid(), Change(from.Number())));
        return new(boot, newest.MoveToImmutable());
    }

    public static void Write(ByteWriter to, PeerStart peer)
    {
        to.Node(peer.Node);
        to.Guid(peer.Disk);
        to.Number(peer.Boot);
        to.Guid(peer.Start);
        to.Number(peer.Seen);
    }

    public static PeerStart ReadPeer(ref ByteReader from) =>
        new(from.Node(), from.Guid(), Boot(from.Number()), from.Guid(), Change(from.Number()));

    /// <summary>
    /// Validates a change number from a peer. An impossibly high one would make its disk look rolled back forever.
    /// </summary>
    public static long Change(long number) => number <= Limits.LastChange
        ? number
        : throw new CodecException($"{number} is not a change number.");

    private static long Boot(long number) => number is >= 1 and <= Limits.LastBoot
        ? number
        : throw new CodecException($"{number} is not a boot number.");
}
