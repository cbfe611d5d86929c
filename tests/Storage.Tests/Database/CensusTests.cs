using OrleansKv.Consensus;

namespace OrleansKv.Storage.Tests;

/// <remarks>docs/internals/protocol/listing.md, R129.</remarks>
public sealed class CensusTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly Random _random = new(1);
    private long _revision;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void The_census_of_each_commit_is_that_of_its_rows_across_starts_clears_and_sweeps()
    {
        for (var start = 0; start < 4; start++)
        {
            using var store = Open();
            for (var commit = 0; commit < 60; commit++)
            {
                Change(store);
                if (commit % 25 == 24)
                    store.Commit(new() { State = store.State with { Epoch = store.State.Epoch + 1 } });
                if (commit == 49 && start % 2 == 0) store.Commit(new() { Survivors = [Samples.Key(1), Shop(2)] });
                AssertExact(store);
            }
        }
    }

    [Fact]
    public async Task A_store_that_had_rows_before_level_5_finds_its_census_while_it_changes_and_keeps_it()
    {
        StoreOpening.CreateEmpty(_folder.Path, Samples.A, StoreOptions.Default, DiskLevels.Censuses - 1);
        using (var old = Open())
        {
            old.PutAll(Samples.Keys(2500), 1, "x");
            using var snapshot = old.Snapshot();
            Assert.Equal((null, null), (snapshot.TryGetCensus(), old.TryGetAllHeads()));
        }
        using (var store = Open())
        {
            store.Commit(new() { Level = DiskLevels.Censuses });
            Assert.Null(store.TryGetAllHeads());
            await Poll.UntilAsync("the census is whole", () =>
            {
                Change(store);
                return store.TryGetAllHeads() is not null;
            });
            AssertExact(store);
            Change(store);
        }
        using var again = Open();
        AssertExact(again);
    }

    private static void AssertExact(RocksStore store)
    {
        using var snapshot = store.Snapshot();
        var expected = KeyCensus.Of(snapshot)!.Value;
        Assert.Equal((expected, expected.Heads), (snapshot.TryGetCensus(), store.TryGetAllHeads()));
        while (store.WarmUpStep()) { }
        Assert.Equal(store.Keys, expected.Values);
    }

    private static Key Shop(int number) => Applications.Stored("shop", Samples.Key(number));

    private RocksStore Open() =>
        RocksStore.Open(_folder.Path, Samples.A, Samples.Tiny with { BallotFingerprints = 999 });

    /// <summary>Values, tombstones, locks, promises and erasures; some rows are overwritten unread.</summary>
    private void Change(RocksStore store)
    {
        var batch = new StoreBatch();
        foreach (var number in Enumerable.Range(0, 8).Select(_ => _random.Next(60)).Distinct())
        {
            var key = number % 10 == 2 ? Shop(number) : Samples.Key(number);
            var (epoch, row) = (ClearEpochs.Of(key, store.State.Epoch), Samples.Accepted(++_revision, "x"));
            var entry = row.Entry! with
            {
                Epoch = epoch,
                Value = _random.Next(3) == 0 ? null : row.Entry!.Value,
                Lock = _random.Next(5) == 0 ? new(new(Samples.A, 0, 1), 1) : null,
            };
            if (store.ReadOnce(key) is { } held) store.ReadToOverwrite(key, held.Accepted, epoch);
            batch.Rows[key] = _random.Next(8) switch
            {
                0 => null,
                1 => Samples.PromisedOnly(_revision),
                _ => row with { Entry = entry },
            };
        }
        store.Commit(batch);
    }
}
