using System.Text;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Storage;

/// <summary>Reads the rows of a <see cref="RocksStore"/> in the order of their keys or of their changes.</summary>
/// <param name="awaitPublished">Returns once the commit with this change number is visible to all readers.</param>
internal sealed class RowWalks(string folder, RocksDatabase database, DamageRecord damage, Action<long> awaitPublished)
{
    /// <summary>
    /// The most rows for which a scan fills the block cache. A larger scan is part of a long pass, such as a count.
    /// </summary>
    private const int CachedScan = 256;

    public List<ChangedKey> Changes(long since, int limit)
    {
        var changes = new List<ChangedKey>(Math.Min(limit, CachedScan));
        try
        {
            using var use = database.Use();
            using var rows = database.Changes.RowsOnce();
            for (rows.Seek(ChangeRow.Key(since + 1)); changes.Count < limit && rows.IsValid; rows.Next())
            {
                var changed = ChangeRow.Read(rows.Key, rows.Value, folder);
                awaitPublished(changed.Change);
                changes.Add(changed);
            }
            // An error also ends the iterator. Unchecked, it would look as if there were no more changes.
            database.Check(rows);
            return changes;
        }
        catch (StoreException e) when (e.IsDamage)
        {
            throw damage.Recorded(e);
        }
    }

    /// <summary>
    /// Reads up to a limit of rows. It does not advance past the last, as that could step through many deleted rows.
    /// </summary>
    public List<T> Scan<T>(KeySpan span, bool descending, int limit, bool withRecords, Func<RocksIterator, T> read)
    {
        var found = new List<T>();
        Walk(Open, descending, rows =>
        {
            found.Add(read(rows));
            return found.Count < limit;
        });
        return found;

        RocksIterator? Open() => span.IsEmpty || limit == 0 ? null
            : withRecords ? database.Registers.Rows(span, snapshot: 0)
            : database.Registers.Keys(span, isOnce: limit > CachedScan);
    }

    /// <summary>Passes each row of an iterator to a function, until that returns false.</summary>
    /// <param name="open">Opens the iterator; returns null if there are no rows.</param>
    public void Visit(Func<RocksIterator?> open, bool descending, Func<Key, Register, bool> next) => Walk(
        open, descending, rows => Published(rows.Value) is not { Register: { } row, Key: var key } || next(key, row));

    /// <inheritdoc cref="Visit" path="/param"/>
    public void VisitRecords(Func<RocksIterator?> open, Func<RecordView, bool> next) =>
        Walk(open, descending: false, rows =>
        {
            var record = new RecordView(rows.Value);
            awaitPublished(record.Change);
            return next(record);
        });

    /// <summary>
    /// Decodes a record, and waits until its commit is published. A peer must not see a row before it can learn the
    /// row's change number, by which it would later detect that this disk has lost it (rule R39).
    /// </summary>
    public StoredRow Published(ReadOnlySpan<byte> record)
    {
        var row = RecordCodec.Decode(record);
        awaitPublished(row.Change);
        return row;
    }

    public Key DecodeKey(ReadOnlySpan<byte> utf8) =>
        Key.TryCreateAny(Encoding.UTF8.GetString(utf8), out var key, out var error)
            ? key
            : throw StoreErrors.Damaged(folder, $"an invalid key: {error.Message()}");

    private void Walk(Func<RocksIterator?> open, bool descending, Func<RocksIterator, bool> next)
    {
        try
        {
            using var use = database.Use();
            using var rows = open();
            if (rows is null) return;
            for (rows.Begin(descending); rows.IsValid && next(rows);) rows.Step(descending);
            // An error also ends the iterator. Unchecked, it would make the remaining keys look absent.
            database.Check(rows);
        }
        catch (CodecException e)
        {
            throw damage.Recorded(StoreErrors.Damaged(folder, $"a record: {e.Message}", e));
        }
        catch (StoreException e) when (e.IsDamage)
        {
            throw damage.Recorded(e);
        }
    }
}
