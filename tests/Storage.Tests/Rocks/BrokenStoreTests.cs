using System.Collections.Concurrent;
using Microsoft.Extensions.Time.Testing;
using OrleansKv.Consensus;
using OrleansKv.Storage;

namespace OrleansKv.Storage.Tests;

public sealed class BrokenStoreTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void After_a_failed_commit_every_later_one_fails_and_a_new_start_finds_what_was_committed()
    {
        var committed = 0;
        using (var store = RocksStore.Open(_folder.Path, Samples.A, Samples.Tiny))
        {
            // A folder has the name of the next table file, whatever its number.
            var obstacles = Enumerable.Range(1, 99).Select(number => Path.Combine(_folder.Database, $"{number:d6}.sst"))
                .Where(table => !File.Exists(table)).Select(Directory.CreateDirectory).ToList();
            var failed = Assert.Throws<StoreException>(() =>
            {
                for (; committed < 10_000; committed++) store.Put(Samples.Key(committed), Large(committed));
            });
            Assert.DoesNotContain('\n', failed.Message);
            obstacles.ForEach(folder => folder.Delete());
            // It can be written again, but it is unknown what was synced.
            var later = Assert.Throws<StoreException>(
                () => store.Put(Samples.Key(3), Samples.Accepted(3, "later")));
            Assert.Contains("failed before", later.Message, StringComparison.Ordinal);
            Assert.Equal((committed, committed), (store.LastChange, store.Count));
        }
        Assert.InRange(committed, 1, 9_999);
        using var restarted = RocksStore.Open(_folder.Path, Samples.A);
        Assert.Null(restarted.Loss);
        Assert.InRange(restarted.LastChange, committed, committed + 1); // the failed one may have reached the disk
        for (var i = 0; i < committed; i++) Assert.Equal(Large(i), restarted.Read(Samples.Key(i)));
        restarted.Put(Samples.Key(3), Samples.Accepted(3, "later"));
    }

    /// <summary>What is opened while the folder is away is missing, and nothing is lost.</summary>
    [Theory]
    [InlineData("read", false)]
    [InlineData("read", true)]
    [InlineData("commit", false)]
    [InlineData("commit", true)]
    [InlineData("flush", false)]
    [InlineData("scrub", false)]
    [InlineData("measure", false)]
    public void A_folder_that_is_moved_away_and_back_is_no_damage(string use, bool isReplaced)
    {
        var (data, away) = (_folder["data"], _folder["away"]);
        var other = _folder["other"]; // opened elsewhere: RocksDB locks a path for the whole process
        if (isReplaced) RocksStore.Open(other, Samples.A).Dispose();
        using (var store = RocksStore.Open(data, Samples.A, Samples.Tiny with { CacheBytes = 0 }))
        {
            for (var i = 0; i < 5; i++)
            {
                store.Put(Samples.Key(i), Samples.Accepted(i + 1, new string('x', 250_000)));
                store.Flush(); // into a file that is opened when it is first read
            }
            store.Put(Samples.Key(5), Samples.Accepted(6, "in the log"));
            Directory.Move(data, away);
            if (isReplaced) Directory.Move(other, data);
            var failed = Assert.Throws<StoreException>(() => Use(store, use));
            Assert.False(failed.IsDamage, failed.Message);
            Assert.Contains("was moved away", failed.Message, StringComparison.Ordinal);
            if (isReplaced) Directory.Delete(data, recursive: true);
            Directory.Move(away, data);
        }
        using var restarted = RocksStore.Open(data, Samples.A);
        Assert.Null(restarted.Loss);
        for (var i = 0; i < 6; i++) Assert.Equal(i + 1, restarted.Read(Samples.Key(i))!.Entry!.Revision);
    }

    /// <summary>The status of a node and its pings ask for the room, and cannot stop it.</summary>
    [Fact]
    public void A_folder_that_is_gone_fails_the_next_commit_and_not_the_question_for_room()
    {
        var time = new FakeTimeProvider();
        using var store = RocksStore.Open(_folder["data"], Samples.A, new() { Time = time });
        var room = store.Room;
        Directory.Move(_folder["data"], _folder["away"]);
        time.Advance(TimeSpan.FromMilliseconds(100));
        Assert.Equal(room, store.Room);
        var failed = Assert.Throws<StoreException>(() => store.Put(Samples.Key(1), Samples.Accepted(1, "v")));
        Assert.Contains("was moved away", failed.Message, StringComparison.Ordinal);
    }

    /// <summary>The folder is back before the error is looked into.</summary>
    [Theory]
    [InlineData("While open a file for random read: F/here", false)]
    [InlineData("while stat a file for size: F/here", false)]
    [InlineData("while reopen file for write: F/new", false)]
    [InlineData("While open a file for appending: F/new", false)]
    [InlineData("While renaming a file to F/new: F/old", false)]
    [InlineData("While open a file for random read: F/gone", true)]
    [InlineData("while stat a file for size: F/gone", true)]
    public void A_file_that_is_missing_in_its_folder_is_damage_unless_it_was_to_be_written(string what, bool isDamage)
    {
        using var store = RocksStore.Open(_folder.Path, Samples.A);
        File.WriteAllText(_folder["here"], "");
        var error = $"IO error: No such file or directory: {what.Replace("F/", _folder.Path + "/")}";
        var failed = StoreErrors.Rocks(_folder.Path, new InvalidOperationException(error), isOpen: true);
        Assert.Equal(isDamage, failed.IsDamage);
    }

    private static void Use(RocksStore store, string use)
    {
        for (var i = 0; i < 1000; i++)
            if (use == "read") store.Read(Samples.Key(i % 5));
            else if (use == "commit") store.Put(Samples.Key(7), Samples.Accepted(1, new string('x', 10_000)));
            else if (use == "flush") store.Flush();
            else if (use == "scrub") store.BeginScrub().Dispose();
            else _ = store.Use;
    }

    [Theory]
    [InlineData("IO error: Too many open files: While open a file for random read: x.sst", "raise its limit")]
    [InlineData("IO error: While open a file for random read: x.sst: No file descriptors available", "raise its limit")]
    [InlineData("IO error: While appending to file: x.log: Disk quota exceeded", "disk full")]
    [InlineData("IO error: While appending to file: x.log: Quota exceeded", "disk full")]
    [InlineData("IO error: Stale file handle", "The disk under F failed")]
    [InlineData("IO error: No space left on device: While appending to x.log", "disk full: free space in F and start")]
    [InlineData("Corruption: block checksum mismatch in x.sst\noffset 7", "Treat this disk as lost")]
    [InlineData("IO error: No such file or directory: x.sst", "Treat this disk as lost")]
    [InlineData("IO error: Input/output error: x.sst", "The disk under F failed")]
    [InlineData("IO error: Permission denied: x.sst", "F cannot be written")]
    public void An_error_of_the_database_says_what_to_do_in_one_line(string error, string expected)
    {
        var failed = StoreErrors.Rocks("F", new InvalidOperationException(error));
        Assert.Contains(expected, failed.Message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', failed.Message);
    }

    [Fact]
    public void A_closed_store_answers_nothing()
    {
        var store = RocksStore.Open(_folder.Path, Samples.A);
        store.Dispose();
        Assert.Throws<ObjectDisposedException>(() => store.Read(Samples.Key(1)));
        Assert.Throws<ObjectDisposedException>(() => store.Put(Samples.Key(1), null));
    }

    [Fact, Tier(2)]
    public void Closing_a_store_waits_for_the_reads_in_progress()
    {
        for (var round = 0; round < 20; round++)
        {
            using var folder = new TempFolder();
            var store = RocksStore.Open(folder.Path, Samples.A, Samples.Tiny with { CacheBytes = 0 });
            store.PutAll(Samples.Keys(50), 1, new string('x', 200));
            store.Flush();
            using var begun = new CountdownEvent(3);
            var failures = new ConcurrentQueue<Exception>();
            var readers = Enumerable.Range(0, 3).Select(_ => new Thread(() =>
            {
                begun.Signal();
                try
                {
                    for (var i = 0; ; i = (i + 1) % 50)
                    {
                        Assert.NotNull(store.Read(Samples.Key(i)));
                        Assert.Equal(50, store.Changes(0, 50).Count);
                        Assert.Equal(50, store.Scan("", null, 50).Count);
                    }
                }
                catch (ObjectDisposedException)
                {
                    // The store was closed.
                }
                catch (Exception e)
                {
                    failures.Enqueue(e);
                }
            })).ToList();
            readers.ForEach(reader => reader.Start());
            begun.Wait();
            store.Dispose();
            readers.ForEach(reader => reader.Join());
            Assert.Empty(failures);
        }
    }

    private static Register Large(long revision) =>
        Samples.Accepted(revision + 1, new string('x', 1000));
}
