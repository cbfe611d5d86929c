using System.Text;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Codec;
using OrleansKv.Storage;
using Xunit.Abstractions;

namespace OrleansKv.Storage.Tests;

/// <summary>What 'kv recover' reads from a data folder, whole or damaged.</summary>
/// <remarks>docs/storage.md, Reading a store for a recovery.</remarks>
public sealed class SalvageTests(ITestOutputHelper output) : IDisposable
{
    private const int Keys = 300;

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void The_keys_of_applications_are_recovered_whatever_the_clear_epoch()
    {
        var key = Applications.Stored("shop", Key.From("k"));
        using (var store = RocksStore.Open(_folder.Path, Samples.A))
        {
            store.Commit(new() { State = new(2, default) });
            var ballot = new Ballot(1000, Samples.A, 1, 1);
            store.Put(key, new Register(ballot, ballot, Live(revision: 5, "kept", expires: 0) with { Epoch = 0 }));
        }
        using var salvage = StoreSalvage.Open(_folder.Path);
        Assert.Equal(key, Assert.Single(salvage.Entries()).Key);
    }

    [Fact]
    public void A_locked_key_is_counted_and_has_the_write_that_its_slot_has_committed()
    {
        var (ballot, attempt) = (new Ballot(1000, Samples.A, 1, 1), new SlotExecution(Samples.A, 0, 7));
        var write = new LockedWrite(Value.FromText("new"), 0, new(new(1, 1), 6, false, 0));
        var record = LockCodec.WriteRecord(new Dictionary<Key, LockedWrite> { [Samples.Key(1)] = write });
        using (var store = RocksStore.Open(_folder.Path, Samples.A))
        {
            var locked = new Entry(1, 5, Value.FromText("old"), 0, 0, []) { Lock = new(attempt, 1) };
            store.Put(Samples.Key(1), new Register(ballot, ballot, locked));
            store.Put(Samples.Key(2), new Register(ballot, ballot, locked));
            store.Put(attempt.SlotKey, new Register(ballot, ballot, new(0, 8, record, 0, 0, [])));
        }
        using var salvage = StoreSalvage.Open(_folder.Path);
        Assert.Equal([write.Value, Value.FromText("old")], salvage.Entries().Select(found => found.Value.Value));
        Assert.Equal(2, salvage.Locks);
    }

    [Fact]
    public void A_whole_store_has_every_live_value_of_its_clear_epoch_and_is_left_as_it_is()
    {
        using (var store = RocksStore.Open(_folder.Path, Samples.A))
        {
            store.Put(Samples.Key(1), Samples.Accepted(900, "cleared"));
            store.Commit(new() { State = new(2, new(default, 40)) });
            var ballot = new Ballot(1000, Samples.A, 1, 1);
            store.Put(Samples.Key(2), new Register(ballot, ballot, Live(revision: 50, "kept", expires: 7_000)));
            store.Put(Samples.Key(3), new Register(ballot, ballot, Live(revision: 70, null, expires: 0)));
            store.Put(Samples.Key(4), Samples.PromisedOnly(5));
            // The tokens and the membership of the old cluster are not for a new one.
            Assert.True(Key.TryCreateAny("_/tokens", out var system, out _));
            store.Put(system, new Register(ballot, ballot, Live(revision: 60, "secret", expires: 0)));
        }
        var before = _folder.Content();
        var files = Directory.GetFiles(_folder.Path, "*", SearchOption.AllDirectories);
        using (var salvage = StoreSalvage.Open(_folder.Path))
        {
            var (key, entry) = Assert.Single(salvage.Entries());
            Assert.Equal((Samples.Key(2), 50, 7_000, "text/plain"),
                (key, entry.Revision, entry.ExpiresAt, entry.Value!.ContentType));
            Assert.Equal((900, 5, 0, null),
                (salvage.HighestRevision, salvage.Count, salvage.Unreadable, salvage.Loss));
            Assert.Equal(Samples.A, salvage.Found!.Identity.Node);
        }
        Assert.Equal(before, _folder.Content());
        Assert.Equal(files, Directory.GetFiles(_folder.Path, "*", SearchOption.AllDirectories));
    }

    [Theory, InlineData(false), InlineData(true)]
    public void The_commits_of_the_log_replace_the_flushed_rows(bool sweeps)
    {
        using (var store = RocksStore.Open(_folder.Path, Samples.A))
        {
            foreach (var i in new[] { 1, 3, 5, 7 }) store.Put(Samples.Key(i), Samples.Accepted(1, "flushed"));
            store.Flush();
            store.Put(Samples.Key(2), Samples.Accepted(2, "logged"));
            if (sweeps) store.Commit(new() { Survivors = [Samples.Key(3), Samples.Key(5), Samples.Key(7)] });
            foreach (var i in new[] { 0, 3, 4, 8 }) store.Put(Samples.Key(i), Samples.Accepted(2, "logged"));
            store.Put(Samples.Key(5), null);
        }

        using var salvage = StoreSalvage.Open(_folder.Path);
        (int Key, long Revision)[] expected = [(0, 2), (1, 1), (2, 2), (3, 2), (4, 2), (7, 1), (8, 2)];
        Assert.Equal(
            expected.Where(row => !sweeps || row.Key is not (1 or 2)).Select(
                row => (Samples.Key(row.Key), row.Revision)),
            salvage.Entries().Select(found => (found.Key, found.Value.Revision)));
        Assert.Equal((null, 0), (salvage.Loss, salvage.Unreadable));
    }

