using System.Runtime.InteropServices;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;

namespace OrleansKv.Storage;

/// <summary>
/// What is known of all rows without reading them: how many keys have a value, which ones may have none, and the
/// highest ballot and revision. After a start without a <see cref="KeySummary"/> the rows are read once, in the order
/// of their changes, and every commit corrects the result.
/// </summary>
/// <param name="isComplete">The store is new: there is nothing to count.</param>
internal sealed class LiveKeys(bool isComplete)
{
    private const int Page = 500;

    private readonly Lock _lock = new();

    /// <summary>
    /// A counting filter of the rows without a value: 4 MiB, of which only pages that were used take memory. With a
    /// million tombstones it is wrong about a fifth of the other keys, which are then read.
    /// </summary>
    private readonly byte[] _valueless = new byte[1 << 22];

    /// <summary>The change numbers of rows that were replaced while a page is read.</summary>
    private readonly HashSet<long> _replaced = [];

    /// <summary>The rows that were added while a page is read.</summary>
    private readonly List<StoredRow> _added = [];
    private PreparedCommit? _writing;
    private bool _isReading;
    private long _epoch;
    private long _count;
    private long _ofApplications;

    /// <summary>Rows that have a value of an older clear epoch.</summary>
    private long _cleared;
    private long _erasures;
    private Floor _highest;
    private Floor _highestOfAll;
    private long _highestRevision;

    /// <summary>The rows up to this change number are counted. MaxValue: all are, and new ones are added.</summary>
    private long _counted = isComplete ? long.MaxValue : 0;

    /// <summary>Without system keys. Null: not all rows have been counted yet.</summary>
    public long? Count
    {
        get
        {
            lock (_lock) return IsComplete ? _count : null;
        }
    }

    /// <inheritdoc cref="IAcceptorStore.ApplicationKeys"/>
    public long? OfApplications
    {
        get
        {
            lock (_lock) return IsComplete ? _ofApplications : null;
        }
    }

    /// <inheritdoc cref="IAcceptorStore.Highest"/>
    public Floor? Highest
    {
        get
        {
            lock (_lock) return IsComplete ? _highest : null;
        }
    }

    /// <inheritdoc cref="IAcceptorStore.HighestOfAll"/>
    public Floor? HighestOfAll
    {
        get
        {
            lock (_lock) return IsComplete ? _highestOfAll : null;
        }
    }

    /// <summary>Of all rows that were counted, and the floors of all commits since the start. It never falls.</summary>
    public long? HighestRevision
    {
        get
        {
            lock (_lock) return IsComplete ? _highestRevision : null;
        }
    }

    public long Erasures => Volatile.Read(ref _erasures);

    /// <summary>Whether <see cref="IsKnownToHaveValue"/> can be true for any key.</summary>
    public bool KnowsValues
    {
        get
        {
            lock (_lock) return IsComplete && _cleared == 0;
        }
    }

    private bool IsComplete => _counted == long.MaxValue;

    /// <summary>What <see cref="TryWrite"/> has written.</summary>
    public static LiveKeys Read(ref ByteReader from)
    {
        var keys = new LiveKeys(isComplete: true);
        (keys._epoch, keys._highestRevision) = (from.Number(), from.Number());
        (keys._count, keys._ofApplications, keys._cleared) = (from.Number(), from.Number(), from.Number());
        keys._highest = new(EntryCodec.ReadBallot(ref from), from.Number());
        keys._highestOfAll = new(EntryCodec.ReadBallot(ref from), from.Number());
        for (var slot = 0L; from.Remaining > 0; slot++)
        {
            if ((ulong)(slot += from.Number()) >= (ulong)keys._valueless.Length)
                throw new CodecException("A slot is beyond the filter.");
            keys._valueless[slot] = from.Byte();
        }
        return keys;
    }

