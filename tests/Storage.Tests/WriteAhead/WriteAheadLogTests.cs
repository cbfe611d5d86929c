namespace OrleansKv.Storage.Tests;

/// <summary>Damage to a write-ahead log, a full disk, and the removal of flushed records.</summary>
/// <remarks>docs/internals/storage.md, The write-ahead log.</remarks>
public sealed class WriteAheadLogTests
{
    private const int Page = SegmentFormat.Page;

    private readonly SimulatedLog _log = new(seed: 1);

    public WriteAheadLogTests() => _log.Start(new());

    public static TheoryData<string> Names => [.. SegmentFormat.Names];

    /// <summary>No sync mark is needed for this, so it also holds after a power failure.</summary>
    [Theory, MemberData(nameof(Names))]
    public void A_truncation_that_loses_a_commit_is_noticed_at_any_length(string name)
    {
        FillBothSegments();
        var whole = _log.Folder[name];
        foreach (var length in Enumerable.Range(0, whole.Length).Where(at => at % Page < 40 || at % 128 is 0 or 127))
        {
            _log.Folder[name] = whole[..length];
            var (last, fault) = _log.Recover(_log.Folder);
            Assert.True(fault is not null || last == _log.Acknowledged, $"length {length}");
        }
    }

    /// <summary>A damaged last record looks like a torn one. The sync mark tells them apart.</summary>
    [Theory, MemberData(nameof(Names))]
    public void A_flipped_bit_that_loses_any_commit_but_the_last_is_noticed(string name)
    {
        FillBothSegments();
        var file = _log.Folder[name];
        var noticed = 0;
        for (var at = 0; at < file.Length; at += at % Page < 60 ? 1 : 101)
        {
            file[at] ^= 4;
            var (last, fault) = _log.Recover(_log.Folder);
            Assert.True(fault is not null || last >= _log.Acknowledged - 1, $"offset {at}");
            Assert.True(at >= SegmentFormat.FirstRecord || (fault, last) == (null, _log.Acknowledged), $"header {at}");
            if (fault is not null) noticed++;
            file[at] ^= 4;
        }
        Assert.True(noticed > 20);
    }

    [Theory, MemberData(nameof(Names))]
    public void A_missing_segment_is_noticed(string name)
    {
        FillBothSegments();
        _log.Folder.Delete(name);
        Assert.True(_log.Recover(_log.Folder).Fault?.IsFileMissing);
    }

    [Fact]
    public void The_log_of_another_disk_is_not_replayed()
    {
        FillBothSegments();
        var fault = LogReplay.Run(_log.Folder, Guid.NewGuid(), flushed: 0, _ => Assert.Fail("replayed"));
        Assert.Contains("belongs to another disk", fault?.Description, StringComparison.Ordinal);
    }

    [Theory, MemberData(nameof(Names))]
    public void A_check_repairs_a_segment_that_is_deleted_under_a_running_log(string name)
    {
        FillBothSegments();
        _log.Folder.Delete(name);
        Assert.True(_log.Log.Check());
        _log.AssertRecovers(_log.Folder);
        Assert.False(_log.Log.Check());
    }

    [Theory, MemberData(nameof(Names))]
    public void Lost_headers_cost_no_record_and_a_check_repairs_them(string name)
    {
        FillBothSegments();
        _log.Folder[name].AsSpan(0, SegmentFormat.FirstRecord).Clear();
        var (last, fault) = _log.Recover(_log.Folder);
        Assert.Equal(_log.Acknowledged, last);
        Assert.Contains("has no valid header", fault?.Description, StringComparison.Ordinal);

        Assert.True(_log.Log.Check());
        _log.AssertRecovers(_log.Folder);
    }

    [Fact]
    public void After_a_failed_repair_every_call_reports_its_cause()
    {
        _log.Folder.Delete(SegmentFormat.Names[0]);
        _log.Folder.Changed = () => throw new StoreException("disk full");
        Assert.Throws<StoreException>(() => _log.Log.Check());
        _log.Folder.Changed = () => { };
        Assert.Equal("disk full", Assert.Throws<StoreException>(() => _log.Commit(100)).Message);
        Assert.Equal("disk full", Assert.Throws<StoreException>(() => _log.Log.Empty(flushes: true)).Message);
    }

    /// <summary>Growing restores the file's length, and leaves zeros in place of the lost records.</summary>
    [Fact]
    public void A_truncation_is_repaired_even_if_the_next_commit_extends_the_file()
    {
        _log.Commit(100);
        _log.Folder.OpenToRead(SegmentFormat.Names[0])!.Length = SegmentFormat.FirstRecord + 50;
        _log.Commit(5 * Page);
        _log.AssertRecovers(_log.Folder);
        Assert.True(_log.Log.Check());
    }

    [Fact]
    public void A_full_disk_fails_the_commit_and_loses_no_earlier_one()
    {
        _log.Commit(100);
        _log.Folder.IsFull = true;
        Assert.Throws<StoreException>(() =>
        {
            for (var i = 0; i < 100; i++) _log.Commit(100);
        });
        for (var i = 0; i < 50; i++) _log.AssertRecovers(_log.Folder.AfterPowerFailure(_log.Random));
    }

    [Fact]
    public void A_log_that_has_grown_needs_no_more_space_and_one_sync_for_most_commits()
    {
        for (var i = 0; i < 50; i++) _log.Commit(100);
        Assert.Equal(2 * SimulatedLog.SegmentBytes, _log.Folder.Bytes);
        _log.Folder.IsFull = true;
        var changes = 0;
        _log.Folder.Changed = () => changes++;
        const int Laps = 10, CommitsInLap = 9;
        for (var i = 0; i < Laps * CommitsInLap; i++) _log.Commit(100);
        Assert.Equal(2 * Laps * (CommitsInLap + 2), changes); // a write and a sync for each record and header
    }

    [Fact]
    public void The_space_of_a_commit_that_exceeds_a_segment_is_returned()
    {
        _log.Commit(10 * SimulatedLog.SegmentBytes);
        for (var i = 0; i < 20; i++) _log.Commit(100);
        Assert.InRange(_log.Folder.Bytes, 1, 2 * SimulatedLog.SegmentBytes);
    }

    [Theory, InlineData(1), InlineData(12), InlineData(21)]
    public void Flushed_values_leave_the_files_of_an_idle_log(int commits)
    {
        var batches = Enumerable.Range(0, commits).Select(_ => _log.Commit(100)).ToList();
        Assert.True(IsOnDisk(batches[^1]));
        _log.Flush();
        for (var check = 0; check < 3; check++)
        {
            _log.Time.Advance(WriteAheadLog.SlowLap);
            Assert.False(_log.Log.Check());
            _log.EndFlush();
        }
        Assert.DoesNotContain(batches, IsOnDisk);
        Assert.Equal(2 * SegmentFormat.EmptyBytes, _log.Folder.Bytes);

        _log.Folder.Changed = () => Assert.Fail("An idle log has written.");
        _log.Time.Advance(WriteAheadLog.SlowLap);
        _log.Log.Check();
    }

    private bool IsOnDisk(byte[] batch) =>
        SegmentFormat.Names.Any(name => _log.Folder[name].AsSpan().IndexOf(batch) >= 0);

    /// <summary>Ends in a lap that overwrites an earlier one, while no commit of the previous lap is flushed.</summary>
    private void FillBothSegments()
    {
        for (var i = 0; i < 22; i++) _log.Commit(i % 3 == 0 ? Page + 100 : 100);
        Assert.InRange(_log.Acknowledged - _log.Durable, 3, 14);
    }
}
