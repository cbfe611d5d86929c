using Microsoft.Extensions.Time.Testing;

namespace OrleansKv.Storage.Tests;

/// <summary>When a store refuses values because its disk is nearly full.</summary>
public class DiskReserveTests
{
    private const long MiB = 1 << 20;

    private DiskUse _use = new(StoreBytes: 0, FreeBytes: 1000 * MiB, DiskBytes: 100_000 * MiB);
    private readonly FakeTimeProvider _time = new();
    private int _measured;

    [Theory]
    [InlineData(256, DiskRoom.Ample)]
    [InlineData(255, DiskRoom.Low)]
    [InlineData(192, DiskRoom.Low)]
    [InlineData(191, DiskRoom.Full)]
    [InlineData(64, DiskRoom.Full)]
    [InlineData(63, DiskRoom.Exhausted)]
    [InlineData(0, DiskRoom.Exhausted)]
    internal void By_default_256_MiB_of_a_large_disk_are_reserved(long free, DiskRoom expected)
    {
        _use = _use with { FreeBytes = free * MiB };
        Assert.Equal(expected, Reserve().Room);
    }

    [Theory]
    [InlineData(256, 808, DiskRoom.Ample, 744)]
    [InlineData(256, 809, DiskRoom.Low, 128)]
    [InlineData(256, 5000, DiskRoom.Full, 128)]
    [InlineData(8, 966, DiskRoom.Ample, 992)]
    [InlineData(8, 969, DiskRoom.Full, 4)]
    internal void Values_and_the_reclaimer_leave_room_for_a_merge_that_has_outgrown_the_reserve(
        long reserved, long merge, DiskRoom room, long spare)
    {
        _use = _use with { MergeBytes = merge * MiB };
        var reserve = Reserve(new StoreOptions { ReserveBytes = reserved * MiB }.ScaledTo(_use.DiskBytes));
        Assert.Equal((room, spare * MiB), (reserve.Room, reserve.Spare));
    }

    [Fact]
    public void The_ballast_makes_way_for_a_merge_that_cannot_begin()
    {
        using var folder = new TempFolder();
        var reserve = new DiskReserve(new() { Time = _time }, Measure, new(folder.Path, 128 * MiB));
        Assert.True(IsHeld(free: 1000, merge: 400, isCompacting: false));
        Assert.True(IsHeld(free: 380, merge: 400, isCompacting: true));
        Assert.False(IsHeld(free: 380, merge: 400, isCompacting: false));
        Assert.False(IsHeld(free: 520, merge: 450, isCompacting: true));
        Assert.True(IsHeld(free: 520, merge: 10, isCompacting: false));

        bool IsHeld(long free, long merge, bool isCompacting)
        {
            _use = _use with { MergeBytes = merge * MiB, IsCompacting = isCompacting };
            RoomWith(reserve, free);
            return File.Exists(folder[Ballast.FileName]);
        }
    }

    [Theory]
    [InlineData(2, DiskRoom.Ample)]
    [InlineData(1, DiskRoom.Full)]
    [InlineData(0, DiskRoom.Exhausted)]
    internal void Of_a_small_disk_5_percent_are_reserved(long free, DiskRoom expected)
    {
        _use = new(0, free * MiB, 40 * MiB);
        Assert.Equal(expected, Reserve().Room);
    }

    [Theory]
    [InlineData(100, DiskRoom.Ample)]
    [InlineData(101, DiskRoom.Low)]
    [InlineData(125, DiskRoom.Low)]
    [InlineData(126, DiskRoom.Full)]
    [InlineData(5000, DiskRoom.Full)]
    internal void A_quota_refuses_values_and_neither_deletes_nor_compactions(long used, DiskRoom expected)
    {
        _use = _use with { StoreBytes = used * MiB };
        var reserve = Reserve(new() { QuotaBytes = 100 * MiB });
        Assert.Equal(expected, reserve.Room);
        Assert.True(expected == DiskRoom.Ample || reserve.Spare >= 200 * MiB);
    }

    [Theory]
    [InlineData(32, 31)]
    [InlineData(64, 62)]
    [InlineData(10_000, 9968)]
    public void Values_are_accepted_again_a_little_below_any_quota(long quota, long accepted)
    {
        var reserve = Reserve(new() { QuotaBytes = quota * MiB });
        Assert.Equal(DiskRoom.Full, RoomAt(2 * quota));
        Assert.Equal(DiskRoom.Low, RoomAt(accepted + 1));
        Assert.Equal(DiskRoom.Ample, RoomAt(accepted));

        DiskRoom RoomAt(long used)
        {
            _use = _use with { StoreBytes = used * MiB };
            return RoomWith(reserve, free: 1000);
        }
    }

