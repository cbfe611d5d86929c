using OrleansKv.Consensus;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Storage.Tests;

/// <remarks>docs/internals/protocol/deletion.md, rule R65.</remarks>
public sealed class SweepTests : IDisposable
{
    private const int Rows = 3000;

    private static readonly Key Own = Key.TryCreateAny("_/tokens", out var key, out _) ? key : default;

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_clear_erases_all_rows_but_system_keys_and_forgets_no_promise_and_no_revision()
    {
        var system = Samples.Accepted(5, "kept");
        system = system with { Entry = system.Entry! with { Epoch = ClearEpochs.OfSystemKeys } };
        var promised = Samples.PromisedOnly(900);
        var store = RocksStore.Open(_folder.Path, Samples.A);
        store.PutAll(Samples.Keys(Rows), revision: 70, new string('v', 1000));
        store.Put((Own, system), (Samples.Key(Rows), promised));
        store.Flush();
        var change = store.Changes(0, int.MaxValue).Single(changed => changed.Key == Own);
        Assert.NotNull(store.Read(Samples.Key(1))); // it is cached
        var erasures = store.Erasures;
        using (var replica = new Replica(store, e => Assert.Fail(e.Message)))
        {
            await replica.HandleCopyAsync(new Request.InstallEpoch(2), 0);
            await Poll.UntilAsync("the rows are erased", () => store.Count == 1);
            Assert.False(store.IsKnownToHaveValue(Samples.Key(2), erasures)); // a scan has found it just before
            await Poll.UntilAsync("the cache is emptied", () => store.Read(Samples.Key(1)) is null);
            await Poll.UntilAsync("their space is returned", () => store.Database.RegisterBytes < 100_000);
        }

        using var again = RocksStore.Open(_folder.Path, Samples.A);
        Assert.Equal(new Floor(promised.Promised, 70), again.State.Floor);
        Assert.Equal(system, again.Read(Own));
        Assert.Equal([change], again.Changes(0, 10));
        using var scrub = again.BeginScrub();
        while (scrub.Step(out _)) Assert.Null(again.Loss);
        Assert.Equal(1, scrub.Rows);
    }

    /// <summary>A watch that is resumed from before it must begin again.</summary>
    [Fact]
    public void The_erasure_of_a_deleted_key_of_an_application_is_noted()
    {
        using var store = RocksStore.Open(_folder.Path, Samples.A);
        var (key, deleted) = (Applications.Stored("shop", Key.From("k")), Samples.Accepted(1, (string?)null));
        store.Put(key, deleted with { Entry = deleted.Entry! with { Epoch = ClearEpochs.OfSystemKeys } });
        var change = store.LastChange;
        store.Put(key, null);
        Assert.Equal(change, store.ErasedUpTo);
    }

    [Fact]
    public void An_erasure_is_noted_as_soon_as_its_tombstone_is_missing_from_the_changes()
    {
        using var store = RocksStore.Open(_folder.Path, Samples.A);
        var key = Applications.Stored("shop", Key.From("k"));
        var deleted = Samples.Accepted(1, (string?)null);
        store.Put(key, deleted with { Entry = deleted.Entry! with { Epoch = ClearEpochs.OfSystemKeys } });
        var change = store.LastChange;
        var beforePublishing = (Changes: -1, ErasedUpTo: -1L);
        store.Synced = _ => beforePublishing = (store.Changes(0, 10).Count, store.ErasedUpTo);
        store.Put(key, null);
        Assert.Equal(0, beforePublishing.Changes);
        Assert.Equal(change, beforePublishing.ErasedUpTo);
    }

    [Fact]
    public void A_nearly_full_disk_is_not_swept_if_much_would_be_written_again()
    {
        using var store = new MemoryStore(Samples.A, Guid.NewGuid()) { Sweeps = true, Room = DiskRoom.Full };
        store.Put(Own, Samples.Accepted(1, new string('v', 200_000)));
        Assert.Null(Sweep.Plan(store, new() { State = store.State with { Epoch = 2 } }));
        store.Room = DiskRoom.Ample;
        Assert.NotNull(Sweep.Plan(store, new() { State = store.State with { Epoch = 2 } }));
    }

    [Fact]
    public void A_store_is_not_swept_before_all_its_rows_are_known()
    {
        StoreOpening.CreateEmpty(_folder.Path, Samples.A, StoreOptions.Default, DiskLevels.Totals - 1);
        using (var first = RocksStore.Open(_folder.Path, Samples.A)) first.PutAll(Samples.Keys(Rows), 70, "v");
        using var store = RocksStore.Open(_folder.Path, Samples.A);
        var clear = new StoreBatch { State = store.State with { Epoch = 2 } };
        Assert.Null(Sweep.Plan(store, clear));
        while (store.WarmUpStep()) Assert.Null(store.Highest);
        Assert.NotNull(Sweep.Plan(store, clear));
        Assert.Equal(70, clear.State.Value.Floor.Revision);
    }
}
