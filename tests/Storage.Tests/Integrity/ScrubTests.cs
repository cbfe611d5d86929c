using OrleansKv.Consensus;
using OrleansKv.Storage;

namespace OrleansKv.Storage.Tests;

/// <summary>A scrub reads everything that a running store has on its disk, and verifies it.</summary>
/// <remarks>docs/storage.md, The scrub.</remarks>
public sealed class ScrubTests : IDisposable
{
    private const int Rows = 3000;

    private static readonly StoreOptions FewOpenFiles = StoreOptions.Default with { OpenFileLimit = 512 };

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void A_whole_store_passes_while_it_is_written_and_no_files_are_left()
    {
        using var store = Fill();
        for (var pass = 0; pass < 2; pass++)
        {
            using (var scrub = store.BeginScrub())
            {
                Assert.Equal(0, scrub.Progress);
                var (steps, bytes) = (1, 0L);
                for (; scrub.Step(out var read); steps++)
                {
                    Assert.InRange(read, 1, StoreScrub.StepBytes + 100_000);
                    bytes += read;
                    store.Put(Samples.Key(steps), null);
                    store.Put(Samples.Key(steps), Samples.Accepted(Rows + steps, "new"));
                }
                Assert.Equal((1, Rows), (scrub.Progress, scrub.Rows));
                Assert.InRange(steps, 4, 100);
                Assert.InRange(bytes, Rows * 300, 10 * StoreScrub.StepBytes);
                Assert.True(Directory.Exists(StoreFolder.ScrubIn(_folder.Path)));
            }
            Assert.False(Directory.Exists(StoreFolder.ScrubIn(_folder.Path)));
        }
        Assert.Null(store.Loss);
    }

