using Microsoft.Extensions.Time.Testing;
using OrleansKv.Consensus;

namespace OrleansKv.Storage.Tests;

/// <summary>A store at its quota refuses values, and accepts them again by itself once keys were deleted.</summary>
[Tier(2)]
public sealed class SpaceTests : IDisposable
{
    private const int MiB = 1 << 20;

    private static readonly StoreOptions Options = new() { QuotaBytes = 12 * MiB };

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Space_that_deletes_free_is_returned_and_values_are_accepted_again()
    {
        using var store = RocksStore.Open(_folder.Path, Samples.A, Options);
        var keys = 0;
        for (; store.Room == DiskRoom.Ample; keys++)
        {
            Assert.True(keys < 1000, "the quota is never reached");
            store.Put(Samples.Key(keys), Large(keys));
        }
        Assert.InRange(store.DiskBytes, 8 * MiB, 20 * MiB);
        for (var i = 1; i < keys; i++) store.Put(Samples.Key(i), Samples.Accepted(i + 2, (string?)null));
        await Poll.UntilAsync("there is room again", () => store.Room == DiskRoom.Ample);
        Assert.InRange(store.DiskBytes, 0, 12 * MiB);
        Assert.Equal(Large(0), store.Read(Samples.Key(0)));
        Assert.Equal(keys, store.Count);
    }

    [Fact]
    public async Task Overwriting_large_values_takes_a_bounded_space()
    {
        using var store = RocksStore.Open(_folder.Path, Samples.A, new() { MemtableBytes = MiB });
        for (var i = 0; i < 1500; i++) store.Put(Samples.Key(i % 10), Large(i));
        await Poll.UntilAsync("the space is returned", () => store.DiskBytes < 90 * MiB);
        for (var i = 1490; i < 1500; i++) Assert.Equal(Large(i), store.Read(Samples.Key(i % 10)));
    }

    [Fact]
    public async Task Space_is_returned_although_some_snapshot_is_always_open()
    {
        using var store = RocksStore.Open(_folder.Path, Samples.A, new() { MemtableBytes = MiB });
        var open = store.Snapshot();
        for (var i = 0; i < 1500; i++) store.Put(Samples.Key(i % 10), Large(i));
        await Poll.UntilAsync("the space is returned", () =>
        {
            using var older = open;
            open = store.Snapshot();
            return store.DiskBytes < 90 * MiB;
        });
        open.Dispose();
    }

    [Theory]
    [InlineData(20_000, 4)]
    [InlineData(200, 400)]
    public void Small_and_large_documents_are_compressed(int keys, int lines)
    {
        using var store = RocksStore.Open(_folder.Path, Samples.A);
        store.Put([.. Enumerable.Range(0, keys).Select(i => (Samples.Key(i), (Register?)Document(i, lines)))]);
        store.Flush();
        Assert.InRange(store.Database.RegisterBytes, 1, keys * Document(0, lines).Entry!.Value!.Bytes.Length / 2);
        Assert.Equal(lines == 4, store.IsMostlySorted);
    }

    [Fact]
    public async Task The_files_of_an_older_release_are_compressed_and_their_small_records_sorted()
    {
        const int Keys = 50_000;
        using (var beforeRollback = RocksStore.Open(_folder.Path, Samples.A))
        {
            beforeRollback.Put(Samples.Key(0), Expected(0));
            beforeRollback.Flush();
        }
        using (var old = RocksStore.Open(_folder.Path, Samples.A, new() { BlobBytes = 128, IsCompressed = false }))
        {
            foreach (var part in Enumerable.Range(1, Keys - 1).Chunk(1000))
                old.Put([.. part.Select(i => (Samples.Key(i), (Register?)Expected(i)))]);
            old.Flush();
            Assert.Equal((1, false), (old.Database.UncompressedShare(), old.IsMostlySorted));
        }
        using var store = RocksStore.Open(_folder.Path, Samples.A);
        await Poll.UntilAsync(
            "only the large record is left in such a file",
            () => store.IsMostlySorted && Directory.GetFiles(_folder.Database, "*.blob").Length == 1);
        Assert.Equal((0, Keys), (store.Database.UncompressedShare(), store.Heads(null).Count));
        Assert.InRange(store.Database.RegisterBytes, 1, 30 * MiB);
        for (var i = 0; i < Keys; i += 97) Assert.Equal(Expected(i), store.Read(Samples.Key(i)));

        static Register Expected(int i) => Document(i, i == 0 ? 400 : 24);
    }

