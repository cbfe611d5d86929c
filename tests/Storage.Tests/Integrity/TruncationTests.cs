namespace OrleansKv.Storage.Tests;

/// <summary>The write-ahead log or the manifest of a running store is truncated, and the node then crashes.</summary>
/// <remarks>docs/storage.md, Deleted files.</remarks>
public sealed class TruncationTests : IDisposable
{
    private const int Block = 32 * 1024;

    private readonly TempFolder _folder = new();
    private readonly RocksStore _store;
    private int _commits;

    public TruncationTests()
    {
        _store = RocksStore.Open(_folder.Path, Samples.A);
        for (var i = 0; i < 5; i++) Commit(10_000);
    }

    private string Log => _store.Database.FindCurrentLog()!;

    private string Manifest =>
        Path.Combine(_folder.Database, File.ReadAllText(Path.Combine(_folder.Database, "CURRENT")).Trim());

    public void Dispose()
    {
        _store.Dispose();
        _folder.Dispose();
    }

    /// <param name="length">The new length; if negative, the number of bytes to remove.</param>
    [UnixTheory]
    [InlineData(0, 10), InlineData(31, 10), InlineData(4096, 10), InlineData(Block, 10), InlineData(-4, 10)]
    [InlineData(4096, 2 * Block), InlineData(-4, 2 * Block)]
    public void No_commit_is_acknowledged_behind_a_hole_in_the_log(int length, int valueBytes)
    {
        Assert.False(_store.CheckFiles());
        Truncate(Log, length);
        Commit(valueBytes);
        AssertSurvivesCrash();
        AssertReportedOnce();
    }

    [UnixFact]
    public void No_commit_is_acknowledged_into_a_deleted_log()
    {
        File.Delete(Log);
        Commit();
        AssertSurvivesCrash();
        AssertReportedOnce();
    }

    [UnixTheory, InlineData(false), InlineData(true)]
    public void An_idle_store_notices_the_loss_of_its_last_commit(bool isAtRecordBoundary)
    {
        Assert.False(_store.CheckFiles());
        var before = new FileInfo(Log).Length;
        Commit();
        Truncate(Log, isAtRecordBoundary ? before : -1);
        AssertReportedOnce();
        AssertSurvivesCrash();
    }

    [UnixFact]
    public void Several_truncations_between_two_checks_lose_nothing()
    {
        var random = new Random(1);
        for (var i = 0; i < 5; i++)
        {
            Commit(random.Next(2 * Block));
            Truncate(Log, random.NextInt64(new FileInfo(Log).Length));
            Commit(random.Next(2 * Block));
        }
        AssertSurvivesCrash();
        AssertReportedOnce();
    }

    /// <summary>A large commit takes several writes, and a truncation between them spares both of its ends.</summary>
    [UnixFact]
    public void A_hole_inside_a_commit_is_found_by_the_next_check()
    {
        Assert.False(_store.CheckFiles());
        Commit(3 * Block);
        using (var log = OpenToWrite(Log))
        {
            log.Seek(-2 * Block, SeekOrigin.End);
            log.Write(new byte[100]);
        }
        AssertReportedOnce();
        AssertSurvivesCrash();
    }

    /// <summary>A start stops replaying at the hole, so the next log is of no use until the flush has ended.</summary>
    [UnixFact]
    public async Task A_commit_after_the_rotation_of_a_truncated_log_waits_for_its_flush()
    {
        Truncate(Log, 4096);
        _store.PauseFlushes();
        _store.Database.Flush(waits: false);
        var next = Log;
        var committing = Task.Run(() => Commit());
        try
        {
            await Poll.UntilAsync("the store rotates its log again", () => committing.IsCompleted || Log != next);
            Assert.False(committing.IsCompleted);
        }
        finally
        {
            _store.ResumeFlushes();
        }
        await committing.Soon();
        AssertSurvivesCrash();
        AssertReportedOnce();
    }

    [UnixTheory, InlineData(0), InlineData(-1)]
    public void A_log_that_is_truncated_before_its_first_commit_is_replaced(int length)
    {
        _store.Flush();
        Truncate(Log, length);
        Commit();
        AssertSurvivesCrash();
        AssertReportedOnce();
    }

