using Microsoft.Extensions.Time.Testing;
using OrleansKv.TestKit.Processes;

namespace OrleansKv.Storage.Tests;

/// <summary>Files of a store that cleanups and rotations of log files remove, while it runs and after a stop.</summary>
public sealed class FileCheckTests : IDisposable
{
    private const int Keys = 10;

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [UnixFact]
    public void A_lost_log_is_replaced_without_a_loss()
    {
        Action<string>[] losses = [File.Delete, log => File.WriteAllBytes(log, []), Rotate];
        using var store = Open(_folder);
        var revision = 0;
        foreach (var lose in losses)
            foreach (var writesMeanwhile in new[] { false, true })
            {
                store.PutAll(Samples.Keys(Keys), ++revision, "before");
                Assert.False(store.CheckFiles());
                lose(_folder.Segments[revision % 2]);
                if (writesMeanwhile) store.PutAll(Samples.Keys(Keys), ++revision, "meanwhile");
                Assert.True(store.CheckFiles());
                using var crashed = _folder.Copy();
                AssertWhole(crashed, revision);
            }
    }

    [UnixFact]
    public void An_empty_log_is_replaced_too()
    {
        using var store = Open(_folder);
        store.Flush();
        File.Delete(Logs()[0]);
        Assert.True(store.CheckFiles());
        Rotate(Logs()[0]);
        store.PutAll(Samples.Keys(Keys), 1, "into the rotated file");
        Assert.True(store.CheckFiles());
        using var crashed = _folder.Copy();
        AssertWhole(crashed, 1);
    }

    [UnixFact]
    public void A_cleanup_of_all_log_files_touches_no_data()
    {
        for (var revision = 1; revision <= 3; revision++)
        {
            using var store = Open(_folder);
            store.PutAll(Samples.Keys(Keys), revision, "before");
            Array.ForEach(Directory.GetFiles(_folder.Database, "*.log"), File.Delete);
            Assert.False(store.CheckFiles());
            using (var scrub = store.BeginScrub())
                while (scrub.Step(out _)) Assert.InRange(scrub.Progress, 0, 1);
            store.PutAll(Samples.Keys(Keys), revision + 10, "after");
            Assert.False(store.CheckFiles());

            using var crashed = _folder.Copy();
            using (var salvage = StoreSalvage.Open(crashed.Path)) Assert.Null(salvage.Loss);
            AssertWhole(crashed, revision + 10);
        }
    }

    [Fact]
    public void A_clean_stop_leaves_no_value_in_the_log()
    {
        using (var store = Open(_folder))
        {
            for (var revision = 1; revision <= 30; revision++) store.PutAll(Samples.Keys(Keys), revision, "secret");
            store.FlushForStop();
        }
        Assert.All(Logs(), log => Assert.Equal(-1, File.ReadAllBytes(log).AsSpan().IndexOf("secret"u8)));
    }

    [UnixFact]
    public void A_clean_stop_needs_no_log()
    {
        for (var revision = 1; revision <= 2; revision++)
        {
            using (var store = Open(_folder))
            {
                store.PutAll(Samples.Keys(Keys), revision, "value");
                if (revision == 2) Array.ForEach(Logs(), File.Delete);
                store.FlushForStop();
            }
            Array.ForEach(Logs(), File.Delete);
            using (var salvage = StoreSalvage.Open(_folder.Path))
                Assert.Equal((null, Keys), (salvage.Loss, salvage.Entries().Count()));
            AssertWhole(_folder, revision);
        }
    }

    /// <summary>The last check of the files hangs when it opens one, which is a named pipe without a writer.</summary>
    [LinuxFact]
    public async Task A_stop_does_not_wait_for_a_disk_that_hangs()
    {
        var store = Open(_folder);
        store.PutAll(Samples.Keys(Keys), 1, "value");
        var current = Path.Combine(_folder.Database, "CURRENT");
        var content = await File.ReadAllBytesAsync(current);
        File.Delete(current);
        await ProgramRun.EndAsync(new("mkfifo", [current]));

        var hang = await Task.Run(() => store.FlushAndClose(TimeSpan.FromMilliseconds(200))).Soon();
        Assert.Contains("could not be closed", hang?.Message);
        Assert.Contains("in use", Assert.Throws<StoreException>(() => Open(_folder)).Message);

        await using var pipe = new FileStream(current, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite, 0);
        await pipe.WriteAsync(content);
        await Poll.UntilAsync("the store is closed", () => !StoreFolder.IsInPlace(_folder.Path));
    }