    /// <returns>False if not all rows have been counted, or a commit is being written.</returns>
    public bool TryWrite(ByteWriter to)
    {
        lock (_lock)
        {
            if (!IsComplete || _writing is not null) return false;
            foreach (var number in (long[])[_epoch, _highestRevision, _count, _ofApplications, _cleared])
                to.Number(number);
            foreach (var floor in (Floor[])[_highest, _highestOfAll])
            {
                EntryCodec.Write(to, floor.Ballot);
                to.Number(floor.Revision);
            }
            for (var rest = _valueless.AsSpan(); rest.IndexOfAnyExcept((byte)0) is >= 0 and var gap;)
            {
                to.Number(gap);
                to.Byte(rest[gap]);
                rest = rest[(gap + 1)..];
            }
            return true;
        }
    }

    /// <summary>Counts a row that is loaded into a new store.</summary>
    public void AddLoaded(StoredRow row)
    {
        lock (_lock)
        {
            SetEpoch(ReplicaState.Initial.Epoch);
            Tally(row, +1);
        }
    }

    /// <summary>For a key that had a row after so many erasures. False: it has no value, or it may not.</summary>
    public bool IsKnownToHaveValue(Key key, long erasures)
    {
        lock (_lock) return IsComplete && erasures == _erasures && _cleared == 0 && Slot(key) == 0;
    }

    /// <summary>Called before the commit is written.</summary>
    public void Begin(PreparedCommit commit)
    {
        lock (_lock) _writing = commit;
    }

    /// <summary>Called after the commit was written, and before it is published.</summary>
    public void Add(PreparedCommit commit)
    {
        lock (_lock)
        {
            _writing = null;
            SetEpoch(commit.State.State.Epoch);
            _highestRevision = Math.Max(_highestRevision, commit.State.State.Floor.Revision);
            if (commit.Survivors is not null || commit.After.Any(row => row.Register is null)) _erasures++;
            if (commit.Survivors is { } survivors)
            {
                Array.Clear(_valueless);
                (_count, _ofApplications, _cleared) = (0, 0, 0);
                foreach (var row in survivors) Tally(row, +1);
            }
            foreach (var row in commit.After)
            {
                if (commit.Before[row.Key] is { } old) Remove(old);
                if (IsComplete) Tally(row, +1);
                else if (_isReading) _added.Add(row);
            }
        }
    }

    /// <summary>Counts a page of rows. One call at a time.</summary>
    /// <returns>False if all rows have been counted.</returns>
    public bool CountPage(RocksStore store)
    {
        lock (_lock)
        {
            if (IsComplete) return false;
            SetEpoch(store.State.Epoch);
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

    private void Remove(StoredRow old)
    {
        if (old.Change <= _counted) Tally(old, -1);
        else if (_isReading) _replaced.Add(old.Change);
    }

    private void Tally(StoredRow stored, int sign)
    {
        if (stored is not { Key: var key, Register: { } row }) return;
        _highestOfAll = _highestOfAll.Including(row);
        if (!key.IsSystem) _highest = _highest.Including(row);
        if (key.IsBackedUp()) _highestRevision = Math.Max(_highestRevision, row.Entry?.HighestRevision ?? 0);
        if (row.Entry is not { IsTombstone: false, Lock: null })
        {
            ref var slot = ref Slot(key);
            if (slot < byte.MaxValue) slot = (byte)(slot + sign); // one that has overflowed stays set
        }
        if (row.Entry is not { IsTombstone: false } entry) return;
        if (entry.Epoch != ClearEpochs.Of(key, _epoch)) _cleared += sign;
        else if (!key.IsSystem) _count += sign;
        else if (key.IsOfApplication) _ofApplications += sign;
    }

    /// <summary>After a clear none of the rows before it has a value.</summary>
    private void SetEpoch(long epoch)
    {
        if (epoch > _epoch) (_epoch, _cleared, _count) = (epoch, _cleared + _count, 0);
    }

    /// <summary>The same in every process.</summary>
    private ref byte Slot(Key key) =>
        ref _valueless[Crc32C.Of(MemoryMarshal.AsBytes(key.Text.AsSpan())) & (_valueless.Length - 1)];
}
