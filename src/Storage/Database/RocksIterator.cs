using System.Runtime.InteropServices;
using System.Text;
using static OrleansKv.Storage.RocksNative;

namespace OrleansKv.Storage;

/// <summary>
/// A RocksDB iterator over a snapshot of a column family. The database must stay open until the iterator is disposed.
/// </summary>
/// <param name="iterator">The native iterator, which this object destroys when it is disposed.</param>
internal sealed class RocksIterator(nint iterator) : IDisposable
{
    private nint _iterator = iterator;

    /// <summary>The native read options and bounds, kept until disposal because RocksDB does not copy them.</summary>
    private (nint Options, nint From, nint To) _bounds;

    /// <summary>
    /// Opens an iterator that is bounded to a range, so that it does not step through deleted rows beyond it.
    /// </summary>
    /// <param name="snapshot">The snapshot to read; 0 for the current state.</param>
    /// <param name="isOnce">Whether to keep the blocks that are read out of the block cache.</param>
    public static RocksIterator Of(
        nint database, nint family, KeySpan span, bool withValues, nint snapshot, bool isOnce)
    {
        StopCounting();
        var options = rocksdb_readoptions_create();
        var from = Marshal.StringToCoTaskMemUTF8(span.From);
        var to = Marshal.StringToCoTaskMemUTF8(span.To);
        if (!withValues) rocksdb_readoptions_set_allow_unprepared_value(options, 1);
        rocksdb_readoptions_set_snapshot(options, snapshot);
        if (isOnce) rocksdb_readoptions_set_fill_cache(options, 0);
        if (span.From.Length > 0) rocksdb_readoptions_set_iterate_lower_bound(options, from, Bytes(span.From));
        if (span.To is not null) rocksdb_readoptions_set_iterate_upper_bound(options, to, Bytes(span.To));
        return new(rocksdb_create_iterator_cf(database, options, family)) { _bounds = (options, from, to) };

        static nuint Bytes(string bound) => (nuint)Encoding.UTF8.GetByteCount(bound);
    }

    /// <summary>
    /// Whether the iterator is at a row. False at the end and after an error, which <see cref="RocksDatabase.Check"/>
    /// tells apart.
    /// </summary>
    public bool IsValid => rocksdb_iter_valid(_iterator) != 0;

    /// <summary>The key of the current row, valid until the iterator moves.</summary>
    public unsafe ReadOnlySpan<byte> Key
    {
        get
        {
            var key = rocksdb_iter_key(_iterator, out var bytes);
            return new(key, (int)bytes);
        }
    }

    /// <summary>The value of the current row, valid until the iterator moves.</summary>
    public unsafe ReadOnlySpan<byte> Value
    {
        get
        {
            var value = rocksdb_iter_value(_iterator, out var bytes);
            return new(value, (int)bytes);
        }
    }

    public void SeekToFirst() => rocksdb_iter_seek_to_first(_iterator);

    /// <summary>Moves to the first row whose key is not less than this one.</summary>
    public void Seek(ReadOnlySpan<byte> key) => rocksdb_iter_seek(_iterator, key, (nuint)key.Length);

    public void Next() => rocksdb_iter_next(_iterator);

    public void Begin(bool descending)
    {
        if (descending) rocksdb_iter_seek_to_last(_iterator);
        else SeekToFirst();
    }

    public void Step(bool descending)
    {
        if (descending) rocksdb_iter_prev(_iterator);
        else Next();
    }

    /// <returns>The iterator's error, for <see cref="RocksException.Take"/>; 0 if there is none.</returns>
    public nint Error()
    {
        nint error = 0;
        rocksdb_iter_get_error(_iterator, ref error);
        return error;
    }

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _iterator, 0) is not (not 0 and var open)) return;
        rocksdb_iter_destroy(open);
        if (_bounds.Options == 0) return;
        rocksdb_readoptions_destroy(_bounds.Options);
        Marshal.FreeCoTaskMem(_bounds.From);
        Marshal.FreeCoTaskMem(_bounds.To);
    }
}
