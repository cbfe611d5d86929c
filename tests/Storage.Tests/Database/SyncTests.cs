using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text.RegularExpressions;
using OrleansKv.Consensus;

namespace OrleansKv.Storage.Tests;

/// <summary>
/// Writes are on disk when they return, according to RocksDB's own statistics. Reopening the store cannot show this,
/// because the operating system keeps unsynced writes until the power fails.
/// </summary>
public sealed class SyncTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Every_kind_of_commit_syncs_the_log_before_it_returns()
    {
        var key = Samples.Key(1);
        var disk = Guid.NewGuid();
        var batches = new OrderedDictionary<string, StoreBatch>
        {
            ["a promise"] = new() { Rows = { [key] = Samples.PromisedOnly(1) } },
            ["a value"] = new() { Rows = { [key] = Samples.Accepted(2, "v") } },
            ["a tombstone"] = new() { Rows = { [key] = Samples.Accepted(3, (string?)null) } },
            ["an erasure"] = new() { Rows = { [key] = null } },
            ["a clear epoch"] = new() { State = new(3, default) },
            ["a sweep"] = new() { Survivors = [] },
            ["the voters"] = new() { Configuration = new(Guid.NewGuid(), 1, [new(Samples.A, disk)]) },
            ["a feature level"] = new() { Level = FeatureLevel.Latest },
            ["catch-up progress"] = new() { Progress = { new(Samples.B, disk, 1) } },
            ["a peer's start"] = new() { Peers = { new(Samples.B, disk, 1, Guid.NewGuid(), 1) } },
            ["a data loss"] = new() { Loss = "the disk is an older copy" },
        };
        using var store = RocksStore.Open(_folder.Path, Samples.A);
        foreach (var (kind, batch) in batches)
        {
            var before = LogSyncs(store.Database);
            store.Commit(batch);
            Assert.True(LogSyncs(store.Database) > before, $"The commit of {kind} was not synced.");
        }
    }

    /// <remarks>A node that forgot its boot number could reuse a ballot (R1).</remarks>
    [Fact]
    public void Every_start_syncs_its_boot_number()
    {
        for (var start = 0; start < 2; start++)
        {
            using var store = RocksStore.Open(_folder.Path, Samples.A);
            Assert.Equal(1, LogSyncs(store.Database));
        }
    }

    /// <remarks>Restores and conversions bypass the log, so only a flush makes their rows durable.</remarks>
    [Fact]
    public void A_load_ends_with_its_rows_in_table_files()
    {
        var options = StoreOptions.Default;
        using var database = new RocksDatabase(_folder.Path, _folder["loaded"], options, readOnly: false);
        using var writer = new StoreWriter(database);
        writer.Load([new StoredRow(Samples.Key(1), Samples.Accepted(1, "v"), 1)]);
        writer.LoadMeta(CommittedState.Nothing);
        Assert.Equal(1, database.RegisterTables().Sum(table => table.Rows));
    }

    /// <summary>How often RocksDB has synced its write-ahead log since the database was opened.</summary>
    private static int LogSyncs(RocksDatabase database)
    {
        var text = RocksNative.rocksdb_property_value_cf(
            HandleOf(database), database.Registers.Handle, "rocksdb.dbstats");
        var statistics = Marshal.PtrToStringUTF8(text) ?? "";
        RocksNative.rocksdb_free(text);
        var syncs = Regex.Match(statistics, @"Cumulative WAL: \d+ writes, (\d+) syncs");
        Assert.True(syncs.Success, $"RocksDB's statistics have no count of syncs: {statistics}");
        return int.Parse(syncs.Groups[1].Value);
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_database")]
    private static extern ref nint HandleOf(RocksDatabase database);
}
