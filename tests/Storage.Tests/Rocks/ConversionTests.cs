using Microsoft.Data.Sqlite;
using OrleansKv.Consensus;

namespace OrleansKv.Storage.Tests;

/// <summary>
/// A store of format 2 as its program left it when it was killed: rows in the table, rows that only its log has, an
/// erased row, and a WAL that was never checkpointed.
/// </summary>
public sealed class ConversionTests : IDisposable
{
    private static readonly string[] OldFiles = ["store.db", "store.db-wal"];

    private readonly TempFolder _folder = new();

    public ConversionTests()
    {
        foreach (var name in OldFiles)
            File.Copy(Path.Combine(AppContext.BaseDirectory, "Golden", "format2", name), _folder[name]);
    }

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Everything_in_it_is_kept_with_its_change_numbers()
    {
        using (var store = RocksStore.Open(_folder.Path, Samples.A)) AssertContent(store, boot: 2);
        AssertOnlyBarrier();
        using var again = RocksStore.Open(_folder.Path, Samples.A);
        AssertContent(again, boot: 3);
        again.Put(Key.From("more"), Samples.Accepted(1, "x"));
        Assert.Equal(36, again.LastChange);
    }

    [Fact]
    public void A_locked_folder_says_whose_old_store_it_has_and_nothing_is_written()
    {
        using var locked = LockedStore.Lock(_folder.Path);
        var peek = locked.Found!;
        Assert.Equal((Samples.A, 1), (peek.Identity.Node, peek.Identity.Boot));
        Assert.Equal(3, peek.Configuration!.ConfigurationEpoch);
        Assert.True(OldFiles.All(name => File.Exists(_folder[name])));
    }

    [Fact]
    public void The_old_store_of_another_node_is_refused_and_kept()
    {
        var refused = Assert.Throws<StoreException>(() => RocksStore.Open(_folder.Path, Samples.B));
        Assert.Contains("belongs to node A", refused.Message, StringComparison.Ordinal);
        Assert.True(OldFiles.All(name => File.Exists(_folder[name])));
        Assert.False(Directory.Exists(_folder.Database));
    }

    [Fact]
    public void A_conversion_that_was_interrupted_is_begun_again()
    {
        Directory.CreateDirectory(StoreFolder.NewDatabaseIn(_folder.Path));
        File.WriteAllText(Path.Combine(StoreFolder.NewDatabaseIn(_folder.Path), "CURRENT"), "half");
        using var store = RocksStore.Open(_folder.Path, Samples.A);
        AssertContent(store, boot: 2);
    }

    [Fact]
    public void The_remains_of_an_interrupted_conversion_are_deleted()
    {
        using var old = _folder.Copy();
        RocksStore.Open(_folder.Path, Samples.A).Dispose();
        foreach (var name in OldFiles) File.Copy(old[name], _folder[name], overwrite: true);
        RocksStore.Open(_folder.Path, Samples.A).Dispose();
        AssertOnlyBarrier();
        // Interrupted in the middle of the deletion.
        File.Delete(_folder["store.db"]);
        File.Copy(old["store.db"], _folder["store.db.converted"]);
        File.Copy(old["store.db-wal"], _folder["store.db-wal"]);
        using var store = RocksStore.Open(_folder.Path, Samples.A);
        AssertContent(store, boot: 4);
        AssertOnlyBarrier();
    }

