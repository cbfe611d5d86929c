using System.Buffers.Binary;
using System.Numerics;
using System.Security.Cryptography;
using System.Text;
using OrleansKv.Consensus;

namespace OrleansKv.Storage;

/// <summary>
/// A hash table of the ballot and clear epoch under which each row was accepted, in 16 bytes per row. Without reading
/// the disk, the replica can then confirm that it holds the same entry as a reader, and let the next accept overwrite
/// the row.
/// </summary>
/// <remarks>
/// A fingerprint is a hash of key, ballot and epoch under a secret of this process. A lookup gives a wrong answer with
/// a probability of 2^-63, even for keys chosen by an attacker; an undetected checksum error is far more likely. The
/// table is 8-way set-associative, and a full bucket evicts round-robin. One thread at a time may use it, but any
/// thread may call <see cref="Contains"/>.
/// </remarks>
/// <param name="slots">The number of rows; rounded up to whole buckets.</param>
internal sealed class BallotFingerprints(int slots)
{
    public const int SlotBytes = StoreOptions.FingerprintBytes;

    private const int Ways = 8;
    private const int BallotBytes = (4 * sizeof(long)) + 1; // counter, node, boot, seq, epoch

    /// <summary>The bits for a change number: enough for a million changes per second for eight years.</summary>
    private const int ChangeBits = 48;

    /// <summary>
    /// The hash table. Pinned, to keep it off the large object heap: the collector lets garbage there grow about as
    /// large as the live data, which would double the table's cost in memory.
    /// </summary>
    private readonly Slot[] _slots =
        GC.AllocateArray<Slot>(Math.Max(1, (slots + Ways - 1) / Ways) * Ways, pinned: true);

    private readonly SipHash _hash = new(RandomNumber(), RandomNumber());
    private int _victim;

    /// <summary>The table that this one has replaced, which still answers for the rows that have not changed.</summary>
    private volatile BallotFingerprints? _smaller;
    private int _setsUntilDrop;

    public int Slots => _slots.Length;

    /// <summary>The change number up to which the ballots of existing rows have been loaded into this table.</summary>
    public long LoadedUpTo { get; set; }

    /// <summary>
    /// Creates a larger table. Slots cannot be rehashed, so it keeps this one until it could have filled itself.
    /// Otherwise catch-up, which lags during an import, would read every recent row from the disk.
    /// </summary>
    public BallotFingerprints GrownTo(int larger)
    {
        _smaller = null;
        return new(larger) { _smaller = this, _setsUntilDrop = larger };
    }

    /// <summary>
    /// Records a row's ballot without having read the row, unless the key is already known or its bucket is full.
    /// </summary>
    public void Add(Key key, Ballot accepted, long epoch)
    {
        var bucket = BucketOf(key, out var tag);
        if (IndexOf(bucket, tag) >= 0 || IndexOf(bucket, 0) is not (>= 0 and var at)) return;
        bucket[at].Details = tag;
        Volatile.Write(ref bucket[at].Fingerprint, Hash(key, accepted, epoch));
    }

    /// <summary>Replaces the key's fingerprint with that of its new row, or removes it if there is no entry.</summary>
    /// <param name="row">Null: the key is absent.</param>
    public void Set(Key key, StoredRow? row)
    {
        _smaller?.Set(key, null);
        if (_smaller is not null && --_setsUntilDrop == 0) _smaller = null;
        var bucket = BucketOf(key, out var tag);
        // A key with the same tag is forgotten as well, which only costs it a read.
        var at = IndexOf(bucket, tag);
        if (row?.Register is not { Entry: { } entry } register)
        {
            // A leftover fingerprint would confirm an entry that this replica no longer has.
            if (at >= 0) bucket[at] = default;
            return;
        }
        if (at < 0) at = IndexOf(bucket, 0);
        if (at < 0) at = _victim++ & (Ways - 1);
        // Change number 0 forces a read before the next overwrite. Without it, an accept could miss a later promise
        // (R67), and LiveKeys would not see that a lock is released, since a placeholder row has no lock.
        var mayOverwriteUnread = register.IsOverwritable && entry.Lock is null;
        var change = mayOverwriteUnread && row.Change < 1L << ChangeBits ? row.Change : 0;
        bucket[at].Details = ((ulong)change << 16) | ((ulong)SizeClass(row.Bytes) << 8) | tag;
        Volatile.Write(ref bucket[at].Fingerprint, Hash(key, register.Accepted, entry.Epoch));
    }

