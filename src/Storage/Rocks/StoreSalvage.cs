using System.Text;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Slots;

namespace OrleansKv.Storage;

/// <summary>
/// Reads the store of a stopped node for a recovery, without changing its folder. Damaged records are skipped and
/// counted.
/// </summary>
internal sealed class StoreSalvage : IDisposable
{
    /// <summary>An exclusive upper bound on change numbers.</summary>
    private const long ChangeEnd = 1L << 56;

    private const int NamedKeys = 20;

    private readonly string _folder;
    private readonly StoreFolder? _lock;
    private readonly RocksDatabase _database;
    private readonly LoggedRows _logged;
    private readonly StoredMeta? _meta;
    private readonly List<string> _unreadable = [];
    private long _rows;
    private long _failed;

    private StoreSalvage(string folder, StoreFolder? held)
    {
        _folder = folder;
        _lock = held;
        if (TryOpen(out _meta, out var loss) is var (whole, logged))
        {
            _database = whole;
            _logged = logged;
            return;
        }
        Loss = loss;
        _database = Open(StoreOptions.Default with { IsSalvage = true });
        _logged = new(_database, withRegisters: true);
        _meta = ReadWhatIsLeft() ?? _meta;
    }

    /// <summary>The identity and cluster configuration of the store; null if they cannot be read.</summary>
    public StorePeek? Found => _meta is null ? null : new(_meta.Identity, _meta.State.Configuration);

    /// <summary>
    /// A message for the operator about data that the store is known to have lost; null if no loss is known.
    /// </summary>
    public string? Loss { get; }

    /// <summary>The number of registers, including deleted keys; 0 when it cannot be read.</summary>
    public long Count => _meta?.State.Count ?? 0;

    /// <summary>The highest revision that was read so far, also of deleted and cleared keys.</summary>
    public long HighestRevision { get; private set; }

    /// <summary>
    /// The number of keys locked by transactions, of which this replica may hold only some of the writes.
    /// </summary>
    public long Locks { get; private set; }

    /// <summary>
    /// The number of registers that could not be read. After all entries were read, it includes missing ones.
    /// </summary>
    public long Unreadable => _failed;

    /// <summary>The names of the first unreadable keys, as far as they are known.</summary>
    public IReadOnlyList<string> UnreadableKeys => _unreadable;

