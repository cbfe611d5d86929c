using OrleansKv.Consensus;
using OrleansKv.Storage;

namespace OrleansKv.Storage.Tests;

/// <remarks>docs/internals/protocol/replicas.md, rule R53.</remarks>
public sealed class DigestTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void The_hashes_of_all_ranges_cover_every_key_once()
    {
        using var store = Filled(1700);
        var (keys, ranges) = (0, 0);
        for (string? after = null; ; ranges++)
        {
            var digest = store.Digest(after, null);
            keys += digest.Keys;
            Assert.InRange(digest.Keys, 1, RangeHasher.MaxKeys);
            if (digest.End is null) break;
            Assert.Equal(digest with { End = null }, store.Digest(after, digest.End));
            after = digest.End;
        }
        Assert.Equal((1700, 3), (keys, ranges));
    }

    [Fact]
    public void Any_difference_of_an_entry_changes_the_hash_and_deleted_keys_do_not()
    {
        using var store = Filled(10);
        var before = store.Digest(null, null);
        store.Put(Samples.Key(100), Samples.Accepted(1, (string?)null));
        store.Put(Samples.Key(101), Samples.PromisedOnly(5));
        Assert.Equal((before.Keys, before.Hash), (store.Digest(null, null).Keys, store.Digest(null, null).Hash));
        var row = store.Read(Samples.Key(3))!;
        Register[] others =
        [
            row with { Entry = row.Entry! with { Revision = 99 } },
            row with { Entry = row.Entry! with { ExpiresAt = 99 } },
            row with { Entry = row.Entry! with { Applied = [] } },
            new(row.Accepted.Next(), row.Accepted.Next(), row.Entry),
            Samples.Accepted(1, "w"),
        ];
        var hashes = new HashSet<ulong> { before.Hash };
        foreach (var other in others)
        {
            store.Put(Samples.Key(3), other);
            Assert.True(hashes.Add(store.Digest(null, null).Hash), $"{other}");
        }
    }

    /// <summary>The row in memory is still right, and reads answer with it.</summary>
    [Fact]
    public void What_is_on_the_disk_counts_not_what_a_cache_has()
    {
        using var store = Filled(10);
        var (before, copy) = (store.Digest(null, null), store.ReadCopy(Samples.Key(3)));
        for (var i = 0; i < 3; i++) Assert.NotNull(store.Read(Samples.Key(3)));
        using (var batch = new RocksBatch())
        {
            var wrong = new StoredRow(Samples.Key(3), Samples.Accepted(1, "wrong"), copy.Change);
            batch.Put(store.Database.Registers, "key-00003"u8, RecordCodec.Encode(new(64), wrong));
            store.Database.Write(batch);
        }
        Assert.Equal("v"u8, store.Read(Samples.Key(3))!.Entry!.Value!.Bytes.Span);
        Assert.NotEqual(before.Hash, store.Digest(null, null).Hash);
        Assert.NotEqual(copy.Hash, store.ReadCopy(Samples.Key(3)).Hash);
    }

    private RocksStore Filled(int keys)
    {
        var store = RocksStore.Open(_folder.Path, Samples.A);
        store.PutAll(Samples.Keys(keys), 1, "v");
        return store;
    }
}
