using OrleansKv.Consensus;
using OrleansKv.Storage;

namespace OrleansKv.Storage.Tests;

/// <summary>A store with a quota and otherwise default options, as an operator would set it up.</summary>
/// <remarks>docs/storage.md, The quota.</remarks>
[Tier(2)]
public sealed class QuotaTests : IDisposable
{
    private const int KiB = 1 << 10;
    private const int MiB = 1 << 20;

    private readonly TempFolder _folder = new();
    private readonly Random _random = new(1);
    private long _revision;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Overwrites_of_one_key_never_use_up_the_smallest_quota()
    {
        using var store = Open(quotaMiB: 16);
        for (var i = 0; i < 600; i++)
        {
            store.Put(Samples.Key(0), Incompressible(64 * KiB));
            Assert.Equal(DiskRoom.Ample, store.Room);
        }
    }

    [Theory]
    [InlineData(64, 44, 64 * KiB)]
    [InlineData(16, 14, 64 * KiB)]
    [InlineData(16, 12, KiB)]
    public async Task Data_that_fits_can_be_overwritten_beyond_the_quota(int quotaMiB, int dataMiB, int valueBytes)
    {
        using var store = Open(quotaMiB);
        var keys = dataMiB * MiB / valueBytes;
        var overwritten = Enumerable.Range(0, keys * 2 / 3).Select(_ => _random.Next(keys));
        foreach (var batch in Enumerable.Range(0, keys).Concat(overwritten).Chunk(256 * KiB / valueBytes))
        {
            store.Put([.. batch.Distinct().Select(i => (Samples.Key(i), (Register?)Incompressible(valueBytes)))]);
            await HasRoomAsync(store);
        }
        Assert.Equal(keys, store.Count);
    }

    [Theory]
    [InlineData(100)]
    [InlineData(64 * KiB)]
    public async Task Erasing_a_fifth_of_a_full_store_makes_room(int valueBytes)
    {
        using var store = Open(quotaMiB: 16);
        while (store.Database.DataBytes < 17 * MiB)
        {
            var batch = Enumerable.Range((int)store.Count, 128 * KiB / valueBytes);
            store.Put([.. batch.Select(i => (Samples.Key(i), (Register?)Incompressible(valueBytes)))]);
            store.Flush();
        }
        await Poll.UntilAsync("values are refused", () => store.Room != DiskRoom.Ample);
        foreach (var batch in Enumerable.Range(0, (int)store.Count / 5).Chunk(1000))
            store.Put([.. batch.Select(i => (Samples.Key(i * 5), (Register?)null))]);
        await HasRoomAsync(store);
    }

    [Fact]
    public async Task A_log_that_exceeds_the_quota_is_flushed_without_another_commit()
    {
        using var store = Open(quotaMiB: 16);
        // The first time, the store is compacted anyway, because nothing is known about its files.
        foreach (var keys in Samples.Keys(40).Chunk(20))
        {
            store.PutAll(keys, 1, new string('x', 900_000));
            await HasRoomAsync(store);
        }
    }

    [Fact]
    public void The_manifest_does_not_grow_with_the_number_of_flushes()
    {
        var key = Key.From(new string('k', 500)); // the manifest names the first and last key of each file
        using (var store = Open(quotaMiB: 16))
        {
            for (var i = 1; i <= 250; i++)
            {
                store.Put(key, Samples.Accepted(i, "x"));
                store.Flush();
            }
        }
        Assert.InRange(new DirectoryInfo(_folder.Database).GetFiles("MANIFEST-*").Max(file => file.Length), 1, MiB / 5);
        using var reopened = Open(quotaMiB: 16);
        Assert.Null(reopened.Loss);
        Assert.Equal(Samples.Accepted(250, "x"), reopened.Read(key));
    }

    private static Task HasRoomAsync(RocksStore store) => Poll.UntilAsync(
        "values are accepted", () => store.Room == DiskRoom.Ample, state: () => $"{store.DiskBytes} bytes");

    private RocksStore Open(int quotaMiB) =>
        RocksStore.Open(_folder.Path, Samples.A, new() { QuotaBytes = quotaMiB * MiB });

    private Register Incompressible(int length)
    {
        var bytes = new byte[length];
        _random.NextBytes(bytes);
        return Samples.Accepted(++_revision, new Value(bytes, Value.Binary));
    }
}