    [Theory, InlineData(false), InlineData(true)]
    public void A_store_that_has_lost_a_log_with_commits_is_refused_unchanged(bool hasLostPower)
    {
        using (var store = Open(_folder))
        {
            store.PutAll(Samples.Keys(Keys), 1, "flushed");
            store.Flush();
            File.Copy(_folder.Mark, _folder["older mark"]);
            store.PutAll(Samples.Keys(Keys), 2, "only in the log");
        }
        if (hasLostPower) File.Copy(_folder["older mark"], _folder.Mark, overwrite: true);
        Array.ForEach(Logs(), File.Delete);
        var before = _folder.Content();
        Assert.True(Assert.Throws<StoreException>(() => Open(_folder)).IsDamage);
        using (var salvage = StoreSalvage.Open(_folder.Path)) Assert.NotNull(salvage.Loss);
        Assert.Equal(before, _folder.Content());
    }

    [UnixFact]
    public void Any_other_missing_file_stops_the_store_and_costs_no_vote_once_it_is_back()
    {
        foreach (var pattern in new[] { "*.sst", "*.blob", "MANIFEST-*", "CURRENT" })
        {
            using var folder = new TempFolder();
            using (var store = Open(folder))
            {
                store.PutAll(Samples.Keys(Keys), 1, new string('x', 500));
                store.Flush();
                var file = Directory.GetFiles(folder.Database, pattern).Max()!;
                File.Move(file, folder["away"]);
                AssertStops(store, pattern);
                File.Move(folder["away"], file);
            }
            AssertWhole(folder, 1);
        }
    }

    /// <summary>An embedded node opens its store again in the same process, which needs a proper close.</summary>
    [LinuxFact]
    public void A_store_that_has_lost_only_its_identity_file_is_closed_and_opens_again()
    {
        using (var store = Open(_folder))
        {
            store.PutAll(Samples.Keys(Keys), 1, "kept");
            File.Delete(Path.Combine(_folder.Database, "IDENTITY"));
        }
        AssertWhole(_folder, 1);
    }

    [UnixFact]
    public void A_database_that_was_exchanged_for_its_copy_stops_the_store()
    {
        using var store = Open(_folder);
        using var copy = _folder.Copy();
        Directory.Move(_folder.Database, _folder["away"]);
        Directory.Move(copy.Database, _folder.Database);
        AssertStops(store, "was moved away");
    }

    /// <summary>The operator restores a copy, and has forgotten to stop the node first.</summary>
    [UnixTheory, InlineData(false, true), InlineData(true, true), InlineData(false, false)]
    public void Closing_does_not_change_a_copy_that_took_the_place_of_the_folder(bool isCleanStop, bool hasIdentity)
    {
        using var parked = new TempFolder();
        using var store = Open(_folder);
        store.PutAll(Samples.Keys(Keys), 1, "in the copy");
        using var copy = _folder.Copy();
        if (!hasIdentity) File.Delete(Path.Combine(copy.Database, "IDENTITY")); // as while it is being copied
        var before = copy.Content();
        store.PutAll(Samples.Keys(Keys), 2, "later");
        store.Flush();
        Directory.Move(_folder.Path, parked["original"]);
        Directory.Move(copy.Path, _folder.Path);
        if (isCleanStop) store.FlushForStop();
        store.Dispose();

        Directory.Move(_folder.Path, copy.Path);
        Directory.Move(parked["original"], _folder.Path);
        Assert.Equal(before.Keys.Order(), copy.Content().Keys.Order());
        Assert.Equal(before, copy.Content());
        AssertWhole(copy, 1);
        using var original = _folder.Copy();
        AssertWhole(original, 2);
    }

    /// <summary>The operator empties the directory, and the store closes before the whole copy is in it.</summary>
    [UnixTheory, InlineData("IDENTITY"), InlineData("IDENTITY", "LOCK")]
    public void Closing_does_not_change_a_copy_that_is_being_moved_into_the_directory(params string[] lateFiles)
    {
        using var store = Open(_folder);
        store.PutAll(Samples.Keys(Keys), 1, "in the copy");
        store.Flush();
        using var copy = _folder.Copy();
        store.PutAll(Samples.Keys(Keys), 2, "later");
        store.Flush();
        Array.ForEach(Directory.GetFiles(_folder.Database), File.Delete);
        foreach (var file in new DirectoryInfo(copy.Database).GetFiles().Where(file => !lateFiles.Contains(file.Name)))
            file.MoveTo(Path.Combine(_folder.Database, file.Name));
        var before = DatabaseFiles();
        store.Dispose();
        Assert.Equal(before, DatabaseFiles());

        string[] DatabaseFiles() =>
            [.. new DirectoryInfo(_folder.Database).GetFiles().Select(file => $"{file.Name}: {file.Length}").Order()];
    }

