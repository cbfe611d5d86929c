using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;

namespace OrleansKv.Storage;

/// <summary>
/// A summary of a key's row on disk, with its ballot and a hash of its entry, by which replicas are compared. The
/// default means no row, or a row with only a promise.
/// </summary>
/// <param name="Change">The change number under which this replica stored it.</param>
/// <param name="Epoch">The clear epoch of the entry.</param>
/// <param name="HasValue">False for a tombstone.</param>
/// <param name="Hash">The hash of the whole entry: value, revision, expiry and operation ids.</param>
/// <param name="Bytes">The number of bytes read. Not sent between nodes, so it is 0 in a peer's answer.</param>
internal readonly record struct StoredCopy(
    long Change, long Epoch, Ballot Accepted, bool HasValue, ulong Hash, long Bytes = 0)
{
    /// <summary>Whether both replicas hold the same value under the same ballot, or both hold none.</summary>
    public bool IsSameAs(StoredCopy other) => HasValue
        ? other.HasValue && Accepted == other.Accepted && Hash == other.Hash
        : !other.HasValue;
}

/// <summary>One hash of all values in a range of keys.</summary>
/// <param name="End">The last key that it covers; null: everything up to the end of the range.</param>
/// <param name="Keys">The number of keys with a value.</param>
/// <param name="Bytes">The approximate number of bytes read.</param>
internal readonly record struct RangeDigest(string? End, int Keys, ulong Hash, long Bytes);

/// <summary>
/// Hashes the rows of a range in key order, one at a time. It stops at a limit, so that a peer's request stays cheap.
/// The limits are doubled if the request names the end of the range.
/// </summary>
internal sealed class RangeHasher(long epoch, bool hasEnd)
{
    internal const int MaxKeys = 500;

    /// <summary>
    /// The row limit of one digest, including tombstones. It is generous, as replicas erase those at different times.
    /// </summary>
    private const int MaxRows = 8 * MaxKeys;
    private const int MaxBytes = 512 * 1024;
    private const int MinRowBytes = 64;

    // A fixed hash key is enough, because the compared rows were written by this program.
    private static readonly SipHash Hash = new(0x1716151413121110, 0x1f1e1d1c1b1a1918);

    private readonly ByteWriter _bytes = new(1024);
    private readonly int _reach = hasEnd ? 2 : 1;
    private string? _last;
    private ulong _hash;
    private int _keys;
    private int _rows;
    private long _read;

    public bool IsFull =>
        _keys >= _reach * MaxKeys || _rows >= _reach * MaxRows || _read >= _reach * (long)MaxBytes;

    /// <param name="more">Whether the range has more rows.</param>
    public RangeDigest Result(bool more) => new(more ? _last : null, _keys, _hash, _read);

    public void Add(Key key, Register? register)
    {
        _last = key.Text;
        _rows++;
        _read += MinRowBytes;
        // Replicas erase tombstones and cleared rows at different times. Hashing those would make intact replicas
        // differ (R53).
        if (register?.Entry is not { IsTombstone: false } entry || entry.Epoch != ClearEpochs.Visible(key, epoch))
            return;
        _keys++;
        _bytes.Clear();
        _bytes.UInt64(_hash);
        EntryCodec.Write(_bytes, key);
        EntryCodec.Write(_bytes, register.Accepted);
        EntryCodec.Write(_bytes, entry);
        _hash = Hash.Of(_bytes.Written);
        _read += _bytes.Length;
    }

    public static StoredCopy CopyOf(StoredRow? row)
    {
        if (row?.Register is not { Entry: { } entry } register) return default;
        var bytes = new ByteWriter(1024);
        EntryCodec.Write(bytes, entry);
        var hash = Hash.Of(bytes.Written);
        return new(row.Change, entry.Epoch, register.Accepted, !entry.IsTombstone, hash, bytes.Length);
    }
}
