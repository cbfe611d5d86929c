using OrleansKv.TestKit.Stores;

namespace OrleansKv.Storage.Tests;

/// <summary>What spares a store the reads of rows that no client uses.</summary>
public sealed class CopyTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void A_sorted_copy_finds_every_row_between_absent_keys_also_one_of_the_last_commit()
    {
        using var store = RocksStore.Open(_folder.Path, Samples.A, Samples.Tiny);
        store.PutAll([Samples.Key(3), Samples.Key(4), Samples.Key(8)], 1, "x");
        Assert.Equal([3, 4, 8], Found());
        store.PutAll([Samples.Key(0), Samples.Key(11)], 2, "y");
        Assert.Equal([0, 3, 4, 8, 11], Found());
        Assert.Equal(5, store.Count);

        int[] Found() => [.. Enumerable.Range(0, 20).Where(i => store.ReadToCopy(Samples.Key(i), true) is not null)];
    }

    [Fact]
    public void A_store_of_large_records_loads_its_ballots_after_a_start_and_never_an_outdated_one()
    {
        var (options, keys) = (Samples.Tiny with { BallotFingerprints = 4096 }, Samples.Keys(100).ToArray());
        var (first, second) = (Samples.Accepted(1, "").Accepted, Samples.Accepted(2, "").Accepted);
        using (var old = RocksStore.Open(_folder.Path, Samples.A, options))
        {
            foreach (var key in keys) old.PutAll([key], 1, new Random(1).GetHexString(4000));
            old.Flush();
        }
        using var store = RocksStore.Open(_folder.Path, Samples.A, options);
        Assert.False(store.IsKnownToHold(keys[0], first, 1));
        while (store.WarmUpStep()) { }
        Assert.InRange(Samples.Keys(100).Count(key => store.IsKnownToHold(key, first, 1)), 95, 100);

        var cache = new RowCache(8192, 4096);
        cache.LoadBallots(1, (since, limit) =>
        {
            var page = store.Changes(since, limit);
            cache.Replace(keys[0], null);
            cache.Replace(keys[1], new(keys[1], Samples.Accepted(2, "y"), 200));
            return page;
        });
        Assert.Equal(
            (false, false, true, true),
            (cache.Holds(keys[0], first, 1), cache.Holds(keys[1], first, 1), cache.Holds(keys[1], second, 1),
                cache.Holds(keys[2], first, 1)));
    }
}
