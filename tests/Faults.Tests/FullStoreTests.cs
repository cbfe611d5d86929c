using System.Diagnostics;
using OrleansKv.Consensus;
using OrleansKv.Storage;
using Xunit.Abstractions;

namespace OrleansKv.Faults;

/// <summary>One store on a small disk that is filled beyond its reserve.</summary>
/// <remarks>docs/storage.md, Room on the disk.</remarks>
public sealed class FullStoreTests(ITestOutputHelper output) : IDisposable
{
    private const int MiB = 1 << 20;
    private const int LargeBytes = 10_000;

    /// <summary>Two thirds of the reserve.</summary>
    private const int Left = 10 * MiB;

    private static readonly NodeId A = NodeId.Parse("A");

    private readonly TestDisk _disk = new(300);
    private long _revision;

    public void Dispose() => _disk.Dispose();

    /// <param name="isErased">As deleted keys are after ten minutes; before that, they leave tombstones.</param>
    [DiskTheory]
    [InlineData(200, MiB / 2, false)]
    [LongData(300_000, 100, true)]
    public async Task Removing_every_other_key_makes_room(int keys, int bytes, bool isErased)
    {
        using var store = RocksStore.Open(Path.Combine(_disk.Folder, "data"), A);
        foreach (var some in Split(Enumerable.Range(0, keys), bytes)) Put(store, some, () => Accepted(bytes));
        await FillAsync(store);

        foreach (var some in Split(Enumerable.Range(0, keys / 2).Select(i => 2 * i), bytes))
            Put(store, some, () => isErased ? null : Accepted(null));
        var took = await Poll.UntilAsync("there is room", () => store.Room == DiskRoom.Ample, 2 * Poll.Patience);
        output.WriteLine($"There was room after {took.TotalSeconds:0.0} s.");
    }

    /// <summary>Small values are in the sorted levels, whose compactions need room themselves.</summary>
    [DiskFact, Tier(3)]
    public async Task Deletes_make_room_after_small_values_in_random_order_have_filled_the_disk()
    {
        using var store = RocksStore.Open(Path.Combine(_disk.Folder, "data"), A, new() { HasBallast = true });
        var (random, keys) = (new Random(1), new List<int>());
        while (true)
        {
            await Poll.UntilAsync("compaction catches up", () => store.Room < DiskRoom.Full || IsUsedUp());
            if (IsUsedUp())
            {
                await Together.Callers.HoldAsync(2); // a compaction in progress returns what it has taken
                if (IsUsedUp()) break;
                continue;
            }
            keys.AddRange(Enumerable.Range(0, 64).Select(_ => random.Next()));
            await Task.Run(() => Put(store, keys[^64..].Distinct(), () => Accepted(1500))).Soon();
        }

        foreach (var some in keys.Take(keys.Count / 4).Distinct().Chunk(64)) Put(store, some, () => Accepted(null));
        await Poll.UntilAsync("there is room", () => store.Room == DiskRoom.Ample, 2 * Poll.Patience);

        bool IsUsedUp() => store.Room >= DiskRoom.Full && store.Use.FreeBytes < 2 * Left;
    }

    /// <summary>Compactions still return space meanwhile, so it is filled until that has ended for a second.</summary>
    private async Task FillAsync(RocksStore store)
    {
        var since = Stopwatch.GetTimestamp();
        await Poll.UntilAsync("the disk stays full", () =>
        {
            if (_disk.FillUp(Left)) since = Stopwatch.GetTimestamp();
            return Stopwatch.GetElapsedTime(since) > TimeSpan.FromSeconds(1);
        });
        Assert.NotEqual(DiskRoom.Ample, store.Room);
    }

    private static IEnumerable<int[]> Split(IEnumerable<int> keys, int bytes) =>
        keys.Chunk(bytes > LargeBytes ? 1 : 1000);

    private static void Put(RocksStore store, IEnumerable<int> keys, Func<Register?> register)
    {
        var batch = new StoreBatch();
        foreach (var key in keys) batch.Rows.Add(Key.From($"key-{key:d9}"), register());
        store.Commit(batch);
    }

    private Register Accepted(int? bytes)
    {
        var ballot = new Ballot(++_revision, A, 1, 1);
        Value? value = null;
        if (bytes is { } length)
        {
            var random = new byte[length];
            new Random((int)_revision).NextBytes(random);
            value = new(random, Value.Binary);
        }
        return new(ballot, ballot, new(1, _revision, value, 0, _revision - 1, []));
    }
}