    [Theory]
    [InlineData(10_000, 32, 64, 64)]
    [InlineData(3200, 20, 40, 40)]
    [InlineData(160, 1, 2, 2)]
    public void What_is_written_in_the_background_fits_into_the_reserve(
        long disk, long memtables, long logs, long level)
    {
        var options = StoreOptions.Default.ScaledTo(disk * MiB);
        Assert.Equal((memtables * MiB, level * MiB), (options.MemtableBytes, options.LevelBytes));
        Assert.Equal(logs * MiB * 3 / 4, 2 * options.LogSegmentBytes);
    }

    [Fact]
    public void A_small_reserve_does_not_make_many_small_files_of_a_large_store()
    {
        var options = new StoreOptions { ReserveBytes = MiB }.ScaledTo(100_000 * MiB);
        Assert.Equal((8 * MiB, 16 * MiB), (options.MemtableBytes, options.LevelBytes));
    }

    [Theory]
    [InlineData(1000, 744)]
    [InlineData(256, 0)]
    [InlineData(255, 128)]
    [InlineData(100, 68)]
    [InlineData(32, 0)]
    [InlineData(0, 0)]
    public void A_compaction_leaves_the_reserve_or_on_a_full_disk_takes_at_most_half_of_it(long free, long spare)
    {
        _use = _use with { FreeBytes = free * MiB };
        Assert.Equal(spare * MiB, Reserve().Spare);
    }

    [Fact]
    public void Values_are_accepted_again_once_an_eighth_more_than_the_reserve_is_free()
    {
        var reserve = Reserve();
        Assert.Equal(DiskRoom.Low, RoomWith(reserve, 255));
        Assert.Equal(DiskRoom.Low, RoomWith(reserve, 287));
        Assert.Equal(DiskRoom.Ample, RoomWith(reserve, 288));
        Assert.Equal(DiskRoom.Full, RoomWith(reserve, 191));
        Assert.Equal(DiskRoom.Full, RoomWith(reserve, 223));
        Assert.Equal(DiskRoom.Low, RoomWith(reserve, 224));
        Assert.Equal(DiskRoom.Exhausted, RoomWith(reserve, 63));
        Assert.Equal(DiskRoom.Exhausted, RoomWith(reserve, 95));
        Assert.Equal(DiskRoom.Full, RoomWith(reserve, 96));
        Assert.Equal(DiskRoom.Ample, RoomWith(reserve, 288));
    }

    [Fact]
    public void The_disk_is_measured_every_tenth_of_a_second_and_sooner_after_large_commits()
    {
        var reserve = Reserve();
        for (var i = 0; i < 100; i++) Assert.Equal(DiskRoom.Ample, reserve.Room);
        Assert.Equal(1, _measured);
        reserve.Wrote(16 * MiB);
        Assert.Equal(1, _measured);
        reserve.Wrote(1);
        Assert.Equal(2, _measured);
        _time.Advance(TimeSpan.FromMilliseconds(100));
        _ = reserve.Room;
        Assert.Equal(3, _measured);
    }

    [Fact]
    public void A_part_of_the_reserve_is_allocated_and_released_when_other_programs_fill_the_disk()
    {
        using var folder = new TempFolder();
        var file = folder[Ballast.FileName];
        var ballast = new Ballast(folder.Path, 128 * MiB);
        var reserve = new DiskReserve(StoreOptions.Default with { Time = _time }, Measure, ballast);
        _ = reserve.Room;
        Assert.True(File.Exists(file));
        RoomWith(reserve, 128);
        Assert.True(File.Exists(file));
        Assert.Equal(DiskRoom.Full, RoomWith(reserve, 127));
        Assert.False(File.Exists(file));
        RoomWith(reserve, 511);
        Assert.False(File.Exists(file));
        Assert.Equal(DiskRoom.Ample, RoomWith(reserve, 512));
        Assert.True(File.Exists(file));
    }

    [Fact]
    public void A_file_that_was_allocated_for_a_smaller_reserve_is_replaced()
    {
        using var folder = new TempFolder();
        var file = folder[Ballast.FileName];
        File.WriteAllText(file, "smaller");
        var reserve = new DiskReserve(
            StoreOptions.Default with { Time = _time }, Measure, new(folder.Path, 128 * MiB));
        RoomWith(reserve, 511);
        Assert.Equal("smaller".Length, new FileInfo(file).Length);
        RoomWith(reserve, 512);
        Assert.NotEqual("smaller".Length, new FileInfo(file).Length);
    }

    private DiskRoom RoomWith(DiskReserve reserve, long free)
    {
        _use = _use with { FreeBytes = free * MiB };
        _time.Advance(TimeSpan.FromSeconds(1));
        return reserve.Room;
    }

    private DiskReserve Reserve(StoreOptions? options = null) =>
        new((options ?? StoreOptions.Default) with { Time = _time }, Measure);

    private DiskUse Measure()
    {
        _measured++;
        return _use;
    }
}
