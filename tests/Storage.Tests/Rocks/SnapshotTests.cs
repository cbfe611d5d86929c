using Microsoft.Extensions.Time.Testing;
using OrleansKv.Consensus;

namespace OrleansKv.Storage.Tests;

/// <remarks>docs/storage.md, Snapshots.</remarks>
public sealed class SnapshotTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void A_snapshot_keeps_its_rows_and_its_state_through_writes_erasures_a_sweep_and_a_compaction()
    {
        using var store = RocksStore.Open(_folder.Path, Samples.A, Samples.Tiny);
        var large = new string('x', 500);
        store.PutAll(Samples.Keys(50), 1, large);
        using var snapshot = store.Snapshot();
        store.PutAll(Samples.Keys(80), 2, "later");
        store.PutAll(Samples.Keys(10), 3, null);
        store.Commit(new() { State = new(2, new(default, 9)) });
        store.Commit(new() { Survivors = [Samples.Key(20)] });
        store.Database.Compact(share: 1, spare: long.MaxValue);

        Assert.Equal(ReplicaState.Initial, snapshot.State);
        Assert.Equal(Samples.Keys(50).Select(key => (key, Samples.Accepted(1, large))), Rows(snapshot, KeySpan.All));
        Assert.Equal([(Samples.Key(20), Samples.Accepted(2, "later"))], Rows(store, KeySpan.All));
        var two = new KeySpan(Samples.Key(3).Text, Samples.Key(5).Text);
        Assert.Equal([Samples.Key(4), Samples.Key(3)], Rows(snapshot, two, descending: true).Select(row => row.Key));
    }

    [Fact]
    public async Task A_snapshot_that_is_taken_during_commits_has_the_state_of_its_rows()
    {
        using var store = RocksStore.Open(_folder.Path, Samples.A);
        var writing = Task.Run(() =>
        {
            for (var revision = 1; revision <= 100; revision++)
            {
                var batch = new StoreBatch { State = new(1, new(default, revision)) };
                foreach (var key in Samples.Keys(3)) batch.Rows[key] = Samples.Accepted(revision, "x");
                store.Commit(batch);
            }
        });
        do
        {
            var before = store.State.Floor.Revision;
            using var snapshot = store.Snapshot();
            var floor = snapshot.State.Floor.Revision;
            Assert.InRange(floor, before, 100);
            Assert.All(Rows(snapshot, KeySpan.All), row => Assert.Equal(floor, row.Row.Entry!.Revision));
        }
        while (!writing.IsCompleted);
        await writing;
    }

    [Fact]
    public void A_snapshot_may_be_disposed_while_it_is_read_and_after_its_store()
    {
        var store = RocksStore.Open(_folder.Path, Samples.A);
        store.PutAll(Samples.Keys(3), 1, "x");
        var (first, second) = (store.Snapshot(), store.Snapshot());
        first.Visit(KeySpan.All, descending: false, (_, _) =>
        {
            first.Dispose();
            return true;
        });
        Assert.Empty(Rows(first, KeySpan.All));
        Assert.True(store.Database.HasSnapshotsUpTo(store.Database.LastSnapshot));
        store.Dispose();
        Assert.False(store.Database.HasSnapshotsUpTo(store.Database.LastSnapshot));
        second.Dispose();
        Assert.False(first.IsOpen || second.IsOpen);
    }

    [Theory]
    [InlineData(1000, 500, false)]
    [InlineData(100, 100, false)]
    [InlineData(100, 95, false)]
    [InlineData(100, 80, true)]
    [InlineData(1000, 150, true)]
    public void Its_space_is_needed_if_the_disk_is_nearly_full_and_has_less_room_than_before(
        long before, long now, bool isNeeded)
    {
        var (free, time) = (before, new FakeTimeProvider());
        var reserve = new DiskReserve(new() { ReserveBytes = 160, Time = time }, () => new(0, free, 10_000));
        var left = reserve.Left;
        free = now;
        time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(isNeeded, reserve.HasShrunkSince(left));
    }

    private static List<(Key Key, Register Row)> Rows(IRows source, KeySpan span, bool descending = false)
    {
        var rows = new List<(Key, Register)>();
        source.Visit(span, descending, (key, row) =>
        {
            rows.Add((key, row));
            return true;
        });
        return rows;
    }
}
