namespace OrleansKv.Storage.Tests;

public sealed class CacheSizeTests
{
    [Theory]
    [InlineData(16)]
    [InlineData(2048)]
    [InlineData(1024 * 1024)]
    public void The_caches_share_what_was_given_and_a_store_opens_with_them(long mebibytes)
    {
        var given = mebibytes << 20;
        var options = StoreOptions.Default.WithCaches(given);
        long[] shares =
        [
            options.MemtableBytes, options.CacheBytes, options.BlockCacheBytes, given / StoreOptions.ShareOfTerms,
            given / StoreOptions.ShareOfActiveKeys, (long)options.BallotFingerprints * BallotFingerprints.SlotBytes,
        ];
        Assert.InRange(shares.Sum(), given - BallotFingerprints.SlotBytes, given);
        Assert.All(shares, share => Assert.True(share >= 1 << 20));
        using var folder = new TempFolder();
        using var store = RocksStore.Open(folder.Path, Samples.A, options);
        store.PutAll(Samples.Keys(1), 1, "x");
        store.Flush();
        Assert.Single(store.Heads(null));
    }

    [Fact, Tier(2)]
    public void The_table_of_ballots_grows_with_the_writes_of_clients_and_never_shows_an_old_one()
    {
        using var folder = new TempFolder();
        using var store = RocksStore.Open(folder.Path, Samples.A, new() { CacheBytes = 0 });
        var keys = Samples.Keys(50_000).ToArray();
        foreach (var some in keys.Chunk(500)) store.PutAll(some, 1, "x");
        // The table has grown twice, and has forgotten only what its first size held.
        Assert.InRange(Known(1), keys.Length - (16 * 1024), keys.Length);
        store.PutAll(keys, 2, "x");
        Assert.InRange(Known(2), 0.95 * keys.Length, keys.Length);
        Assert.Equal(0, Known(1));

        int Known(long revision) =>
            keys.Count(key => store.IsKnownToHold(key, Samples.Accepted(revision, "x").Accepted, epoch: 1));
    }

    /// <summary>Among the large objects, it would raise the amount of garbage that the collector tolerates.</summary>
    [Fact, Tier(2)]
    public void The_table_of_ballots_is_on_the_pinned_heap()
    {
        const int Bytes = 64 << 20, PinnedHeap = 4;
        var table = new BallotFingerprints(Bytes / BallotFingerprints.SlotBytes);
        GC.Collect();
        var pinned = GC.GetGCMemoryInfo(GCKind.FullBlocking).GenerationInfo[PinnedHeap];
        Assert.InRange(pinned.SizeAfterBytes - pinned.FragmentationAfterBytes, Bytes, long.MaxValue);
        GC.KeepAlive(table);
    }
}
