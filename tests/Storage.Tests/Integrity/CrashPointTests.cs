using System.Diagnostics;
using OrleansKv.Backups;
using OrleansKv.TestKit.Processes;
using Xunit.Abstractions;

namespace OrleansKv.Storage.Tests;

/// <summary>
/// A real store is restored, started, written, flushed, compacted, scrubbed and stopped under strace. The files are
/// rebuilt as a crash would leave them after each of its system calls, and must hold every acknowledged commit.
/// </summary>
public sealed class CrashPointTests(ITestOutputHelper output)
{
    public const string Verb = "work-under-strace";
    private const int Keys = 16;

    private static readonly Key Restored = Key.From("restored");

    [ProgramFact("strace")]
    public Task No_crash_point_loses_a_commit_or_the_vote() => CheckAsync(recyclesLogs: false);

    [ProgramFact("strace"), Tier(3)]
    public Task No_crash_point_of_a_release_that_recycled_its_logs_does() => CheckAsync(recyclesLogs: true);

    /// <summary>The child: the entry point of this assembly calls it.</summary>
    internal static async Task WorkAsync(string folder, string backup, bool recyclesLogs)
    {
        var options = Samples.Tiny with { OldLog = recyclesLogs ? OldLog.Recycled : OldLog.None };
        if (recyclesLogs)
        {
            CreateOldStore(folder);
        }
        else
        {
            using var reader = await BackupReader.OpenAsync(backup, null, Path.GetDirectoryName(backup)!, default);
            using var locked = LockedStore.Lock(folder, options);
            locked.Load(Samples.A, reader.Header, reader.Entries());
        }
        var commits = 0;
        Console.WriteLine("acknowledged 0");
        using (var store = RocksStore.Open(folder, Samples.A, options))
        {
            // Each log is shorter than the one that it may be written over, and commits continue beside its flush.
            for (var length = 7000; length > 3000; length -= 1000)
            {
                for (var i = 0; i < 3; i++) Commit(store, length);
                store.PauseFlushes();
                store.Database.Flush(waits: false);
                Commit(store, 100);
                store.ResumeFlushes();
                SpinWait.SpinUntil(() => store.Database.IsFlushed);
            }
            Assert.NotNull(store.Database.Compact(share: 1, spare: long.MaxValue, withChanges: true));
            Commit(store, 100);
        }
        using (var store = RocksStore.Open(folder, Samples.A, Samples.Tiny))
        {
            Commit(store, 100);
            store.Commit(new() { Level = DiskLevels.WriteAheadLog }); // upgrades the old store
            Commit(store, 40_000);
            store.BeginScrub().Dispose();
            Commit(store, 100);
            store.FlushForStop();
        }

        void Commit(RocksStore store, int length)
        {
            store.Put(Samples.Key(++commits % Keys), Samples.Accepted(commits, new string('\0', length)));
            Console.WriteLine($"acknowledged {commits}");
        }
    }

    /// <summary>Creates a store that uses RocksDB's own log, with the row that a restore would load.</summary>
    private static void CreateOldStore(string folder) => StoreOpening.Create(folder, Samples.Tiny, (_, writer) =>
    {
        var state = CommittedState.Nothing with
        {
            Level = DiskLevels.WriteAheadLog - 1,
            LastChange = 1,
            Count = 1,
            Origin = new(Guid.Empty, Rows: 1, Floor: 0),
        };
        writer.Load([new StoredRow(Restored, Samples.Accepted(1, "v"), 1)]);
        writer.LoadMeta(state);
        return new(StoreOpening.NewIdentity(Samples.A), state);
    });

    private async Task CheckAsync(bool recyclesLogs)
    {
        using var folder = new TempFolder();
        var data = Directory.CreateDirectory(folder["data"]).FullName;
        var backup = await BackupFiles.WriteAsync(folder["backup"], 7, [BackupFiles.Entry(Restored.Text)]);
        var run = await ProgramRun.EndAsync(new ProcessStartInfo(
            "strace",
            [
                .. TracedDisk.Options, "-o", folder["trace"], "dotnet", "exec", GetType().Assembly.Location, Verb, data,
                backup, $"{recyclesLogs}",
            ]));
        Assert.True(run.Code == 0, $"{run}");

        var disk = new TracedDisk(data);
        var last = new Dictionary<Survives, (List<(string, byte[]?)> Files, long Commits)>();
        var opened = 0;
        foreach (var (index, call) in File.ReadLines(folder["trace"]).Select(disk.Apply).OfType<string>().Index())
            foreach (var survives in Enum.GetValues<Survives>())
            {
                var files = disk.After(survives);
                var point = $"call {index} ({call}), {survives}";
                if (!last.TryGetValue(survives, out var known) || !known.Files.SequenceEqual(files))
                {
                    last[survives] = known = (files, CommitsIn(files, point));
                    opened++;
                }
                Assert.True(known.Commits >= disk.Acknowledged, $"{point}: commit {disk.Acknowledged} is lost");
            }
        output.WriteLine($"{opened} states were opened");

        // The replay has missed no call if it ends with the real files.
        Assert.EndsWith($" {disk.Acknowledged}", run.Output, StringComparison.Ordinal);
        foreach (var (path, bytes) in disk.After(Survives.Everything).Where(file => file.Bytes is not null))
            Assert.Equal(File.ReadAllBytes(Path.Combine(data, path)), bytes);
    }

    /// <summary>Starts a store on the files. It must have its vote, and all commits up to its last one.</summary>
    /// <returns>The number of commits after the restore; -1 if the restore had not ended.</returns>
    private static long CommitsIn(List<(string Path, byte[]? Bytes)> files, string point)
    {
        using var folder = new TempFolder();
        foreach (var (path, bytes) in files)
            if (bytes is null) Directory.CreateDirectory(folder[path]);
            else File.WriteAllBytes(folder[path], bytes);
        try
        {
            using var store = RocksStore.Open(folder.Path, Samples.A, Samples.Tiny);
            Assert.Null(store.Loss);
            if (store.Origin is null) return -1;
            Assert.NotNull(store.Read(Restored));
            var commits = store.LastChange - store.Origin.Rows;
            for (var i = Math.Max(1, commits - Keys + 1); i <= commits; i++)
                Assert.Equal(i, store.Read(Samples.Key((int)(i % Keys)))?.Entry?.Revision);
            return commits;
        }
        catch (Exception e)
        {
            var names = files.Select(file => $"{file.Path} {file.Bytes?.Length}");
            throw new InvalidOperationException($"{point}: {string.Join(", ", names)}", e);
        }
    }
}