    [Theory]
    [InlineData(true, "is another disk's")]
    [InlineData(false, "cannot be read")]
    public void An_old_store_beside_the_one_of_another_disk_is_refused_and_kept(bool isReadable, string reason)
    {
        using var other = new TempFolder();
        RocksStore.Open(other.Path, Samples.A).Dispose();
        foreach (var name in OldFiles) File.Copy(_folder[name], other[name], overwrite: true);
        if (!isReadable) File.WriteAllText(other["store.db"], "garbage");
        var refused = Assert.Throws<StoreException>(() => RocksStore.Open(other.Path, Samples.A));
        Assert.Contains(reason, refused.Message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', refused.Message);
        Assert.True(OldFiles.All(name => File.Exists(other[name])));
        foreach (var name in OldFiles) File.Delete(other[name]);
        RocksStore.Open(other.Path, Samples.A).Dispose();
    }

    [Theory]
    [InlineData("DELETE FROM log WHERE id = (SELECT max(id) - 1 FROM log)", "is missing")]
    [InlineData("DELETE FROM log", "the log ends at change 0")]
    [InlineData("UPDATE registers SET record = substr(record, 2)", "checksum")]
    [InlineData("UPDATE registers SET key = x'41' WHERE change = 4", "does not match its key or number")]
    [InlineData("DELETE FROM registers WHERE change = 4", "30 rows were expected, 29 were found")]
    [InlineData("DELETE FROM meta", "identity is missing")]
    [InlineData("PRAGMA user_version = 9", "format version 9")]
    public void A_damaged_old_store_is_refused_and_kept(string damage, string reason)
    {
        using (var connection = new SqliteConnection($"Data Source={_folder["store.db"]};Pooling=False"))
        {
            connection.Open();
            using var command = connection.CreateCommand();
            command.CommandText = damage;
            command.ExecuteNonQuery();
        }
        for (var i = 0; i < 2; i++) // it stays refused
        {
            var refused = Assert.Throws<StoreException>(() => RocksStore.Open(_folder.Path, Samples.A));
            Assert.Contains(reason, refused.Message, StringComparison.Ordinal);
            Assert.DoesNotContain('\n', refused.Message);
            Assert.True(File.Exists(_folder["store.db"]));
        }
    }

    [Fact]
    public void A_flipped_bit_in_the_index_of_the_keys_does_not_hide_a_key()
    {
        using (var connection = new SqliteConnection($"Data Source={_folder["store.db"]};Pooling=False"))
            connection.Open(); // closing it moves the WAL into the file
        var bytes = File.ReadAllBytes(_folder["store.db"]);
        var (refused, flips) = (0, 0);
        for (var at = bytes.AsSpan().IndexOf("key-05"u8); at >= 0;)
        {
            var copy = (byte[])bytes.Clone();
            copy[at + 4] ^= 4;
            using var folder = new TempFolder();
            File.WriteAllBytes(folder["store.db"], copy);
            flips++;
            try
            {
                using var store = RocksStore.Open(folder.Path, Samples.A);
                Assert.Equal(Samples.Accepted(6, "value 5"), store.Read(Key.From("key-05")));
            }
            catch (StoreException)
            {
                refused++;
            }
            var next = bytes.AsSpan(at + 1).IndexOf("key-05"u8);
            at = next < 0 ? -1 : at + 1 + next;
        }
        Assert.InRange(flips, 2, 20);
        Assert.InRange(refused, 1, flips);
    }

    [Fact]
    public void It_reports_its_progress_from_0_to_100_and_only_once()
    {
        var told = new List<int>();
        for (var start = 0; start < 2; start++)
            RocksStore.Open(_folder.Path, Samples.A, new() { Converting = told.Add }).Dispose();
        Assert.Equal((0, 100), (told[0], told[^1]));
        Assert.Equal(told.Distinct().Order(), told);
        Assert.Contains(40, told);
    }

    [Theory]
    [InlineData(20)]
    [InlineData(80)]
    public void A_conversion_that_is_stopped_keeps_the_old_store(int at)
    {
        var stopping = new StoreOptions
        {
            Converting = percent => new CancellationToken(percent >= at).ThrowIfCancellationRequested(),
        };
        Assert.Throws<OperationCanceledException>(() => RocksStore.Open(_folder.Path, Samples.A, stopping));
        Assert.False(Directory.Exists(_folder.Database));
        using var store = RocksStore.Open(_folder.Path, Samples.A);
        AssertContent(store, boot: 2);
    }

    /// <remarks>
    /// docs/internals/protocol/versions.md, R59: level 1 refuses a barrier, so it must not come earlier.
    /// </remarks>
    [Fact]
    public void A_store_that_was_never_converted_gets_its_barrier_when_its_level_is_raised()
    {
        foreach (var name in OldFiles) File.Delete(_folder[name]);
        StoreOpening.CreateEmpty(_folder.Path, Samples.A, StoreOptions.Default, FeatureLevel.First);
        using (var store = RocksStore.Open(_folder.Path, Samples.A))
        {
            Assert.False(File.Exists(_folder["store.db"]));
            store.Commit(new() { Level = FeatureLevel.Latest });
        }
        AssertOnlyBarrier();
        File.Delete(_folder["store.db"]);
        RocksStore.Open(_folder.Path, Samples.A).Dispose();
        AssertOnlyBarrier();
    }

    [Fact]
    public void A_barrier_without_a_store_is_an_empty_folder()
    {
        RocksStore.Open(_folder.Path, Samples.A).Dispose();
        Directory.Delete(_folder.Database, recursive: true);
        using var store = RocksStore.Open(_folder.Path, Samples.A);
        Assert.Null(store.Configuration);
    }

    /// <summary>The reader of the old formats refuses it as their programs do: by its version.</summary>
    private void AssertOnlyBarrier()
    {
        var refused = Assert.Throws<StoreException>(() => new LegacyStore(_folder.Path));
        Assert.Contains("store.db has format version 3", refused.Message, StringComparison.Ordinal);
        Assert.Equal([_folder["store.db"]], Directory.GetFiles(_folder.Path, "store.db*"));
    }

    private static void AssertContent(RocksStore store, long boot)
    {
        Assert.Equal((boot, 35, 30, 32), (store.Identity.Boot, store.LastChange, store.Count, store.ErasedUpTo));
        Assert.Equal(3, store.Configuration!.ConfigurationEpoch);
        Assert.Equal(17, store.Progress(Samples.B, Guid.Parse("22222222-2222-2222-2222-222222222222")));
        Assert.Null(store.Loss);
        Assert.Equal(Samples.Accepted(31, "newer"), store.Read(Key.From("key-00")));
        Assert.Null(store.Read(Key.From("key-01")));
        Assert.Equal(Samples.Accepted(33, "in the log only"), store.Read(Key.From("key-02")));
        for (var i = 3; i < 30; i++)
            Assert.Equal(Samples.Accepted(i + 1, $"value {i}"), store.Read(Key.From($"key-{i:d2}")));
        Assert.Equal(new(new(40, Samples.B, 2, 0), Ballot.None, null), store.Read(Key.From("promised")));
        long[] changes = [.. Enumerable.Range(4, 28).Select(change => (long)change), 34, 35];
        Assert.Equal(changes, store.Changes(0, 100).Select(changed => changed.Change));
        Assert.Equal(30, store.Scan("", null, 100).Count);
    }
}
