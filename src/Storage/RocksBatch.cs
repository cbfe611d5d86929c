using System.Runtime.InteropServices;
using static OrleansKv.Storage.RocksNative;

namespace OrleansKv.Storage;

/// <summary>Rows that RocksDB writes in one atomic step. For one thread at a time.</summary>
internal sealed class RocksBatch : SafeHandle
{
    public RocksBatch() : base(0, ownsHandle: true) => SetHandle(rocksdb_writebatch_create());

    public override bool IsInvalid => handle == 0;

    public void Clear() => rocksdb_writebatch_clear(this);

    public void Put(RocksDatabase.Family family, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        rocksdb_writebatch_put_cf(this, family.Handle, key, (nuint)key.Length, value, (nuint)value.Length);

    public void Delete(RocksDatabase.Family family, ReadOnlySpan<byte> key) =>
        rocksdb_writebatch_delete_cf(this, family.Handle, key, (nuint)key.Length);

    /// <summary>One range deletion: neither UTF-8 nor a change number begins with the byte 0xFF.</summary>
    public void DeleteAll(RocksDatabase.Family family) =>
        rocksdb_writebatch_delete_range_cf(this, family.Handle, [0], 0, [0xFF], 1);

    protected override bool ReleaseHandle()
    {
        rocksdb_writebatch_destroy(handle);
        return true;
    }
}
