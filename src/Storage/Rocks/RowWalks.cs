using System.Text;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Storage;

/// <summary>Reads the rows of a <see cref="RocksStore"/> in the order of their keys or of their changes.</summary>
/// <param name="awaitPublished">Returns once the commit with this change number is visible to all readers.</param>
internal sealed class RowWalks(string folder, RocksDatabase database, DamageRecord damage, Action<long> awaitPublished)
{
    /// <summary>A scan of more rows is a part of a long pass, such as a count, and leaves the cache alone.</summary>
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
            database.Check(rows);
            return changes;
        }
        catch (StoreException e) when (e.IsDamage)
        {
            throw damage.Recorded(e);
        }
    }

    /// <summary>It stops at the limit: the next step could pass many erased rows.</summary>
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

    /// <param name="open">Returns null if there are no rows.</param>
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

    /// <summary>A record of an iterator, once peers can learn its change number (rule R39).</summary>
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