    /// <summary>After a power failure the sync mark may be too old to show the loss.</summary>
    [Fact]
    public void The_commits_behind_a_damaged_one_are_recovered_before_and_after_a_start()
    {
        using (var store = RocksStore.Open(_folder.Path, Samples.A))
        {
            File.Copy(_folder.Mark, _folder["older mark"]);
            store.Put(Samples.Key(0), Samples.Accepted(1, "damaged"));
            var end = Damage.EndOfRecords(_folder.Segments[0]);
            store.Put(Samples.Key(1), Samples.Accepted(1, "later"));
            Damage.Flip(_folder.Segments[0], end - 1, bit: 0);
        }
        File.Move(_folder["older mark"], _folder.Mark, overwrite: true);

        for (var start = 0; start < 2; start++)
        {
            using (var salvage = StoreSalvage.Open(_folder.Path))
            {
                Assert.Contains("are missing", salvage.Loss, StringComparison.Ordinal);
                Assert.Equal(Samples.Key(1), Assert.Single(salvage.Entries()).Key);
            }
            using var store = RocksStore.Open(_folder.Path, Samples.A);
            Assert.Contains("are missing", store.Loss, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_folder_that_a_node_uses_is_refused_and_so_is_one_without_a_store()
    {
        using var store = RocksStore.Open(_folder.Path, Samples.A);
        var used = Assert.Throws<StoreException>(() => StoreSalvage.Open(_folder.Path));
        Assert.Contains("is in use by a running node", used.Message, StringComparison.Ordinal);
        using var empty = new TempFolder();
        var none = Assert.Throws<StoreException>(() => StoreSalvage.Open(empty.Path));
        Assert.Contains("has no store", none.Message, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFileSystemEntries(empty.Path));
    }

    [Theory, Tier(2)]
    [MemberData(nameof(RotTests.Seeds), MemberType = typeof(RotTests))]
    public void What_is_readable_of_a_damaged_store_is_recovered_and_the_rest_is_reported(int seed)
    {
        const int Cases = 100;
        var random = new Random(seed);
        var live = Fill(random);
        var (read, refused, silent) = (0L, 0, 0);
        for (var i = 0; i < Cases; i++)
        {
            using var damaged = _folder.Copy();
            var what = $"seed {seed}, case {i}: {Damage.Any(random, damaged)}";
            try
            {
                using var salvage = StoreSalvage.Open(damaged.Path);
                var found = salvage.Entries().ToDictionary(pair => pair.Key, pair => pair.Value);
                foreach (var (key, entry) in found)
                    Assert.True(Encoding.UTF8.GetString(entry.Value!.Bytes.Span) == Text(key, entry.Revision), what);
                read += found.Keys.Count(live.ContainsKey);
                var isAll = live.All(pair => found.GetValueOrDefault(pair.Key)?.Revision == pair.Value);
                Assert.DoesNotContain("kv node replace", salvage.Loss ?? "", StringComparison.Ordinal);
                if (!isAll && salvage.Loss is null && salvage.Unreadable == 0) silent++;
            }
            catch (StoreException e)
            {
                Assert.DoesNotContain('\n', e.Message);
                refused++;
            }
        }
        output.WriteLine($"seed {seed}: {read} of {Cases * live.Count} values read, {refused} stores refused");
        Assert.Equal(0, silent);
        // How much one place of damage costs depends on how the store has arranged its files.
        Assert.InRange(read, Cases * live.Count / 2, Cases * live.Count);
    }

    private static Entry Live(long revision, string? text, long expires) => new(
        2, revision, text is null ? null : new(Encoding.UTF8.GetBytes(text), "text/plain"), expires, revision, []);

    private static string Text(Key key, long revision) => $"{key}/{revision}/{new string('x', (int)(revision % 400))}";

    /// <summary>Rows in several files, of all sizes, and in the log.</summary>
    /// <returns>The revisions of the keys that are not deleted.</returns>
    private Dictionary<Key, long> Fill(Random random)
    {
        var live = new Dictionary<Key, long>();
        using var store = RocksStore.Open(_folder.Path, Samples.A, Samples.Tiny);
        for (var revision = 1; revision <= 3 * Keys; revision++)
        {
            var key = Samples.Key(random.Next(Keys));
            var isDeleted = random.Next(5) == 0;
            store.Put(key, Samples.Accepted(revision, isDeleted ? null : Text(key, revision)));
            if (isDeleted) live.Remove(key);
            else live[key] = revision;
            if (revision % 200 == 0) store.Flush();
        }
        return live;
    }
}