    [UnixTheory]
    [InlineData(0, false), InlineData(0, true), InlineData(100, true), InlineData(-20, false), InlineData(-20, true)]
    public void A_truncated_manifest_is_rewritten(int length, bool isAppendedTo)
    {
        Assert.False(_store.CheckFiles());
        _store.Flush();
        Truncate(Manifest, length);
        Commit();
        if (isAppendedTo) _store.Flush();
        AssertReportedOnce();
        AssertSurvivesCrash();

        // The manifest has its usual size limit again.
        var rewritten = Manifest;
        Commit();
        _store.Flush();
        Assert.Equal(rewritten, Manifest);
    }

    [UnixTheory, InlineData(false), InlineData(true)]
    public void A_truncation_just_before_a_clean_stop_loses_nothing(bool isOfManifest)
    {
        Truncate(isOfManifest ? Manifest : Log, 100);
        _store.FlushForStop();
        _store.Dispose();
        AssertSurvivesCrash();
    }

    [UnixFact]
    public void Closing_rewrites_a_manifest_that_was_truncated_after_the_last_check()
    {
        Truncate(Manifest, 100);
        _store.Flush();
        _store.Dispose();
        AssertSurvivesCrash();
    }

    /// <summary>Records are split and padded at the end of a block, depending on how many bytes are left.</summary>
    [Fact]
    public void A_commit_may_end_anywhere_in_a_block_without_a_false_alarm()
    {
        var log = Log;
        var ends = new HashSet<long>();
        for (var left = -10; left <= 10; left++)
        {
            // Begin a new block, and measure how much a commit adds to its value.
            Commit(Block - (int)(new FileInfo(log).Length % Block));
            var before = new FileInfo(log).Length;
            Commit(20_000);
            var overhead = (int)(new FileInfo(log).Length - before) - 20_000;
            Commit(Block - (int)(new FileInfo(log).Length % Block) - overhead - left);
            ends.Add((Block - (new FileInfo(log).Length % Block)) % Block);
            Assert.False(_store.CheckFiles());
            Commit();
        }
        Assert.False(_store.CheckFiles());
        Assert.Equal(log, Log);
        Assert.Superset(new HashSet<long> { 0, 1, 6, 7, 8 }, ends);
    }

    [Fact, Tier(2)]
    public async Task Rotations_of_the_log_and_the_manifest_by_other_threads_cause_no_false_alarm()
    {
        using var folder = new TempFolder();
        using var store = RocksStore.Open(folder.Path, Samples.A, Samples.Tiny with { QuotaBytes = 4 << 20 });
        var writing = Task.Run(() =>
        {
            var random = new Random(1);
            for (var i = 1; i <= Effort.Of(500, 20_000); i++)
                store.PutAll(Samples.Keys(3), i, new string('x', random.Next(1 << random.Next(17))));
        });
        var flushing = Task.Run(() =>
        {
            while (!writing.IsCompleted) store.Database.Flush(waits: false);
        });
        var alarms = 0;
        while (!flushing.IsCompleted) alarms += store.CheckFiles() ? 1 : 0;
        await Task.WhenAll(writing, flushing);
        Assert.Equal((0, false), (alarms, store.CheckFiles()));
    }

    private static FileStream OpenToWrite(string path) =>
        new(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite);

    private static void Truncate(string path, long length)
    {
        using var file = OpenToWrite(path);
        file.SetLength(length < 0 ? file.Length + length : length);
    }

    private void Commit(int valueBytes = 10) =>
        _store.Put(Samples.Key(++_commits), Samples.Accepted(1, new string('x', valueBytes)));

    private void AssertReportedOnce()
    {
        Assert.True(_store.CheckFiles());
        Commit();
        Assert.False(_store.CheckFiles());
    }

    private void AssertSurvivesCrash()
    {
        using var crashed = _folder.Copy();
        using var store = RocksStore.Open(crashed.Path, Samples.A);
        Assert.Null(store.Loss);
        Assert.Equal(_commits, store.Scan("", null, _commits + 1).Count);
    }
}