    /// <summary>Both jobs begin with a flush, and can be due before the store has noticed the exchange.</summary>
    [UnixTheory, InlineData(false), InlineData(true)]
    public void No_scrub_or_compaction_begins_in_a_copy_that_took_the_place_of_the_folder(bool isScrub)
    {
        var time = new FakeTimeProvider();
        var nearlyFull = new StoreOptions { Time = time, ReserveBytes = 2 * DiskSpace.Of(_folder.Path).FreeBytes };
        using var parked = new TempFolder();
        using var store = RocksStore.Open(_folder.Path, Samples.A, nearlyFull);
        store.PutAll(Samples.Keys(Keys), 1, "only in the log");
        Assert.True(store.IsShortOfSpace);
        using var copy = _folder.Copy();
        Directory.Move(_folder.Path, parked["original"]);
        Directory.Move(copy.Path, _folder.Path);
        var refusal = isScrub ? Record.Exception(() => store.BeginScrub().Dispose()) : null;
        if (!isScrub) time.Advance(TimeSpan.FromSeconds(2));
        store.Dispose();

        Directory.Move(_folder.Path, copy.Path);
        Directory.Move(parked["original"], _folder.Path);
        using var original = _folder.Copy();
        Assert.Multiple(() => AssertWhole(copy, 1), () => AssertWhole(original, 1));
        if (isScrub) Assert.Contains("was moved away", refusal?.Message);
    }

    /// <summary>RocksDB opens a blob file by its path at the first read, and finds none or another store's.</summary>
    [UnixTheory, InlineData(false), InlineData(true)]
    public void A_read_from_a_folder_that_took_its_place_does_not_mark_the_store_as_damaged(bool isOtherStore)
    {
        using var parked = new TempFolder();
        using var store = Open(_folder);
        using var other = isOtherStore ? new TempFolder() : _folder.Copy();
        store.PutAll(Samples.Keys(Keys), 1, new string('x', 500));
        store.Flush();
        if (isOtherStore)
        {
            using var second = Open(other);
            second.PutAll(Samples.Keys(Keys), 7, string.Join(',', Enumerable.Range(0, 300)));
            second.Flush();
        }
        var (place, intruder) = isOtherStore ? (_folder.Path, other.Path) : (_folder.Database, other.Database);
        Directory.Move(place, parked["original"]);
        Directory.Move(intruder, place);
        var refusal = Assert.Throws<StoreException>(() => store.ReadCopy(Samples.Keys(Keys).First()));
        store.Dispose();

        Directory.Move(place, intruder);
        Directory.Move(parked["original"], place);
        using var original = _folder.Copy();
        AssertWhole(original, 1);
        Assert.Contains("was moved away", refusal.Message);
    }

    [UnixFact]
    public void A_process_that_still_holds_a_replaced_store_asks_for_its_own_restart()
    {
        using (var store = Open(_folder))
        {
            store.PutAll(Samples.Keys(Keys), 1, "value");
            using var copy = _folder.Copy();
            Directory.Move(_folder.Database, _folder["away"]);
            Directory.Move(copy.Database, _folder.Database);
        }
        var refusal = Assert.Throws<StoreException>(() => Open(_folder));
        Assert.Contains("restart the process", refusal.Message);
        Assert.False(refusal.IsDamage);
        using var restarted = _folder.Copy();
        AssertWhole(restarted, 1);
    }

    [UnixFact]
    public void A_deleted_mark_is_written_again()
    {
        using (var store = Open(_folder))
        {
            store.PutAll(Samples.Keys(Keys), 1, "value");
            File.Delete(_folder.Mark);
            AssertStops(store, "nothing is lost");
        }
        AssertWhole(_folder, 1);
    }

    [Fact, Tier(2)]
    public async Task Flushes_and_compactions_cause_no_false_alarm()
    {
        using var store = Open(_folder);
        var writing = Task.Run(() =>
        {
            for (var i = 1; i <= 1000; i++) store.PutAll(Samples.Keys(Keys), i, new string('x', 1000));
        });
        while (!writing.IsCompleted) Assert.False(store.CheckFiles());
        await writing;
    }

    private static void Rotate(string log)
    {
        File.Move(log, log + ".1");
        File.WriteAllBytes(log, []);
    }

    private static void AssertStops(RocksStore store, string why)
    {
        Assert.Contains(why, Assert.Throws<StoreException>(() => store.CheckFiles()).Message, StringComparison.Ordinal);
        Assert.Throws<StoreException>(() => store.PutAll(Samples.Keys(Keys), 99, "refused"));
    }

    private static void AssertWhole(TempFolder folder, long revision)
    {
        using var store = Open(folder);
        Assert.Null(store.Loss);
        Assert.All(Samples.Keys(Keys), key => Assert.Equal(revision, store.Read(key)?.Entry?.Revision));
    }

    private static RocksStore Open(TempFolder folder) => RocksStore.Open(folder.Path, Samples.A, Samples.Tiny);

    private string[] Logs() => _folder.Segments;
}
