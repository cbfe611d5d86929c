using OrleansKv.Consensus;

namespace OrleansKv.Storage.Tests;

/// <summary>A start after a crash knows its keys without a pass over all rows.</summary>
public sealed class KeySummaryTests : IDisposable
{
    /// <summary>All records are in files of their own, so a scan depends on the filter for each.</summary>
    private static readonly StoreOptions Options = new() { BlobBytes = 1 };

    private static readonly string Megabyte = new('x', Limits.ValueBytes);

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory, Tier(2)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Counts_and_scans_are_right_immediately_after_each_of_many_crashes(int seed)
    {
        var (random, rows, folder) = (new Random(seed), new Dictionary<Key, bool>(), _folder);
        for (var life = 1; life <= 5; life++)
        {
            using var previous = folder == _folder ? null : folder;
            using var store = Open(folder);
            Assert.Equal(rows.Count(row => row.Value), store.Keys);
            Assert.Equal(life - 1, store.HighestRevision);
            Change(30);
            if (random.Next(2) == 0) WriteMegabytes(store, 17, _ => 0);
            store.Put(Large(0), null);
            Change(30);
            store.Flush();
            Assert.Equal(rows, store.ScanValues(KeySpan.All, descending: false, 1000).ToDictionary());
            if (life < 5) folder = folder.Copy();

            void Change(int count)
            {
                foreach (var key in random.GetItems([.. Samples.Keys(100)], count))
                {
                    Register? row = random.Next(4) switch
                    {
                        0 => null,
                        1 => Samples.PromisedOnly(life),
                        var kind => Samples.Accepted(life, kind == 2 ? "x" : null),
                    };
                    store.Put(key, row);
                    if (row is null) rows.Remove(key);
                    else rows[key] = row.HasValueIn(1);
                }
            }
        }
    }

    [Fact, Tier(2)]
    public async Task A_large_store_reads_only_its_last_rows_and_counts_in_the_background_without_the_file()
    {
        using (var store = Open(_folder))
        {
            WriteMegabytes(store, 140, i => i);
            await Poll.UntilAsync("it is saved", () => File.Exists(_folder[KeySummary.FileName]));
            using var crashed = _folder.Copy();
            using var restarted = Open(crashed);
            Assert.Equal(140, restarted.Keys);
        }
        File.Delete(_folder[KeySummary.FileName]);
        using var again = Open(_folder);
        Assert.Null(again.Keys);
        while (again.WarmUpStep()) { }
        Assert.Equal(140, again.Keys);
    }

    [Fact, Tier(2)]
    public void A_filter_in_which_crashes_have_left_many_erased_keys_is_rebuilt()
    {
        var erased = Samples.Keys(LiveKeys.MaxStale + 1).ToArray();
        using (var store = RocksStore.Open(_folder.Path, Samples.A))
        {
            store.Put([.. erased.Select(key => (key, (Register?)Samples.Accepted(1, (string?)null)))]);
            Assert.Equal(erased.Length, store.Tombstones);
        }
        var outdated = File.ReadAllBytes(_folder[KeySummary.FileName]);
        using (var store = RocksStore.Open(_folder.Path, Samples.A))
        {
            store.Put([.. erased.Select(key => (key, (Register?)null))]);
            store.Put(erased[0], Samples.Accepted(2, "x"));
        }
        File.WriteAllBytes(_folder[KeySummary.FileName], outdated);

        using var restarted = RocksStore.Open(_folder.Path, Samples.A);
        while (restarted.WarmUpStep()) { }
        Assert.True(restarted.IsKnownToHaveValue(erased[0]));
        Assert.Equal((1, 0), (restarted.Keys, restarted.Tombstones));
    }

    /// <summary>Release 0.4 must refuse such a row by its version: otherwise it reports damage.</summary>
    [Theory]
    [InlineData(DiskLevels.Totals - 1, false)]
    [InlineData(DiskLevels.Totals, true)]
    public void Totals_are_stored_only_once_no_older_release_can_come_back(int level, bool areStored)
    {
        StoreOpening.CreateEmpty(_folder.Path, Samples.A, StoreOptions.Default, FeatureLevel.First);
        using var store = RocksStore.Open(_folder.Path, Samples.A);
        store.Commit(new() { Level = level });
        Assert.Equal(areStored, MetaRow.Load(store.Database).State.Totals is not null);
        using var rows = store.Database.Meta.Rows();
        rows.Seek("last"u8);
        Assert.Equal(areStored, rows.Value[0] != RecordEnvelope.Version);
    }

    private static Key Large(int number) => Key.From($"large-{number}");

    private static void WriteMegabytes(RocksStore store, int count, Func<int, int> key)
    {
        for (var i = 0; i < count; i++) store.Put(Large(key(i)), Samples.Accepted(1, Megabyte));
    }

    private static RocksStore Open(TempFolder folder) => RocksStore.Open(folder.Path, Samples.A, Options);
}