    /// <exception cref="StoreException">A process uses the folder, or it has no store that can be read.</exception>
    public static StoreSalvage Open(string folder)
    {
        RocksNative.Load();
        folder = Path.GetFullPath(folder);
        if (!Directory.Exists(StoreFolder.DatabaseIn(folder)))
            throw StoreErrors.NoStore(folder, LegacyStore.IsPresent(folder));
        var held = StoreFolder.LockForReading(folder);
        try
        {
            return new(folder, held);
        }
        catch
        {
            held?.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Reads this replica's values and histories of the current clear epoch, in key order. Includes application keys,
    /// but not the store's internal keys. Some entries may never have been chosen.
    /// </summary>
    public IEnumerable<KeyValuePair<Key, Entry>> Entries()
    {
        HighestRevision = _meta?.State.State.Floor.Revision ?? 0;
        var epoch = _meta?.State.State.Epoch ?? 0;

        // A damaged store may have lost the commit of a clear, but kept rows that were written after it.
        if (Loss is not null || _meta is null)
            epoch = Keys().Where(key => !key.IsSystem).Select(key => Read(key)?.Epoch ?? 0).Append(epoch).Max();
        _rows = 0;
        _failed = 0;
        Locks = 0;
        _unreadable.Clear();
        foreach (var key in Keys())
        {
            if (Read(key) is not { } entry || key.IsClusterMetadata) continue;
            HighestRevision = Math.Max(HighestRevision, entry.HighestRevision);
            if (entry.Epoch != ClearEpochs.Of(key, epoch)) continue;
            if (Resolved(key, entry) is { IsVacant: false } value) yield return new(key, value);
        }
        _failed += Math.Max(0, Count - _rows);
    }

    /// <summary>The history policies that this replica has accepted last; none if they cannot be read.</summary>
    public PolicyTable Policies() =>
        Read(PolicyTable.Key)?.Value is { } table ? PolicyTable.Read(table.Bytes.Span) : PolicyTable.Empty;

    public void Dispose()
    {
        _database.Dispose();
        _lock?.Dispose();
    }

    /// <summary>Opens the store as a node would.</summary>
    /// <param name="loss">A description of the damage, if any.</param>
    /// <returns>Null if the store is damaged.</returns>
    private (RocksDatabase Database, LoggedRows Logged)? TryOpen(out StoredMeta? meta, out string? loss)
    {
        meta = null;
        RocksDatabase? database = null;
        try
        {
            // The inspection throws if the store needs RocksDB's own logs, and they are gone.
            var needsNoLog = StoreOpening.HasNoLog(_folder)
                && StoreOpening.Inspect(_folder, StoreOptions.Default) is not null;
            var opened = database = Open(StoreOptions.Default with { ToleratesLogGaps = needsNoLog });
            var logged = new LoggedRows(database, withRegisters: true);
            meta = TryLoad(() => LogRecovery.Read(_folder, opened, logged), out loss);
            if (meta is not null)
            {
                loss = StoreErrors.FindingOfStored(meta.State.Loss ?? StoreOpening.FindLoss(_folder, meta));
                if (loss is null) return (database, logged);
            }
        }
        catch (StoreException e)
        {
            loss = e.Finding;
        }
        database?.Dispose();
        return null;
    }

    private static StoredMeta? TryLoad(Func<StoredMeta> load, out string? why)
    {
        why = null;
        try
        {
            return load();
        }
        catch (Exception e) when (e is StoreException or CodecException)
        {
            why = (e as StoreException)?.Finding ?? e.Message;
            return null;
        }
    }

    /// <summary>Reads the metadata and the log of a damaged store.</summary>
    /// <returns>Null if the metadata cannot be read.</returns>
    private StoredMeta? ReadWhatIsLeft()
    {
        var flushed = TryLoad(() => MetaRow.Load(_database), out _);
        return TryLoad(flushed is null ? ReadWholeLog : ReadUnflushed, out _) ?? flushed;

        StoredMeta ReadUnflushed() => LogRecovery.Read(_folder, _database, _logged, isSalvage: true);

        // It is unknown which commits the database has. The log has the newest ones, so applying them twice is
        // harmless.
        StoredMeta ReadWholeLog()
        {
            var log = new LogFolder(_folder) { SkipsUnreadablePages = true };
            LogReplay.Run(log, disk: null, flushed: 0, _logged.Apply);
            return MetaRow.Load(_database, logged: _logged.Meta);
        }
    }

    /// <summary>Reads the newest row of a key, from the log or else from the database.</summary>
    /// <exception cref="StoreException">The row is damaged.</exception>
    private Entry? Find(Key key)
    {
        if (!_logged.Registers.TryGetValue(key.Text, out var record))
            return _logged.IsSwept ? null : _database.Registers.Find(Encoding.UTF8.GetBytes(key.Text))?.Register?.Entry;
        try
        {
            return record is null ? null : RecordCodec.Decode(record).Register?.Entry;
        }
        catch (CodecException e)
        {
            throw StoreErrors.Damaged(_folder, $"a record: {e.Message}", e);
        }
    }

    private RocksDatabase Open(StoreOptions options) =>
        new(_folder, StoreFolder.DatabaseIn(_folder), options, readOnly: true);

    /// <returns>Null when the key has no entry, or it cannot be read.</returns>
    private Entry? Read(Key key)
    {
        _rows++;
        try
        {
            return Find(key);
        }
        catch (StoreException)
        {
            _failed++;
            if (_unreadable.Count < NamedKeys) _unreadable.Add(key.Text);
            return null;
        }
    }

    /// <summary>Resolves an entry's transaction lock from this replica's copy of the commit record.</summary>
    private Entry Resolved(Key key, Entry entry)
    {
        if (entry.Lock is not { } held) return entry;
        Locks++;
        try
        {
            return SlotState.Of(Find(held.Execution.SlotKey)).Resolve(key, entry);
        }
        catch (StoreException)
        {
            return entry; // the slot is counted as unreadable when its turn comes
        }
    }

    /// <summary>Lists the keys of the database and of the log, in byte order.</summary>
    private IEnumerable<Key> Keys()
    {
        var logged = new Queue<Key>();
        foreach (var (name, record) in _logged.Registers)
            if (record is not null && Key.TryCreateAny(name, out var key, out _))
                logged.Enqueue(key);
        foreach (var flushed in _logged.IsSwept ? [] : FlushedKeys())
        {
            while (logged.TryPeek(out var next) && KeySpan.IsBelow(next.Text, flushed.Text))
                yield return logged.Dequeue();
            if (!_logged.Registers.ContainsKey(flushed.Text)) yield return flushed;
        }
        foreach (var key in logged) yield return key;
    }

    /// <summary>
    /// Lists the keys of the database in byte order. If damage ends the scan of the registers, the rest comes from the
    /// index of changes.
    /// </summary>
    private IEnumerable<Key> FlushedKeys()
    {
        string? last = null;
        using var rows = _database.Registers.Keys(KeySpan.All);
        for (rows.SeekToFirst(); rows.IsValid; rows.Next())
        {
            last = Encoding.UTF8.GetString(rows.Key);
            if (Key.TryCreateAny(last, out var key, out _)) yield return key;
        }
        if (IsWhole(rows)) yield break;
        foreach (var key in KeysOfChanges(last)) yield return key;
    }

    private SortedSet<Key> KeysOfChanges(string? after)
    {
        var keys = new SortedSet<Key>(Comparer<Key>.Create((a, b) => KeyOrder.Instance.Compare(a.Text, b.Text)));
        using var rows = _database.Changes.Rows();
        for (long next = 0, step = 1; next < ChangeEnd; next += step, step *= 2) // past a damaged block
        {
            for (rows.Seek(ChangeRow.Key(next)); rows.IsValid; rows.Next())
            {
                if (TryReadChange(rows) is not { } changed) continue;
                next = changed.Change;
                step = 1;
                if (after is null || KeyOrder.Instance.Compare(changed.Key.Text, after) > 0) keys.Add(changed.Key);
            }
            if (IsWhole(rows)) break;
        }
        return keys;
    }

    private ChangedKey? TryReadChange(RocksIterator rows)
    {
        try
        {
            return ChangeRow.Read(rows.Key, rows.Value, _folder);
        }
        catch (StoreException)
        {
            return null;
        }
    }

    /// <summary>Whether the iterator ended normally, rather than because of an error.</summary>
    private bool IsWhole(RocksIterator rows)
    {
        try
        {
            _database.Check(rows);
            return true;
        }
        catch (StoreException)
        {
            return false;
        }
    }
}
