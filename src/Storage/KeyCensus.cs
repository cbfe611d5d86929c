using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;

namespace OrleansKv.Storage;

/// <summary>
/// Counts and hash sums over all rows of a replica, by which replicas are compared without reading the rows (rule
/// R129). All but <see cref="Heads"/> cover only ordinary keys with an entry in the current clear epoch.
/// </summary>
/// <remarks>
/// A Merkle tree would also find differences under load, but every commit would write several of its nodes.
/// </remarks>
/// <param name="Values">The number of keys that have a value.</param>
/// <param name="Locks">The number of locked keys, which must be read to tell if they have a value (rule R98).</param>
/// <param name="Keys">The sum of the keys' hashes. A tombstone's hash includes its ballot.</param>
/// <param name="Heads">The sum of the hashes of the key, ballot and clear epoch of every entry.</param>
internal readonly record struct KeyCensus(long Values, long Locks, UInt128 Keys, UInt128 Heads)
{
    private static readonly SipHash High = new(0, 1), Low = new(0, 2);

    [ThreadStatic]
    private static ByteWriter? _bytes;

    /// <summary>
    /// One ordinary key's contribution to <see cref="Values"/>, <see cref="Locks"/> and <see cref="Keys"/>.
    /// </summary>
    /// <param name="entry">Null: a tombstone without a lock.</param>
    public static KeyCensus Of(Key key, Ballot accepted, Entry? entry) => entry is { IsTombstone: false }
        ? new(1, LocksOf(entry), HashOf(key, Ballot.None, 0), 0)
        : new(0, LocksOf(entry), HashOf(key, accepted, 0), 0);

    /// <summary>One row's contribution to <see cref="Heads"/>; 0 if the row has accepted nothing.</summary>
    /// <param name="epoch">The clear epoch of the row's entry.</param>
    public static UInt128 HashOfHead(Key key, Ballot accepted, long epoch) =>
        accepted.IsNone ? UInt128.Zero : HashOf(key, accepted, epoch);

    /// <summary>Computes the counts and hash sums by reading all rows, a page at a time.</summary>
    /// <returns>Null if <paramref name="mustStop"/> ended the scan.</returns>
    public static KeyCensus? Of(IRows rows, Func<bool>? mustStop = null)
    {
        var sums = default(KeyCensus);
        var rest = KeySpan.All;
        var epoch = rows.State.Epoch;
        for (var left = 0; left == 0;)
        {
            if (mustStop?.Invoke() is true) return null;
            left = Limits.PageKeys;
            rows.Visit(rest, descending: false, (key, row) =>
            {
                sums = sums.After(key, null, row, epoch);
                if (--left == 0) rest = KeySpan.AllAfter(key.Text);
                return left > 0;
            });
        }
        return sums;
    }

    /// <summary>
    /// Decodes stored counts and hash sums. The counts may be negative if summing began on a store that already had
    /// rows.
    /// </summary>
    public static KeyCensus Read(ref ByteReader from) => new(
        (long)from.UInt64(), (long)from.UInt64(), new(from.UInt64(), from.UInt64()), new(from.UInt64(), from.UInt64()));

    public void Write(ByteWriter to)
    {
        ReadOnlySpan<ulong> parts =
            [(ulong)Values, (ulong)Locks, (ulong)(Keys >> 64), (ulong)Keys, (ulong)(Heads >> 64), (ulong)Heads];
        foreach (var part in parts) to.UInt64(part);
    }

    public static KeyCensus operator +(KeyCensus a, KeyCensus b) =>
        new(a.Values + b.Values, a.Locks + b.Locks, a.Keys + b.Keys, a.Heads + b.Heads);

    public static KeyCensus operator -(KeyCensus a, KeyCensus b) =>
        new(a.Values - b.Values, a.Locks - b.Locks, a.Keys - b.Keys, a.Heads - b.Heads);

    /// <summary>Returns the counts and hash sums after one key's row is replaced.</summary>
    internal KeyCensus After(Key key, Register? before, Register? after, long epoch)
    {
        var sums = this with { Heads = Heads - HeadOf(key, before) + HeadOf(key, after) };
        var old = Counted(before);
        var next = Counted(after);
        if (old is { IsTombstone: false } && next is { IsTombstone: false })
            return sums with { Locks = Locks - LocksOf(old) + LocksOf(next) };
        if (old is not null) sums -= Of(key, before!.Accepted, old);
        return next is null ? sums : sums + Of(key, after!.Accepted, next);

        Entry? Counted(Register? row) => !key.IsSystem && row?.Entry?.Epoch == epoch ? row.Entry : null;
    }

    private static int LocksOf(Entry? entry) => entry?.Lock is null ? 0 : 1;

    private static UInt128 HeadOf(Key key, Register? row) =>
        row?.Entry is { } entry ? HashOf(key, row.Accepted, entry.Epoch) : 0;

    private static UInt128 HashOf(Key key, Ballot accepted, long epoch)
    {
        var bytes = _bytes ??= new();
        bytes.Clear();
        EntryCodec.Write(bytes, key);
        EntryCodec.Write(bytes, accepted);
        bytes.Number(epoch);
        return new(High.Of(bytes.Written), Low.Of(bytes.Written));
    }
}
