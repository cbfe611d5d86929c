namespace OrleansKv.Silo.Tests;

/// <summary>When a server in a small container collects its garbage. All sizes are in MB.</summary>
public sealed class SmallContainerTests
{
    private const long Target = 240;

    /// <summary>.NET calls the memory load high from 90% of the container's or the machine's memory.</summary>
    [Fact]
    public void The_heap_leaves_a_part_of_the_memory_free_also_without_a_container() =>
        Assert.InRange(MemoryLimit.HeapBytes, 1, GC.GetGCMemoryInfo().HighMemoryLoadThresholdBytes * 85 / 100);

    [Theory]
    [InlineData(20, 160, false), InlineData(20, 170, true)]
    [InlineData(180, 195, false), InlineData(180, 205, true)]
    public void Garbage_is_collected_well_before_the_heap_reaches_its_target(long live, long used, bool isDue) =>
        Assert.Equal(isDue, SmallContainer.IsCollectionDue(used, live, Target));

    /// <summary>A node that is always paused cannot finish the work that holds the memory.</summary>
    [Theory]
    [InlineData(238), InlineData(240), InlineData(260)]
    public void Live_data_near_or_above_the_target_is_collected_only_after_further_allocations(long live)
    {
        Assert.False(SmallContainer.IsCollectionDue(live, live, Target));
        Assert.False(SmallContainer.IsCollectionDue(live + 5, live, Target));
        Assert.True(SmallContainer.IsCollectionDue(live + 20, live, Target));
    }
}
