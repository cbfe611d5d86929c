using System.Buffers.Binary;
using System.Collections;
using System.Security.Cryptography;
using OrleansKv.Consensus;

namespace OrleansKv.Replication.Watching;

/// <summary>
/// Remembers which watches of a group have delivered a key's current value, so that they can skip renewals: puts of the
/// same value (rule R156). A key has one digest, and one bit (a seat) for each watch. Forgetting is always safe: it
/// costs one more event.
/// </summary>
/// <param name="allowsGaps">Whether to assume that revisions that were never examined had the same value.</param>
internal sealed class DeliveredValues(DeliveredValues.Budget budget, bool allowsGaps)
{
    /// <summary>
    /// The most keys tracked for one group of watches, so that a huge prefix leaves memory for the others.
    /// </summary>
    private const int MaxKeys = 65_536;

    /// <summary>
    /// A node's total memory for tracking delivered values. For keys that do not fit, even puts of an unchanged value
    /// are delivered.
    /// </summary>
    private const int MaxBytes = 64 * 1024 * 1024;

    /// <summary>The memory of a tracked key, not counting its strings and its bit for each watch.</summary>
    private const int BytesPerKey = 256;

    private readonly Lock _gate = new();
    private readonly Dictionary<Key, Holders> _keys = [];
    private readonly Stack<int> _freeSeats = new();
    private int _seats;

    /// <returns>The seat (bit index) of a new watch, which has delivered no value yet.</returns>
    public int Join()
    {
        lock (_gate) return _freeSeats.TryPop(out var seat) ? seat : _seats++;
    }

    public void Leave(int seat)
    {
        Forget(seat);
        lock (_gate) _freeSeats.Push(seat);
    }

    /// <summary>Notes that the client of a watch no longer holds any value.</summary>
    public void Forget(int seat)
    {
        lock (_gate)
            foreach (var (key, holders) in _keys)
            {
                if (!holders.Has(seat)) continue;
                holders.Seats[seat] = false;
                if (--holders.Count == 0) Drop(key);
            }
    }

    /// <summary>Finds the watches that must deliver a chosen put, because its value may be new to them.</summary>
    /// <returns>A bit for each watch, which is set if the watch must deliver the put; null if none must.</returns>
    public BitArray? Screen(Key key, ScreenedPut put)
    {
        lock (_gate)
        {
            if (Examine(key, put.Value, put.Revision) is not { } holders) return new BitArray(_seats, true);
            if (holders.Count == _seats - _freeSeats.Count) return null;
            return new BitArray(holders.Seats) { Length = _seats }.Not();
        }
    }

    /// <summary>Notes a chosen entry that a watch is about to deliver.</summary>
    /// <returns>False if the entry is a renewal: the watch holds its value already.</returns>
    public bool TryAdd(int seat, Key key, Entry entry)
    {
        var print = PrintOf(key, entry);
        lock (_gate)
        {
            var holders = Examine(key, print, entry.Revision);
            if (holders is null)
            {
                // Watches that hold the previous value must get the next put, even if it restores that value.
                Drop(key);
                if (print is not { } value || _keys.Count >= MaxKeys) return true;
                _keys[key] = holders = new(value) { FirstRevision = entry.Revision, Revision = entry.Revision };
            }
            if (holders.Has(seat)) return false;
            Seat(seat, key, holders);
            return true;
        }
    }

    /// <summary>Hashes a revision once for all watches, and outside the lock: a value may have 1 MiB.</summary>
    private ValuePrint? PrintOf(Key key, Entry entry)
    {
        lock (_gate)
            if (_keys.TryGetValue(key, out var known) && known.IsOf(entry))
                return known.Value;
        return ValuePrint.Of(entry);
    }

    /// <summary>
    /// Finds the watches that have already delivered this revision's value, and records that the revision has it.
    /// </summary>
    /// <returns>The watches for which the revision is a renewal; null if there are none.</returns>
    private Holders? Examine(Key key, ValuePrint? value, long revision)
    {
        if (HoldersOf(key, value) is not { } holders) return null;
        // A revision in a gap may have had another value, which a client that gets no values may have read itself.
        var leavesGap = revision < holders.FirstRevision || revision > holders.Revision + 1;
        if (leavesGap && !allowsGaps) return null;
        holders.Revision = Math.Max(holders.Revision, revision);
        return holders;
    }

    private Holders? HoldersOf(Key key, ValuePrint? value) =>
        _keys.TryGetValue(key, out var holders) && holders.Value == value ? holders : null;

    private void Seat(int seat, Key key, Holders holders)
    {
        holders.Seats.Length = _seats;
        holders.Seats[seat] = true;
        holders.Count++;
        var bytes = BytesPerKey + (sizeof(char) * (key.Text.Length + holders.Value.ContentType.Length)) + (_seats / 8);
        var used = budget.Add(bytes - holders.Bytes);
        holders.Bytes = bytes;
        if (used > MaxBytes * MemoryLimit.Share) Drop(key);
    }

    private void Drop(Key key)
    {
        if (_keys.Remove(key, out var holders)) budget.Add(-holders.Bytes);
    }

    /// <summary>Counts the memory that all watches of a node use to track delivered values.</summary>
    internal sealed class Budget
    {
        private long _bytes;

        /// <returns>The new total.</returns>
        public long Add(long bytes) => Interlocked.Add(ref _bytes, bytes);
    }

    /// <summary>The watches whose last event for a key delivered the given value.</summary>
    private sealed class Holders(ValuePrint value)
    {
        public ValuePrint Value => value;

        public BitArray Seats { get; } = new(0);

        public int Count { get; set; }

        /// <summary>The revision at which this value was first seen.</summary>
        public long FirstRevision { get; init; }

        /// <summary>The highest revision that was seen to have this value.</summary>
        public long Revision { get; set; }

        public int Bytes { get; set; }

        public bool Has(int seat) => seat < Seats.Length && Seats[seat];

        public bool IsOf(Entry entry) => !entry.IsTombstone && entry.Revision == Revision && entry.Epoch == value.Epoch;
    }
}

/// <summary>
/// The revision and value digest of a chosen put, which the feed has read to decide which watches to wake.
/// </summary>
/// <param name="Value">Null for an audience that skips all puts, and so compares no values.</param>
internal readonly record struct ScreenedPut(long Revision, ValuePrint? Value);

/// <summary>Identifies a value without keeping its bytes.</summary>
/// <param name="Epoch">The clear epoch: a value that is written again after a clear is no renewal.</param>
/// <param name="Digest">The SHA-256 of the bytes.</param>
internal readonly record struct ValuePrint(long Epoch, string ContentType, (UInt128 Low, UInt128 High) Digest)
{
    /// <returns>Null if there is no value.</returns>
    public static ValuePrint? Of(Entry? entry)
    {
        if (entry is not { IsTombstone: false, Value: { } value }) return null;
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(value.Bytes.Span, hash);
        var low = BinaryPrimitives.ReadUInt128LittleEndian(hash);
        var high = BinaryPrimitives.ReadUInt128LittleEndian(hash[(hash.Length / 2)..]);
        return new(entry.Epoch, value.ContentType, (low, high));
    }
}
