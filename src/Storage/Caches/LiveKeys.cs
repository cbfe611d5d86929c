using System.Runtime.InteropServices;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Storage;

/// <summary>
/// In-memory statistics of all rows: how many keys have a value, which ones may have none, and the highest ballot and
/// revision. Every commit updates them. After a start without a <see cref="KeySummary"/>, they are rebuilt by reading
/// all rows once, in the order of their changes.
/// </summary>
/// <param name="isComplete">False if the existing rows still have to be counted.</param>
internal sealed class LiveKeys(bool isComplete)
{
    private const int Page = 500;

    /// <summary>
    /// The number of erased rows that may remain in the Bloom filter before it is rebuilt. This many cause a needless
    /// read for 3% of the keys.
    /// </summary>
    internal const int MaxStale = 1 << 17;

    private readonly Lock _lock = new();

    /// <summary>
    /// A counting Bloom filter, with one hash, of the rows that are locked or have no value. Only the touched pages of
    /// its 4 MiB take memory. With a million tombstones, a fifth of the other keys are false positives, and are read.
    /// </summary>
    private readonly byte[] _valueless = new byte[1 << 22];

    /// <summary>
    /// The change numbers of the rows that commits replace while <see cref="CountPage"/> reads a page.
    /// </summary>
    private readonly HashSet<long> _replaced = [];

    /// <summary>The rows that commits add while <see cref="CountPage"/> reads a page.</summary>
    private readonly List<StoredRow> _added = [];
    private PreparedCommit? _writing;
    private bool _isReading;
    private KeyTotals _totals;
    private long _erasures;

    /// <summary>The sum of all counters in the Bloom filter of valueless rows.</summary>
    private long _filtered;

    /// <summary>
    /// The change number up to which rows have been counted. MaxValue once all are, after which each commit adds its
    /// own rows.
    /// </summary>
    private long _counted = isComplete ? long.MaxValue : 0;

    /// <summary>The key counts and the highest ballot and revision; null until all rows have been counted.</summary>
    public KeyTotals? Totals
    {
        get
        {
            lock (_lock) return IsComplete ? _totals : null;
        }
    }

    public long Erasures => Volatile.Read(ref _erasures);

    /// <summary>Whether <see cref="IsKnownToHaveValue"/> can be true for any key.</summary>
    public bool KnowsValues
    {
        get
        {
            lock (_lock) return IsComplete && _totals.Cleared == 0;
        }
    }

    private bool IsComplete => _counted == long.MaxValue;

    /// <summary>Decodes the totals and the filter that <see cref="TryWrite"/> has encoded.</summary>
    public static LiveKeys Read(ref ByteReader from)
    {
        var keys = new LiveKeys(isComplete: true) { _totals = KeyTotals.Read(ref from) };
        for (var slot = 0L; from.Remaining > 0; slot++)
        {
            if ((ulong)(slot += from.Number()) >= (ulong)keys._valueless.Length)
                throw new CodecException("A slot is beyond the filter.");
            keys._valueless[slot] = from.Byte();
            keys._filtered += keys._valueless[slot];
        }
        return keys;
    }

    /// <summary>Encodes the key totals and the Bloom filter of valueless rows, for the summary file.</summary>
    /// <returns>False if not all rows have been counted.</returns>
    public bool TryWrite(ByteWriter to)
    {
        lock (_lock)
        {
            if (!IsComplete) return false;
            _totals.Write(to);
            for (var rest = _valueless.AsSpan(); rest.IndexOfAnyExcept((byte)0) is >= 0 and var gap;)
            {
                to.Number(gap);
                to.Byte(rest[gap]);
                rest = rest[(gap + 1)..];
            }
            return true;
        }
    }

    /// <summary>
    /// Estimates the number of rows without a value; null until all rows have been counted. Takes the lower of two
    /// overestimates: the Bloom filter's count, which includes rows left over from crashes, and the rows missing from
    /// the key counts, which include the store's own keys.
    /// </summary>
    /// <param name="rows">The number of all rows.</param>
    public long? Valueless(long rows)
    {
        lock (_lock)
        {
            if (!IsComplete) return null;
            return Math.Max(0, Math.Min(_filtered, rows - _totals.Count - _totals.OfApplications - _totals.Cleared));
        }
    }

    /// <summary>Whether crashes have left so many erased rows in the filter that it should be rebuilt.</summary>
    /// <param name="rows">The number of all rows.</param>
    public bool IsStale(long rows)
    {
        lock (_lock) return _filtered - Valueless(rows) > MaxStale;
    }

    /// <summary>Counts a row that is loaded into a new store.</summary>
    public void AddLoaded(StoredRow row)
    {
        lock (_lock)
        {
            _totals.Advance(ReplicaState.Initial);
            Tally(row, +1);
        }
    }

