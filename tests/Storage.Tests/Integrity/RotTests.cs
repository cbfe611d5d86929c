using OrleansKv.Storage;
using Xunit.Abstractions;

namespace OrleansKv.Storage.Tests;

/// <summary>
/// Damage of any byte of any file of a stopped or running store: the store is refused, or says that it has lost
/// something, or fails when the damage is read, or has everything. It never shows an absent, an older or another row.
/// </summary>
[Tier(2)]
public sealed class RotTests(ITestOutputHelper output) : IDisposable
{
    private const int Keys = 120;

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    /// <summary>Seeds of 100 cases each. KV_ROT_SEEDS: how many, as in '40', or which, as in '41-80'.</summary>
    public static TheoryData<int> Seeds
    {
        get
        {
            int[] ends = [.. (Environment.GetEnvironmentVariable("KV_ROT_SEEDS") ?? "1").Split('-').Select(int.Parse)];
            var first = ends.Length == 1 ? 1 : ends[0];
            return [.. Enumerable.Range(first, ends[^1] - first + 1)];
        }
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Rot_is_never_silent(int seed)
    {
        var random = new Random(seed);
        using var model = Fill(random);
        var outcomes = new Dictionary<string, int>();
        for (var i = 0; i < 100; i++)
        {
            using var damaged = _folder.Copy();
            var what = Damage.Any(random, damaged);
            var outcome = Open(damaged, model, $"seed {seed}, case {i}: {what}");
            outcomes[outcome] = outcomes.GetValueOrDefault(outcome) + 1;
        }
        output.WriteLine($"stopped, seed {seed}: {string.Join(", ", outcomes)}");
        // Most of it is noticed; what is not noticed was no longer used.
        Assert.True(outcomes.GetValueOrDefault("whole") < 75, string.Join(", ", outcomes));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(300)]
    public void A_truncated_barrier_is_written_again(int length)
    {
        using var model = Fill(new(1));
        var barrier = File.ReadAllBytes(_folder["store.db"]);
        File.WriteAllBytes(_folder["store.db"], barrier[..length]);
        Assert.Equal("whole", Open(_folder, model, "a truncated store.db"));
        Assert.Equal(barrier, File.ReadAllBytes(_folder["store.db"]));
    }

    /// <summary>
    /// The files are damaged under an open store, which is then read, listed, written, scrubbed and opened again.
    /// </summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    public void Rot_under_an_open_store_is_never_silent(int seed)
    {
        var random = new Random(seed);
        using var model = Fill(random);
        var outcomes = new Dictionary<string, int>();
        for (var i = 0; i < 100; i++)
        {
            using var run = new RunningRot(_folder, model, random, $"seed {seed}, case {i}");
            var outcome = run.Run();
            outcomes[outcome] = outcomes.GetValueOrDefault(outcome) + 1;
        }
        output.WriteLine($"running, seed {seed}: {string.Join(", ", outcomes)}");
        Assert.True(outcomes.Where(o => o.Key.StartsWith("met", StringComparison.Ordinal)).Sum(o => o.Value) > 4,
            string.Join(", ", outcomes));
    }

    [Fact]
    public void A_log_that_is_missing_or_older_is_a_loss()
    {
        using var model = new MemoryStore(Samples.A, Guid.NewGuid());
        using var store = RocksStore.Open(_folder.Path, Samples.A);
        store.PutAll(Samples.Keys(20), 1, "early");
        using var early = _folder.Copy();
        store.PutAll(Samples.Keys(20), 2, "late");
        using var late = _folder.Copy();
        foreach (var log in late.Segments) File.Delete(log);
        AssertLost(late);
        using var mixed = _folder.Copy();
        foreach (var log in early.Segments)
            File.Copy(log, Path.Combine(mixed.Database, Path.GetFileName(log)), overwrite: true);
        AssertLost(mixed);
    }

    [Fact]
    public void A_missing_sync_mark_is_a_loss_and_the_loss_is_durable()
    {
        RocksStore.Open(_folder.Path, Samples.A).Dispose();
        File.Delete(_folder.Mark);
        for (var i = 0; i < 2; i++)
        {
            using var store = RocksStore.Open(_folder.Path, Samples.A);
            Assert.Contains("store.mark", store.Loss, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_torn_commit_that_was_never_acknowledged_is_no_loss()
    {
        using var store = RocksStore.Open(_folder.Path, Samples.A);
        store.PutAll(Samples.Keys(20), 1, "kept");
        using var before = _folder.Copy();
        store.PutAll(Samples.Keys(20), 2, "torn");
        using var torn = _folder.Copy();
        File.Copy(before.Mark, torn.Mark, overwrite: true); // the sync mark is written after the sync
        Damage.Flip(torn.Segments[0], Damage.EndOfRecords(torn.Segments[0]) - 1, bit: 0);
        using var reopened = RocksStore.Open(torn.Path, Samples.A);
        Assert.Null(reopened.Loss);
        Assert.Equal(20, reopened.LastChange);
        Assert.All(Samples.Keys(20), key => Assert.Equal(Samples.Accepted(1, "kept"), reopened.Read(key)));
    }

    [Fact]
    public void Rot_in_a_log_that_is_written_over_an_older_one_is_a_loss()
    {
        using var store = RocksStore.Open(_folder.Path, Samples.A, Samples.Tiny);
        for (var i = 1; i <= 25; i++) store.Put(Samples.Key(0), Samples.Accepted(i, "earlier")); // into the third lap
        store.Flush();
        using var before = _folder.Copy();
        store.PutAll(Samples.Keys(20), 5, "late");
        using var after = _folder.Copy();
        var (log, at) = Overwritten(before, after);
        for (var i = 0; i < at.Length; i += at.Length / 40)
        {
            using var damaged = after.Copy();
            var bytes = File.ReadAllBytes(damaged[log]);
            bytes[at[i]] ^= 0x10;
            File.WriteAllBytes(damaged[log], bytes);
            AssertLost(damaged);
        }
        using var reopened = RocksStore.Open(after.Path, Samples.A, Samples.Tiny);
        Assert.Null(reopened.Loss);
        Assert.All(Samples.Keys(20), key => Assert.Equal(Samples.Accepted(5, "late"), reopened.Read(key)));
    }

    /// <returns>The segment that has other bytes now but is no longer, and where they are, except padding.</returns>
    private static (string Log, int[] At) Overwritten(TempFolder before, TempFolder after)
    {
        foreach (var log in after.Segments)
        {
            var name = Path.GetRelativePath(after.Path, log);
            var (old, now) = (File.ReadAllBytes(before[name]), File.ReadAllBytes(log));
            int[] at = [.. Enumerable.Range(0, now.Length).Where(i => old[i] != now[i] && now[i] != 0)];
            if (at.Length == 0) continue;
            Assert.Equal(old.Length, now.Length);
            return (name, at);
        }
        throw new InvalidOperationException("No log was written.");
    }

    private static void AssertLost(TempFolder folder)
    {
        try
        {
            using var store = RocksStore.Open(folder.Path, Samples.A);
            Assert.NotNull(store.Loss);
        }
        catch (StoreException)
        {
            // Refused: as good.
        }
    }

    private static string Open(TempFolder folder, MemoryStore model, string what)
    {
        try
        {
            using var store = RocksStore.Open(folder.Path, Samples.A, Samples.Tiny);
            if (store.Loss is not null) return "lost";
            Operations.AssertSame(model, store, what);
            return "whole";
        }
        catch (StoreException)
        {
            return "refused";
        }
    }

    /// <summary>Rows in several files, in the log and in memory; some erased, some only promised.</summary>
    private MemoryStore Fill(Random random)
    {
        using var store = RocksStore.Open(_folder.Path, Samples.A, Samples.Tiny);
        var model = new MemoryStore(Samples.A, store.Identity.DiskId);
        for (var i = 0; i < Keys; i++)
        {
            var batch = Operations.RandomBatch(random, revision: i + 1);
            store.Commit(batch);
            model.Commit(batch);
            if (i % 40 == 39 && i < Keys - 1) store.Flush();
        }
        return model;
    }
}
