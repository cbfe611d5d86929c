using OrleansKv.Consensus;

namespace OrleansKv.Storage.Tests;

/// <summary>
/// Every write is in the write-ahead log or in a table file when it returns. <see cref="PowerFailureTests"/> and
/// <see cref="CrashPointTests"/> show that the log syncs it.
/// </summary>
public sealed class SyncTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Every_kind_of_commit_is_in_the_log_when_it_returns()
    {
        var key = Samples.Key(1);
        var disk = Guid.NewGuid();
        var batches = new OrderedDictionary<string, StoreBatch>
        {
            ["a promise"] = new() { Rows = { [key] = Samples.PromisedOnly(1) } },
            ["a value"] = new() { Rows = { [key] = Samples.Accepted(2, "v") } },
            ["a tombstone"] = new() { Rows = { [key] = Samples.Accepted(3, (string?)null) } },
            ["an erasure"] = new() { Rows = { [key] = null } },
            ["a clear epoch"] = new() { State = new(3, default) },
            ["a sweep"] = new() { Survivors = [] },
            ["the voters"] = new() { Configuration = new(Guid.NewGuid(), 1, [new(Samples.A, disk)]) },
            ["a feature level"] = new() { Level = FeatureLevel.Latest },
            ["catch-up progress"] = new() { Progress = { new(Samples.B, disk, 1) } },
            ["a peer's start"] = new() { Peers = { new(Samples.B, disk, 1, Guid.NewGuid(), 1) } },
            ["a data loss"] = new() { Loss = "the disk is an older copy" },
        };
        // A sweep schedules a compaction, whose flush would move commits from the log to table files at any moment.
        using var store = RocksStore.Open(_folder.Path, Samples.A, StoreOptions.Default with { Time = new NoTimers() });
        foreach (var (kind, batch) in batches)
        {
            var before = LoggedCommits(store);
            store.Commit(batch);
            Assert.True(LoggedCommits(store) > before, $"The commit of {kind} was not logged.");
        }
    }

    /// <remarks>A node that forgot its boot number could reuse a ballot (R1).</remarks>
    [Fact]
    public void Every_start_logs_its_boot_number()
    {
        for (var start = 0; start < 2; start++)
        {
            using var store = RocksStore.Open(_folder.Path, Samples.A);
            Assert.Equal(1, LoggedCommits(store));
        }
    }

    /// <remarks>Restores and conversions bypass the log, so only a flush makes their rows durable.</remarks>
    [Fact]
    public void A_load_ends_with_its_rows_in_table_files()
    {
        var options = StoreOptions.Default;
        using var database = new RocksDatabase(_folder.Path, _folder["loaded"], options, readOnly: false);
        using var writer = new StoreWriter(database);
        writer.Load([new StoredRow(Samples.Key(1), Samples.Accepted(1, "v"), 1)]);
        writer.LoadMeta(CommittedState.Nothing);
        Assert.Equal(1, database.RegisterTables().Sum(table => table.Rows));
    }

    /// <remarks>The log reuses a segment on the strength of this number.</remarks>
    [Fact]
    public void A_commit_counts_as_flushed_only_when_its_flush_has_ended()
    {
        using var store = RocksStore.Open(_folder.Path, Samples.A);
        for (var round = 1; round <= 3; round++)
        {
            var before = store.Log.FlushedCommit;
            store.Put(Samples.Key(1), Samples.Accepted(round, "v"));
            store.PauseFlushes();
            var isStarted = store.Log.TryStartFlush();
            var meanwhile = (store.Log.FlushedCommit, store.Log.TryStartFlush());
            store.ResumeFlushes();
            Assert.Equal((true, (before, false)), (isStarted, meanwhile));
            store.Log.Flush();
            Assert.Equal(MetaRow.Load(store.Database).State.Commits, store.Log.FlushedCommit);
        }
    }

    /// <summary>The number of commits that a start would replay.</summary>
    private int LoggedCommits(RocksStore store)
    {
        var commits = 0;
        var folder = new LogFolder(_folder.Path);
        Assert.Null(LogReplay.Run(folder, store.Identity.DiskId, store.Log.FlushedCommit, _ => commits++));
        return commits;
    }

    private sealed class NoTimers : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(_ => { }, state, dueTime, period);
    }
}