    /// <summary>
    /// Whether a key that a scan has found is known to have an unlocked value; false if unsure. The caller passes
    /// <see cref="Erasures"/> from before the scan, because a row that was erased since has left the filter.
    /// </summary>
    public bool IsKnownToHaveValue(Key key, long erasures)
    {
        lock (_lock)
        {
            // Rows that are not counted yet, were just erased, or hold a cleared value are missing from the filter, and
            // would pass for live values.
            var isFilterConclusive = IsComplete && erasures == _erasures && _totals.Cleared == 0;
            return isFilterConclusive && Slot(key) == 0;
        }
    }

    /// <summary>
    /// Updates statistics that were loaded from the summary file with the commits since it was saved. The rows that
    /// were replaced meanwhile stay in the Bloom filter, which only costs their keys a read.
    /// </summary>
    /// <param name="since">All rows that were stored since.</param>
    public void CatchUp(KeyTotals totals, IEnumerable<StoredRow> since)
    {
        _totals = totals;
        foreach (var row in since) Filter(row, +1);
    }

    /// <summary>Registers a commit that is about to be written, so that a concurrent count allows for it.</summary>
    /// <returns>The totals after it; null if not all rows have been counted.</returns>
    public KeyTotals? Begin(PreparedCommit commit)
    {
        lock (_lock)
        {
            _writing = commit;
            return IsComplete ? _totals.After(commit) : null;
        }
    }

    /// <summary>Applies a commit to the statistics, after it is written and before readers can see it.</summary>
    public void Add(PreparedCommit commit)
    {
        lock (_lock)
        {
            _writing = null;
            // An erased row leaves the filter, so a scan that has already found its key would take it for a live value.
            // The counter tells such scans to read their rows instead.
            if (commit.Survivors is not null || commit.After.Exists(row => row.Register is null)) _erasures++;
            if (IsComplete) AddToAll(commit);
            else AddWhileCounting(commit);
        }
    }

    /// <summary>Counts a page of rows. One call at a time.</summary>
    /// <returns>False if all rows have been counted.</returns>
    public bool CountPage(IAcceptorStore store)
    {
        lock (_lock)
        {
            if (IsComplete) return false;
            _totals.Advance(store.State);
            _isReading = true;
        }
        var page = store.Changes(_counted, Page);
        var rows = page.Select(changed => new StoredRow(changed.Key, store.Read(changed.Key), changed.Change)).ToList();
        lock (_lock)
        {
            if (page.Count < Page) rows.AddRange(_added); // some may have come after the page was read
            // A commit that is being written may have removed rows from the page, and is about to subtract them.
            var end = page.Count < Page ? long.MaxValue : page[^1].Change;
            var leaving = _writing?.Before.Values.OfType<StoredRow>() ?? [];
            rows.AddRange(leaving.Where(row => row.Change > _counted && row.Change <= end));
            foreach (var row in rows.DistinctBy(row => row.Change).Where(row => !_replaced.Contains(row.Change)))
                Tally(row, +1);
            _counted = end;
            _isReading = false;
            _replaced.Clear();
            _added.Clear();
            return !IsComplete;
        }
    }

    private void AddToAll(PreparedCommit commit)
    {
        _totals = commit.State.Totals ?? _totals.After(commit);
        if (commit.Survivors is { } survivors)
        {
            Array.Clear(_valueless);
            _filtered = 0;
            foreach (var row in survivors) Filter(row, +1);
        }
        foreach (var row in commit.Before.Values) Filter(row, -1);
        foreach (var row in commit.After) Filter(row, +1);
    }

    /// <summary>
    /// Applies a commit while the rows are still being counted. It cannot be a bulk erase (<see cref="Sweep"/>), which
    /// needs complete totals.
    /// </summary>
    private void AddWhileCounting(PreparedCommit commit)
    {
        _totals.Advance(commit.State.State);
        foreach (var old in commit.Before.Values.OfType<StoredRow>())
            if (old.Change <= _counted) Tally(old, -1);
            else if (_isReading) _replaced.Add(old.Change);
        if (_isReading) _added.AddRange(commit.After);
    }

    private void Tally(StoredRow row, int sign)
    {
        _totals.Add(row, sign);
        Filter(row, sign);
    }

    private void Filter(StoredRow? row, int sign)
    {
        if (row?.Register is null or { Entry: { IsTombstone: false, Lock: null } }) return;
        ref var slot = ref Slot(row.Key);
        if (slot == byte.MaxValue) return; // a counter that has overflowed stays set
        slot = (byte)(slot + sign);
        _filtered += sign;
    }

    /// <summary>The counter that a key hashes to, which is the same in every process.</summary>
    private ref byte Slot(Key key) =>
        ref _valueless[Crc32C.Of(MemoryMarshal.AsBytes(key.Text.AsSpan())) & (_valueless.Length - 1)];
}
