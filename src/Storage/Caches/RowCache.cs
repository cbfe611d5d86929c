using System.Collections.Concurrent;
using System.Numerics;
using OrleansKv.Consensus;

namespace OrleansKv.Storage;

/// <summary>
/// A cache of rows of the database, including absent ones, with the policy 2Q (T. Johnson and D. Shasha, 1994). On its
/// first read, a row enters a small direct-mapped probation area, and its key is added to a ghost list. If it is read
/// again while on that list, it enters the main area, which is bounded in bytes and evicted by the clock algorithm. For
/// most rows the ballot remains known after eviction, as a fingerprint.
/// </summary>
/// <remarks>
/// Because of the probation area, a row that is read once becomes garbage while it is young. In a plain cache with
/// many keys such rows would live for seconds, and the garbage collector would copy them twice for nothing.
///
/// A stale row must never be installed: a reader reads a row from the database, a writer commits a newer one, and then
/// the reader installs the old one. So a reader installs a row under the lock and only if no commit has begun or ended
/// since before it read the row; commits begin and end under the same lock.
/// </remarks>
/// <param name="capacity">Bytes of rows in the main area.</param>
/// <param name="fingerprints">The most ballots to remember.</param>
internal sealed class RowCache(long capacity, int fingerprints)
{
    private const int MaxRowDivisor = 8; // no row takes more than this part of the capacity
    private const int ProbationShare = 4; // part of the capacity, in addition to it
    private const int ProbationRowBytes = 2048;

    /// <summary>
    /// The row limit of the probation area. It is small, because each garbage collection pauses to copy these rows.
    /// </summary>
    private const int MaxProbation = 1024;
    private const int SmallRow = 512;
    private const int MinBallots = 16 * 1024;
    private const int LoadedAtOnce = 2000;

    private readonly ConcurrentDictionary<Key, Cached> _rows = new();
    private readonly LinkedList<Cached> _clock = new();
    private readonly Cached?[] _probation =
        new Cached?[Places(Math.Min(capacity / ProbationShare / ProbationRowBytes, MaxProbation))];
    private readonly GhostKeys _ghosts = new((int)(capacity / SmallRow));
    private readonly Lock _lock = new();
    private volatile BallotFingerprints _ballots = new(Math.Min(fingerprints, MinBallots));

    /// <summary>
    /// Failed ballot lookups since the last <see cref="Fit"/>. Approximate, because threads update it without a lock.
    /// </summary>
    private long _misses;
    private long _bytes;

    /// <summary>
    /// The keys committed while <see cref="LoadBallots"/> reads a page, which is stale for them; null at other times.
    /// </summary>
    private HashSet<Key>? _replaced;

    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>
    /// Whether enough ballot lookups have failed to justify a larger table. Rows that are only copied from peers cause
    /// no lookups.
    /// </summary>
    public bool MissesBallots => _misses > MinBallots;

    /// <summary>
    /// Enlarges the table of ballots if the store has outgrown it. The new table takes memory only as it fills. The
    /// lock keeps this from overlapping the beginning or the end of a commit.
    /// </summary>
    public void Fit(long rows)
    {
        lock (_lock)
        {
            _misses = 0;
            if (_ballots.Slots < Math.Min(fingerprints, rows + (rows / 4)))
                _ballots = _ballots.GrownTo((int)Math.Min(fingerprints, 3 * rows));
        }
    }

    /// <summary>Loads the next page of ballots into the table, without reading records. Not reentrant.</summary>
    /// <param name="epoch">
    /// The current clear epoch. An entry of an older epoch is then labeled wrongly, which is harmless: readers ask only
    /// about ballots of the current one.
    /// </param>
    /// <param name="changes">See <see cref="IAcceptorStore.Changes"/>.</param>
    /// <returns>False if all ballots that fit were already loaded.</returns>
    public bool LoadBallots(long epoch, Func<long, int, IReadOnlyList<ChangedKey>> changes)
    {
        var table = _ballots;
        if (table.LoadedUpTo == long.MaxValue) return false;
        lock (_lock) _replaced = [];
        var page = changes(table.LoadedUpTo, LoadedAtOnce);
        // Skip keys that were committed since the read began: their old ballot would confirm a stale entry.
        foreach (var row in page)
            lock (_lock)
                if (!row.Accepted.IsNone && !_replaced.Contains(row.Key))
                    table.Add(row.Key, row.Accepted, ClearEpochs.Of(row.Key, epoch));
        lock (_lock) _replaced = null;
        table.LoadedUpTo = page.Count < LoadedAtOnce ? long.MaxValue : page[^1].Change;
        return true;
    }

    /// <summary>Looks a key up in the cache, without taking the lock.</summary>
    /// <param name="row">Null when the key is known to be absent.</param>
    /// <returns>False when nothing is known.</returns>
    public bool TryGet(Key key, out StoredRow? row)
    {
        row = null;
        if (!_rows.TryGetValue(key, out var cached))
        {
            cached = Volatile.Read(ref Probation(key));
            if (cached is null || cached.Key != key) return false;
        }
        if (!cached.IsReferenced) cached.IsReferenced = true; // write only when needed: the cache line is shared
        row = cached.Row;
        return true;
    }

