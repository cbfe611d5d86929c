using System.Text;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Storage;

/// <summary>
/// One verification pass over everything that a store has on disk, bypassing RocksDB's caches and, where the file
/// system allows it, the page cache. Every block and every record is verified, and the keys' records are compared with
/// the index of changes. Not thread-safe.
/// </summary>
/// <remarks>
/// The scrub reads a snapshot: hard links to the store's files in a sibling folder, which is deleted at the end. Until
/// then, files that the store deletes still take disk space.
/// </remarks>
internal sealed class StoreScrub : IDisposable
{
    /// <summary>The number of bytes after which one <see cref="Step"/> returns.</summary>
    internal const int StepBytes = 256 * 1024;

    /// <summary>
    /// The fewest bytes charged for a record in a blob file, since each needs its own read of a disk page.
    /// </summary>
    private const int MinBlobRead = 4096;

    // A fixed hash key is enough, because the compared rows were written by this program.
    private static readonly SipHash Hash = new(0x0706050403020100, 0x0f0e0d0c0b0a0908);

    private readonly string _folder;
    private readonly StoreOptions _options;
    private readonly Func<StoreException, StoreException> _record;
    private readonly string _path;
    private readonly RocksDatabase _snapshot;
    private readonly ByteWriter _bytes = new(64 * 1024);
    private readonly long _expected;
    private readonly CircularWalk _registerWalk;
    private readonly CircularWalk _changeWalk;
    private Tally _registers;
    private Tally _changes;

    /// <param name="boot">The number of this start of the node, which decides where the pass begins.</param>
    /// <param name="record">Records damage that was found, and returns the exception to throw.</param>
    /// <exception cref="StoreException">The store is damaged, or its snapshot could not be made.</exception>
    internal StoreScrub(
        string folder, RocksDatabase database, StoreOptions options, long boot,
        Func<StoreException, StoreException> record)
    {
        _folder = folder;
        _options = options;
        _record = record;
        _path = StoreFolder.ScrubIn(folder);
        StoreFolder.DeleteScrub(folder);
        try
        {
            database.Link(_path);
            _snapshot = Open();
            ThrowIfFilterIsDamaged();
            _expected = MetaRow.Load(_snapshot).State.Count;
            var start = PassStart.KeyFor(_snapshot, boot);
            var startChange = _snapshot.Registers.Find(start)?.Change ?? 0;
            _registerWalk = new(_snapshot, _snapshot.Registers, start);
            _changeWalk = new(_snapshot, _snapshot.Changes, ChangeRow.Key(startChange));
        }
        catch (Exception e)
        {
            _snapshot?.Dispose();
            StoreFolder.DeleteScrub(folder);
            if (Damage(e) is { } damage) throw damage;
            throw;
        }
    }

    public long Rows => _registers.Rows;

    /// <summary>How much of the pass is done, 0 to 1.</summary>
    public double Progress => _expected == 0 ? 0 : Math.Min(1, (_registers.Rows + _changes.Rows) / (2.0 * _expected));

    /// <summary>Reads and verifies the next part of the store. Blocks while the disk is read.</summary>
    /// <param name="read">The approximate number of bytes read from the disk.</param>
    /// <returns>False once everything has been read and found intact.</returns>
    /// <exception cref="StoreException">The store is damaged, which is recorded; or it cannot be read.</exception>
    public bool Step(out long read)
    {
        read = 0;
        try
        {
            // The families advance together, so that an interrupted pass has read a part of each.
            while (read < StepBytes)
            {
                var before = read;
                if (_registerWalk.MoveNext()) read += VerifyRegister();
                if (_changeWalk.MoveNext()) read += VerifyChange();
                if (read == before) break;
            }
            if (read > 0) return true;
            ThrowIfFilterIsDamaged(); // with a limit on open files, most tables are opened only during the pass
            Compare();
            return false;
        }
        catch (Exception e) when (Damage(e) is { } damage)
        {
            throw damage;
        }
    }

    public void Dispose()
    {
        _registerWalk.Dispose();
        _changeWalk.Dispose();
        _snapshot.Dispose();
        StoreFolder.DeleteScrub(_folder);
    }

    private RocksDatabase Open()
    {
        var small = _options with
        {
            BlockCacheBytes = 1 << 20,
            HasDirectReads = true,
            LoadsIndexes = true,
            ToleratesLogGaps = true, // all rows are flushed, and a cleanup job may have deleted RocksDB's empty log
        };
        try
        {
            return new(_folder, _path, small, readOnly: true);
        }
        catch (StoreException e) when (e.IsUnsupported)
        {
            return new(_folder, _path, small with { HasDirectReads = false }, readOnly: true);
        }
    }

    private long VerifyRegister()
    {
        var key = _registerWalk.Row.Key;
        var value = _registerWalk.Row.Value;
        var row = RecordCodec.Decode(value);
        if (!key.SequenceEqual(Encoding.UTF8.GetBytes(row.Key.Text)))
            throw new CodecException($"the row of {Encoding.UTF8.GetString(key)} has the record of {row.Key}");
        Add(ref _registers, ChangeRow.Key(row.Change), ChangeRow.Encode(_bytes, row));
        return key.Length + (value.Length < _options.BlobBytes ? value.Length : Math.Max(value.Length, MinBlobRead));
    }

    private long VerifyChange()
    {
        var key = _changeWalk.Row.Key;
        var value = _changeWalk.Row.Value;
        _ = ChangeRow.Read(key, value, _folder);
        Add(ref _changes, key, value);
        return key.Length + value.Length;
    }

    /// <summary>
    /// Adds a change row to an order-independent checksum, by which the two column families are compared.
    /// </summary>
    private static void Add(ref Tally tally, ReadOnlySpan<byte> change, ReadOnlySpan<byte> row)
    {
        Span<byte> hashes = stackalloc byte[2 * sizeof(ulong)];
        BitConverter.TryWriteBytes(hashes, Hash.Of(change));
        BitConverter.TryWriteBytes(hashes[sizeof(ulong)..], Hash.Of(row));
        tally = new(tally.Rows + 1, unchecked(tally.Sum + Hash.Of(hashes)));
    }

    /// <summary>Checks for a damaged Bloom filter block. Unlike other damage, that does not fail a read.</summary>
    private void ThrowIfFilterIsDamaged()
    {
        if (_snapshot.HasMetDamagedBlock()) throw new CodecException("the filter of a table has a wrong checksum");
    }

    private void Compare()
    {
        if (_registers.Rows != _expected)
            throw new CodecException($"it has {_registers.Rows} keys, and should have {_expected}");
        if (_registers != _changes)
            throw new CodecException(
                $"its {_registers.Rows} keys and the {_changes.Rows} entries of its change index do not match");
    }

    private StoreException? Damage(Exception e) => e switch
    {
        StoreException { IsDamage: true } gone when IsOfSnapshot(gone) => StoreErrors.ScrubRemoved(_path, gone),
        StoreException { IsDamage: true } damage => _record(damage),
        CodecException codec => _record(StoreErrors.Damaged(_folder, codec.Message, codec)),
        _ => null,
    };

    /// <summary>
    /// Whether the error is about a file missing from the scrub's folder of hard links, which is not damage to the
    /// store.
    /// </summary>
    private bool IsOfSnapshot(StoreException e) =>
        e.IsFileMissing && e.InnerException!.Message.Contains(_path, StringComparison.Ordinal);

    private readonly record struct Tally(long Rows, ulong Sum);
}
