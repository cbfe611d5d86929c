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

    private string Log => _folder.Segments[0];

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
        var before = SegmentFormat.WholePages(Damage.EndOfRecords(Log));
        Commit();
        Truncate(Log, isAtRecordBoundary ? before : Damage.EndOfRecords(Log) - 1);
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

    /// <summary>Another program has written into the file, and has spared the end of the last commit.</summary>
    [UnixFact]
    public void A_hole_inside_a_commit_is_found_by_the_next_check()
    {
        Assert.False(_store.CheckFiles());
        Commit(3 * Block);
        using (var log = OpenToWrite(Log))
        {
            log.Position = Damage.EndOfRecords(Log) - (2 * Block);
            log.Write(new byte[100]);
        }
        AssertReportedOnce();
        AssertSurvivesCrash();
    }

    /// <summary>Until the flush has ended, only memory has the commits that the log has lost.</summary>
    [UnixFact]
    public async Task A_commit_after_a_truncation_waits_for_the_flush_of_the_lost_ones()
    {
        Truncate(Log, 4096);
        _store.PauseFlushes();
        var committing = Task.Run(() => Commit());
        try
        {
            await Poll.UntilAsync("the flush begins", () => committing.IsCompleted || !_store.Database.IsFlushed);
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

    [UnixTheory, InlineData(0), InlineData(SegmentFormat.Page + Lap.Bytes - 4)]
    public void A_log_that_is_truncated_before_its_first_commit_is_replaced(int length)
    {
        _store.Log.Empty(flushes: true);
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

    [UnixTheory, InlineData(0), InlineData(60), InlineData(100)]
    public void Closing_rewrites_a_manifest_that_was_truncated_after_the_last_check(int length)
    {
        Truncate(Manifest, length);
        _store.Flush();
        _store.Dispose();
        AssertSurvivesCrash();
    }

    /// <summary>A record is padded to whole pages, and one above 64 KiB is written in up to three parts.</summary>
    [Theory, InlineData(SegmentFormat.Page), InlineData(2 * Block), InlineData(3 * Block)]
    public void A_commit_may_end_anywhere_in_a_page_without_a_false_alarm(int boundary)
    {
        var ends = new HashSet<long>();
        var start = SegmentFormat.WholePages(Damage.EndOfRecords(Log));
        Commit(boundary);
        var overhead = (int)(Damage.EndOfRecords(Log) - start) - boundary;
        for (var beyond = -10; beyond <= 10; beyond++)
        {
            Commit(boundary - overhead + beyond);
            ends.Add(Damage.EndOfRecords(Log) % SegmentFormat.Page);
            Assert.False(_store.CheckFiles());
        }
        Assert.Superset(new HashSet<long> { SegmentFormat.Page - 1, 0, 1, 7, 8 }, ends);
        AssertSurvivesCrash();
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