    /// <returns>Whether the row is known to hold the entry accepted under this ballot and epoch.</returns>
    public bool Holds(Key key, Ballot accepted, long epoch)
    {
        if (_ballots.Contains(key, accepted, epoch)) return true;
        _misses++;
        return false;
    }

    /// <inheritdoc cref="BallotFingerprints.StandIn"/>
    public StoredRow? StandIn(Key key, Ballot accepted, long epoch)
    {
        lock (_lock) return _ballots.StandIn(key, accepted, epoch);
    }

    /// <summary>
    /// Runs the first or last step of a commit under the cache's lock, so that no reader adds a row meanwhile.
    /// </summary>
    public void Exclusively(Action act)
    {
        lock (_lock) act();
    }

    /// <summary>Adds a row that a reader found in the database.</summary>
    /// <param name="row">Null: the key is absent.</param>
    /// <param name="isCurrent">
    /// Whether no commit has begun or ended since before the row was read; called under the lock.
    /// </param>
    public void Install(Key key, StoredRow? row, Func<bool> isCurrent)
    {
        lock (_lock)
        {
            // A commit may have replaced the row since it was read. Caching the old one would make the acceptor forget
            // a promise or an accepted entry (R3, R4).
            if (!isCurrent()) return;
            _ballots.Set(key, row);
            if (_rows.ContainsKey(key)) return;
            var read = new Cached(key, row, RowSize.Of(key, row?.Register));

            // Creating a key reads its absent row more than once, which does not show that the key is in use.
            if (row is null) Volatile.Write(ref Probation(key), read);
            else Admit(read);
        }
    }

    /// <summary>Updates the cache with the row that the writer has committed for a key.</summary>
    /// <param name="admits">
    /// Whether to add the row if it is not cached yet. False for a new key, and for a copy from a peer.
    /// </param>
    public void Replace(Key key, StoredRow? row, bool admits = true)
    {
        var bytes = RowSize.Of(key, row?.Register);
        lock (_lock)
        {
            _ballots.Set(key, row);
            _replaced?.Add(key);
            ref var probation = ref Probation(key);
            var wasJustRead = probation?.Key == key;
            if (wasJustRead) Volatile.Write(ref probation, null);
            if (!_rows.TryGetValue(key, out var cached))
            {
                // A read and the write that follows it count as one use, so the row is not promoted.
                if (wasJustRead && bytes <= ProbationRowBytes) Volatile.Write(ref probation, new(key, row, bytes));
                else if (admits) Admit(new(key, row, bytes));
                return;
            }
            _bytes += bytes - cached.Bytes;
            cached.Row = row;
            cached.Bytes = bytes;
            cached.IsReferenced = true;
            if (bytes > capacity / MaxRowDivisor) Remove(cached);
            while (_bytes > capacity) Evict();
        }
    }

    /// <summary>
    /// Empties the cache after a <see cref="Sweep"/>. The ballot fingerprints can stay: those of the erased rows are of
    /// an older clear epoch.
    /// </summary>
    public void Clear()
    {
        lock (_lock)
        {
            _rows.Clear();
            _clock.Clear();
            Array.Clear(_probation);
            _bytes = 0;
        }
    }

    /// <summary>Rounds down to a power of two.</summary>
    private static int Places(long count) => 1 << Math.Min(30, BitOperations.Log2((ulong)Math.Max(1, count)));

    private ref Cached? Probation(Key key) => ref _probation[key.GetHashCode() & (_probation.Length - 1)];

    private void Admit(Cached read)
    {
        if (read.Bytes > capacity / MaxRowDivisor) return;
        if (!_ghosts.TryRemove(read.Key))
        {
            _ghosts.Add(read.Key);
            if (read.Bytes <= ProbationRowBytes) Volatile.Write(ref Probation(read.Key), read);
            return;
        }
        Keep(read);
    }

    private void Keep(Cached row)
    {
        while (_bytes + row.Bytes > capacity) Evict();
        _bytes += row.Bytes;
        row.Node = _clock.AddLast(row);
        _rows[row.Key] = row;
    }

    /// <summary>
    /// Evicts one row by the clock algorithm: rows that were read since they were last examined get a second chance.
    /// </summary>
    private void Evict()
    {
        while (_clock.First!.Value is { IsReferenced: true } referenced)
        {
            referenced.IsReferenced = false;
            _clock.RemoveFirst();
            _clock.AddLast(referenced.Node!);
        }
        Remove(_clock.First.Value);
    }

    private void Remove(Cached cached)
    {
        _rows.TryRemove(cached.Key, out _);
        _clock.Remove(cached.Node!);
        _bytes -= cached.Bytes;
    }

    private sealed class Cached(Key key, StoredRow? row, int bytes)
    {
        public volatile bool IsReferenced;
        public volatile StoredRow? Row = row;

        public Key Key { get; } = key;

        public int Bytes { get; set; } = bytes;

        public LinkedListNode<Cached>? Node { get; set; }
    }
}
