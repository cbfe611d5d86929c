using OrleansKv.Consensus;
using OrleansKv.TestKit.Stores;

namespace OrleansKv.Storage.Tests;

/// <summary>The number of keys that people see in the status: those that have a value.</summary>
public sealed class LiveKeysTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void The_keys_of_applications_are_counted_apart_also_after_a_start()
    {
        CreateWithoutTotals();
        var keys = Samples.Keys(4).Select(key => Applications.Stored("shop", key)).ToArray();
        using (var store = Open())
        {
            var row = Samples.Accepted(1, "x");
            store.Put(Samples.Key(0), row);
            foreach (var key in keys)
                store.Put(key, row with { Entry = row.Entry! with { Epoch = ClearEpochs.OfSystemKeys } });
            store.Put(keys[0], Samples.Accepted(2, (string?)null));
            Assert.Equal((1, 3), (store.Keys, store.ApplicationKeys));
        }
        using var reopened = Open();
        Assert.Null(reopened.ApplicationKeys);
        while (reopened.WarmUpStep()) { }
        Assert.Equal((1, 3), (reopened.Keys, reopened.ApplicationKeys));
    }

    [Fact]
    public void Only_keys_with_a_value_are_counted()
    {
        using var store = Open();
        store.PutAll(Samples.Keys(5), 1, "x");
        store.Put(Samples.Key(0), Samples.Accepted(2, (string?)null));
        store.Put(Samples.Key(9), Samples.PromisedOnly(1));
        store.Put(Samples.Key(1), Samples.Accepted(2, "changed"));
        store.Put(Samples.Key(2), null);
        Assert.Equal((3, 5), (store.Keys, store.Count));

        var batch = new StoreBatch { State = store.State with { Epoch = 2 } };
        store.Commit(batch);
        Assert.Equal(0, store.Keys);
    }

    [Fact]
    public async Task After_a_start_the_rows_are_counted_while_they_change()
    {
        CreateWithoutTotals();
        using (var store = Open())
        {
            for (var i = 0; i < 3000; i += 500) store.PutAll(Samples.Keys(3000).Skip(i).Take(500), 1, "x");
            store.PutAll(Samples.Keys(700), 2, null);
        }
        using var reopened = Open();
        Assert.Null(reopened.Keys);
        var random = new Random(1);
        var isCounted = false;
        var writing = Task.Run(() =>
        {
            for (var revision = 3; !Volatile.Read(ref isCounted) || revision < 500; revision++)
            {
                var text = random.Next(2) == 0 ? null : "y";
                reopened.Put(Samples.Key(random.Next(4000)), Samples.Accepted(revision, text));
            }
        });
        while (reopened.WarmUpStep()) { }
        Volatile.Write(ref isCounted, true);
        await writing;
        var live = Samples.Keys(4000).Count(key => reopened.Read(key)?.Entry is { IsTombstone: false });
        Assert.Equal(live, reopened.Keys);
    }

    [Fact]
    public void The_highest_revision_covers_tombstones_applications_and_the_floor_but_not_the_stores_own_keys()
    {
        CreateWithoutTotals();
        using (var store = Open())
        {
            store.Put(Samples.Key(0), Samples.Accepted(5, (string?)null));
            Assert.Equal(5, store.HighestRevision);
            store.Put(Applications.Stored("shop", Samples.Key(0)), Samples.Accepted(7, (string?)null));
            Assert.True(Key.TryCreateAny("_/tokens", out var tokens, out _));
            store.Put(tokens, Samples.Accepted(99, "x"));
            Assert.Equal(7, store.HighestRevision);
        }
        using (var store = Open())
        {
            Assert.Null(store.HighestRevision);
            while (store.WarmUpStep()) { }
            Assert.Equal(7, store.HighestRevision);
            store.Commit(new() { State = store.State with { Floor = new(default, 9) } });
        }
        using var reopened = Open();
        while (reopened.WarmUpStep()) { }
        Assert.Equal(9, reopened.HighestRevision);
    }

    [Fact]
    public void A_start_after_a_stop_knows_what_reading_all_rows_would_show_and_ignores_any_other_summary()
    {
        var (file, keys) = (_folder[KeySummary.FileName], Samples.Keys(KeySummary.MinRows).ToArray());
        CreateWithoutTotals();
        using (var store = OpenLarge())
        {
            store.PutAll(keys, 1, "x");
            // It is too long to be stored with its key, like a value.
            store.Put(Key.From(new('t', 200)), Samples.Accepted(9, (string?)null));
        }
        var outdated = File.ReadAllBytes(file);
        object known;
        using (var store = OpenLarge())
        {
            Assert.Equal((keys.Length, 9), (store.Keys, store.HighestRevision));
            Assert.False(Assert.Single(store.ScanValues(KeySpan.OfPrefix("tt"), false, 9)).HasValue);
            store.Put(keys[0], Samples.Accepted(2, (string?)null));
            known = Known(store);
        }
        using (var store = OpenLarge()) Assert.Equal(known, Known(store));
        byte[] damaged = [.. File.ReadAllBytes(file)[..^1]];
        foreach (var other in new[] { damaged, outdated, [] })
        {
            File.WriteAllBytes(file, other);
            using var store = OpenLarge();
            Assert.Null(store.Keys);
            while (store.WarmUpStep()) { }
            Assert.Equal(known, Known(store));
        }

        RocksStore OpenLarge() => RocksStore.Open(_folder.Path, Samples.A, new() { BlobBytes = 128 });

        static object Known(RocksStore store) =>
            (store.Keys, store.ApplicationKeys, store.Highest, store.HighestOfAll, store.HighestRevision);
    }

    [Fact]
    public async Task A_store_that_was_loaded_from_a_backup_knows_its_keys_at_its_first_start()
    {
        var names = Samples.Keys(KeySummary.MinRows).Select(key => key.Text).Append("_/apps/shop/k");
        var file = await BackupFiles.WriteAsync(_folder["backup"], 7, [.. names.Select(key => BackupFiles.Entry(key))]);
        using var reader = await Backups.BackupReader.OpenAsync(file, null, _folder.Path, default);
        using var folder = LockedStore.Lock(_folder["data"]);
        folder.Load(Samples.A, reader.Header, reader.Entries());
        using var store = folder.Open(Samples.A);
        Assert.Equal((KeySummary.MinRows, 1, 8), (store.Keys, store.ApplicationKeys, store.HighestRevision));
    }

    /// <summary>The store of an older release, whose rows are counted after each start.</summary>
    private void CreateWithoutTotals() =>
        StoreOpening.CreateEmpty(_folder.Path, Samples.A, StoreOptions.Default, DiskLevels.Totals - 1);

    private RocksStore Open() => RocksStore.Open(_folder.Path, Samples.A, Samples.Tiny);
}