    /// <summary>Counted by their uncompressed size, they would not seem worth a compaction.</summary>
    [Fact]
    public async Task Overwritten_values_are_reclaimed_by_their_compressed_size()
    {
        var (time, bytes) = (new FakeTimeProvider(), new byte[MiB]);
        new Random(1).NextBytes(bytes.AsSpan(0, MiB / 4));
        using var store = RocksStore.Open(_folder.Path, Samples.A, new() { Time = time });
        for (var i = 0; i < 800; i++)
        {
            store.Put(Samples.Key(i % 100), Samples.Accepted(i + 1, new Value(bytes, Value.Binary)));
            if (i % 10 == 0) store.Put(Samples.Key(1000 + i), Large(i)); // keeps its file alive
            if (i != 99) continue;
            store.Flush();
            time.Advance(TimeSpan.FromSeconds(2));
        }
        store.Flush();
        await Poll.UntilAsync("the space is returned", () =>
        {
            time.Advance(TimeSpan.FromSeconds(2));
            return store.Database.RegisterBytes < 190 * MiB;
        });
    }

    [Fact]
    public void A_scrub_gives_way_before_values_are_refused()
    {
        using var store = RocksStore.Open(_folder.Path, Samples.A, Options with { ReserveBytes = 4 * MiB });
        using var scrub = store.BeginScrub();
        var keys = 0;
        for (; !store.IsShortOfSpace; keys++)
        {
            store.Put(Samples.Key(keys), Large(keys));
            store.Flush(); // or the log would count too
        }
        Assert.Equal(DiskRoom.Ample, store.Room);
        Assert.InRange(keys, 40, 120);
    }

    [Fact]
    public void A_store_can_be_closed_while_it_reclaims_space()
    {
        for (var round = 0; round < 3; round++)
        {
            using var store = RocksStore.Open(_folder.Path, Samples.A, Options);
            for (var i = 0; i < 100; i++) store.Put(Samples.Key(i), Large(i));
        }
        using var reopened = RocksStore.Open(_folder.Path, Samples.A, Options);
        Assert.Equal((null, 100), (reopened.Loss, reopened.Count));
        for (var i = 0; i < 100; i++)
            Assert.Equal(Large(i).Entry!.Value, reopened.Read(Samples.Key(i))!.Entry!.Value);
    }

    [Fact]
    public void A_disk_that_cannot_be_measured_ends_neither_the_process_nor_the_close()
    {
        var (time, measured) = (new FakeTimeProvider(), 0);
        using var database = new RocksDatabase(_folder.Path, _folder["store"], Options, readOnly: false);
        var reserve = new DiskReserve(Options with { Time = time }, () =>
        {
            measured++;
            throw new IOException("The device is gone.");
        });
        using var reclaimer = new SpaceReclaimer(database, reserve, Options with { Time = time }, () => { });
        time.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(1, measured);
    }

    /// <summary>As after overwrites during a compaction: the estimate takes their old records for live ones.</summary>
    [Fact]
    public async Task Superseded_records_that_the_estimate_has_missed_do_not_use_up_the_quota()
    {
        var time = new FakeTimeProvider();
        var options = new StoreOptions { Time = time, QuotaBytes = 12 * MiB };
        using var database = new RocksDatabase(_folder.Path, _folder["store"], options, readOnly: false);
        using var writer = new StoreWriter(database);
        for (var version = 0; version < 3; version++)
        {
            writer.Load(Enumerable.Range(0, 30).Select(i => new StoredRow(Samples.Key(i), Large(i), i + 1)));
            database.Flush();
        }
        var stored = database.RegisterBytes;
        var reserve = new DiskReserve(options, () => new(database.DataBytes, 1L << 40, 1L << 41));
        using var reclaimer = new SpaceReclaimer(database, reserve, options, () => { });
        reclaimer.NoteCommit(written: 2 * stored / 3, superseded: 2 * stored / 3);
        time.Advance(TimeSpan.FromSeconds(2));
        await Poll.UntilAsync("the old versions are gone", () => database.RegisterBytes < stored / 2);
    }

    /// <summary>In MiB: a few keys that change often must not make it copy gigabytes of others.</summary>
    [Theory]
    [InlineData(63, 0, DiskRoom.Ample, false)]
    [InlineData(65, 0, DiskRoom.Ample, true)]
    [InlineData(65, 2000, DiskRoom.Ample, false)]
    [InlineData(1065, 2000, DiskRoom.Ample, true)]
    [InlineData(2, 60, DiskRoom.Low, true)]
    [InlineData(2, 2000, DiskRoom.Low, false)]
    internal void Files_are_copied_once_half_of_them_may_be_superseded(
        long superseded, long stored, DiskRoom room, bool isWorthwhile) =>
        Assert.Equal(isWorthwhile, SpaceReclaimer.IsWorthwhile(superseded * MiB, stored * MiB, room));

    private static Register Document(int number, int lines) => Samples.Accepted(1, string.Concat(Enumerable
        .Range(number, lines).Select(i => $$"""{"id":{{i}},"state":"shipped","currency":"EUR","isGift":false},""")));

    private static Register Large(long revision)
    {
        var bytes = new byte[100_000];
        new Random((int)revision).NextBytes(bytes);
        return Samples.Accepted(revision + 1, new Value(bytes, Value.Binary));
    }
}