    [Fact, Tier(2)]
    public void Passes_that_a_restart_always_interrupts_still_reach_the_last_key()
    {
        Fill().Dispose();
        using (var database = new RocksDatabase(_folder.Path, _folder.Database, StoreOptions.Default, readOnly: false))
        using (var batch = new RocksBatch())
        {
            var other = database.Registers.Find("key-00008"u8)!;
            batch.Put(database.Registers, "key-02999"u8, RecordCodec.Encode(new(64), other));
            database.Write(batch);
        }
        var found = Assert.Throws<StoreException>(() =>
        {
            for (var start = 0; start < 10; start++)
            {
                using var store = RocksStore.Open(_folder.Path, Samples.A);
                using var scrub = store.BeginScrub();
                scrub.Step(out _);
                Assert.InRange(scrub.Progress, 0.1, 0.3);
            }
        });
        Assert.Contains("the row of key-02999", found.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void An_empty_store_passes()
    {
        using var store = RocksStore.Open(_folder.Path, Samples.A);
        using var scrub = store.BeginScrub();
        while (scrub.Step(out _)) Assert.Equal(0, scrub.Progress);
        Assert.Equal(0, scrub.Rows);
    }

    [Fact]
    public void A_start_removes_what_a_scrub_of_a_killed_process_left()
    {
        RocksStore.Open(_folder.Path, Samples.A).Dispose();
        // RocksDB makes its links in a folder that it renames.
        string[] left = [StoreFolder.ScrubIn(_folder.Path), StoreFolder.ScrubIn(_folder.Path) + ".tmp"];
        foreach (var links in left) Directory.CreateDirectory(Path.Combine(links, "lost"));
        RocksStore.Open(_folder.Path, Samples.A).Dispose();
        Assert.DoesNotContain(left, Directory.Exists);
    }

    [Fact]
    public void Links_that_are_removed_during_a_scrub_are_no_damage()
    {
        using var store = RocksStore.Open(_folder.Path, Samples.A);
        for (var part = 0; part < 3; part++) // files that are opened when their first record is read
        {
            store.PutAll(Samples.Keys(30).Skip(10 * part).Take(10), 1, new string('x', 3000));
            store.Flush();
        }
        using var scrub = store.BeginScrub();
        foreach (var file in Directory.GetFiles(StoreFolder.ScrubIn(_folder.Path))) File.Delete(file);
        var failed = Assert.Throws<StoreException>(() =>
        {
            while (scrub.Step(out _)) Assert.InRange(scrub.Progress, 0, 1);
        });
        Assert.False(failed.IsDamage);
        Assert.Contains("was removed", failed.Message, StringComparison.Ordinal);
        Assert.Null(store.Loss);
    }

    /// <summary>Any bit of any file, though all of them were read before and are cached.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_flipped_bit_in_a_block_that_is_never_read_is_found(int seed)
    {
        Fill().Dispose();
        var random = new Random(seed);
        using var store = RocksStore.Open(_folder.Path, Samples.A);
        Assert.Equal(Rows, store.Scan("", null, Rows + 1).Count);
        Assert.Equal(Rows, store.Changes(0, Rows + 1).Count);
        for (var i = 0; i < Rows; i++) Assert.NotNull(store.Read(Samples.Key(i)));
        Scrub(store);
        var files = Directory.GetFiles(_folder.Database).Where(file => file.EndsWith(".sst") || file.EndsWith(".blob"));
        var largest = files.OrderByDescending(file => new FileInfo(file).Length).Take(3).ToArray();
        var file = largest[random.Next(largest.Length)];
        Damage.Flip(file, random.Next((int)(new FileInfo(file).Length * 9 / 10)), bit: random.Next(8));
        var found = Assert.Throws<StoreException>(() => Scrub(store));
        Assert.True(found.IsDamage);
        Assert.DoesNotContain('\n', found.Message);
        Assert.Equal(found.Message, store.Loss);
        Assert.False(Directory.Exists(StoreFolder.ScrubIn(_folder.Path)));
    }

    /// <summary>RocksDB ignores a damaged filter, and reads the table without it.</summary>
    [Theory, InlineData(false), InlineData(true)]
    public void A_flipped_bit_in_a_filter_is_found(bool hasFewOpenFiles)
    {
        using var store = FillTables(tables: 10, rows: 300, hasFewOpenFiles);
        Scrub(store);
        var table = store.Database.RegisterTables().OrderBy(table => table.Name, StringComparer.Ordinal).Last();
        var path = _folder.Database + table.Name;
        Damage.Flip(path, OffsetOfFilter(File.ReadAllBytes(path)), bit: 0);
        Assert.NotNull(store.Read(Samples.Key(2999)));
        var found = Assert.Throws<StoreException>(() => Scrub(store));
        Assert.True(found.IsDamage);
        Assert.Contains("filter", found.Message, StringComparison.Ordinal);
    }

    /// <summary>With a limit on open files, RocksDB reports the row counts of only 20 tables after a start.</summary>
    [Fact]
    public void Passes_begin_all_over_a_store_with_more_tables_than_open_files()
    {
        FillTables(tables: 50, rows: 20, hasFewOpenFiles: true).Dispose();
        using var database = new RocksDatabase(_folder.Path, _folder.Database, FewOpenFiles, readOnly: true);
        Assert.Contains(database.RegisterTables(), table => table.Rows == 0);
        var starts = Enumerable.Range(1, 20).Select(boot => int.Parse(PassStart.KeyFor(database, boot).AsSpan(4)));
        Assert.Equal(Enumerable.Range(0, 10), starts.Select(row => row / 100).Distinct().Order());
    }

    [Theory]
    [InlineData("register", "keys, and should have")]
    [InlineData("change", "do not match")]
    [InlineData("another change", "do not match")]
    [InlineData("another record", "has the record of key-00008")]
    public void Rows_that_do_not_belong_together_are_found_though_every_block_is_whole(string damage, string reason)
    {
        Fill().Dispose();
        using (var database = new RocksDatabase(
            _folder.Path, _folder.Database, StoreOptions.Default, readOnly: false))
        using (var batch = new RocksBatch())
        {
            var (key, other) = ("key-00007"u8.ToArray(), "key-00008"u8.ToArray());
            if (damage == "register") batch.Delete(database.Registers, key);
            if (damage == "change") batch.Delete(database.Changes, ChangeRow.Key(8));
            if (damage == "another change")
                batch.Put(
                    database.Changes, ChangeRow.Key(8), ChangeRow.Encode(new(64), database.Registers.Find(other)!));
            if (damage == "another record")
                batch.Put(
                    database.Registers, key, RecordCodec.Encode(new(64), database.Registers.Find(other)!));
            database.Write(batch);
        }
        using var store = RocksStore.Open(_folder.Path, Samples.A);
        var found = Assert.Throws<StoreException>(() => Scrub(store));
        Assert.True(found.IsDamage);
        Assert.Contains(reason, found.Message, StringComparison.Ordinal);
    }

    private static void Scrub(RocksStore store)
    {
        using var scrub = store.BeginScrub();
        while (scrub.Step(out _)) Assert.InRange(scrub.Progress, 0, 1);
    }

    /// <summary>Reads the filter's offset, which follows its name in the table's meta index.</summary>
    private static long OffsetOfFilter(byte[] table)
    {
        var name = "fullfilter.rocksdb.BuiltinBloomFilter"u8;
        var at = table.AsSpan().LastIndexOf(name);
        Assert.True(at > 0, "The table has no filter.");
        using var reader = new BinaryReader(new MemoryStream(table[(at + name.Length)..]));
        return reader.Read7BitEncodedInt64();
    }

    /// <summary>Writes tables with consecutive keys, which compaction only moves, and does not merge.</summary>
    private RocksStore FillTables(int tables, int rows, bool hasFewOpenFiles)
    {
        var store = RocksStore.Open(_folder.Path, Samples.A, hasFewOpenFiles ? FewOpenFiles : null);
        foreach (var keys in Samples.Keys(tables * rows).Chunk(rows))
        {
            store.PutAll(keys, 1, "value");
            store.Flush();
        }
        return store;
    }

    private RocksStore Fill()
    {
        var store = RocksStore.Open(_folder.Path, Samples.A, StoreOptions.Default with { BlobBytes = 400 });
        foreach (var keys in Samples.Keys(Rows).Chunk(100))
            store.Put([.. keys.Select(key => (key, (Register?)Row(int.Parse(key.Text[4..]))))]);
        store.Flush();
        return store;
    }

    /// <summary>Some in the levels, some in files of their own.</summary>
    private static Register Row(int i) =>
        Samples.Accepted(i + 1, new string((char)('a' + (i % 20)), i % 10 == 0 ? 1000 : 250));
}