    public bool Contains(Key key, Ballot accepted, long epoch) =>
        !Find(key, accepted, epoch).IsEmpty || _smaller?.Contains(key, accepted, epoch) is true;

    /// <summary>Creates a placeholder for a row, so that an accept can overwrite it without reading the disk.</summary>
    /// <returns>
    /// A row with the real change number and approximate size; null unless the real row is known to hold this ballot
    /// and epoch, and to be safe to overwrite unread.
    /// </returns>
    public StoredRow? StandIn(Key key, Ballot accepted, long epoch) =>
        Find(key, accepted, epoch) is [{ Change: > 0 } slot]
            ? new(key, Register.StandIn(accepted, epoch), slot.Change) { Bytes = SizeOf(slot.SizeClass) }
            : null;

    private static int IndexOf(ReadOnlySpan<Slot> bucket, byte tag)
    {
        for (var i = 0; i < bucket.Length; i++)
            if (bucket[i].Tag == tag)
                return i;
        return -1;
    }

    /// <summary>
    /// Packs a size into a byte, as a 5-bit exponent and a 3-bit fraction. Rounds down by at most an eighth.
    /// </summary>
    private static byte SizeClass(int bytes)
    {
        var shift = Math.Max(0, BitOperations.Log2((uint)bytes) - 3);
        return (byte)((shift << 3) | ((bytes >> shift) & 7));
    }

    private static int SizeOf(byte sizeClass) => (8 | (sizeClass & 7)) << (sizeClass >> 3);

    /// <summary>Finds the table entry whose fingerprint matches; returns an empty span if there is none.</summary>
    private ReadOnlySpan<Slot> Find(Key key, Ballot accepted, long epoch)
    {
        var bucket = BucketOf(key, out var tag);
        var at = IndexOf(bucket, tag);
        return at >= 0 && Volatile.Read(ref bucket[at].Fingerprint) == Hash(key, accepted, epoch)
            ? bucket.Slice(at, 1)
            : default;
    }

    /// <summary>The bucket to which a key hashes.</summary>
    /// <param name="tag">
    /// A hash byte of the key. A bucket holds each tag at most once, so keys with the same tag displace each other.
    /// Never 0, which marks an empty slot.
    /// </param>
    private Span<Slot> BucketOf(Key key, out byte tag)
    {
        var hash = (uint)key.GetHashCode();
        tag = Math.Max((byte)1, (byte)hash);
        return _slots.AsSpan((int)(((ulong)hash * (ulong)(_slots.Length / Ways)) >> 32) * Ways, Ways);
    }

    private ulong Hash(Key key, Ballot accepted, long epoch)
    {
        Span<byte> bytes = stackalloc byte[BallotBytes + Math.Min(Limits.KeyBytes, 3 * key.Text.Length)];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, accepted.Counter);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[8..], accepted.Boot);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[16..], accepted.Seq);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[24..], epoch);
        bytes[32] = accepted.Node.Number;
        var length = BallotBytes + Encoding.UTF8.GetBytes(key.Text, bytes[BallotBytes..]);
        return Math.Max(1, _hash.Of(bytes[..length])); // an empty slot has 0
    }

    private static ulong RandomNumber() =>
#pragma warning disable RS0030 // a secret seed of a hash in memory: no client may construct collisions
        BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong)));
#pragma warning restore RS0030

    private struct Slot
    {
        public ulong Fingerprint;
        public ulong Details;

        /// <summary>The row's change number; 0 if the row must be read before it is overwritten.</summary>
        public readonly long Change => (long)(Details >> 16);

        public readonly byte SizeClass => (byte)(Details >> 8);

        public readonly byte Tag => (byte)Details;
    }
}
