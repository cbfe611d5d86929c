using Microsoft.Extensions.Time.Testing;

namespace OrleansKv.Replication.CatchUp;

public sealed class FillRateTests
{
    [Fact]
    public void Neither_the_wait_for_the_first_page_nor_a_slow_start_counts_in_the_time_left()
    {
        var time = new FakeTimeProvider();
        var rate = new FillRate(time);
        double? After(long records)
        {
            time.Advance(TimeSpan.FromSeconds(1));
            rate.Note(records);
            return rate.SecondsFor(100_000, records);
        }
        Assert.Equal([null, null, null, 10], new long[] { 0, 0, 500, 10_500 }.Select(After).ToArray());
        Assert.Equal(5, new long[] { 30_500, 50_500, 70_500 }.Select(After).ToArray()[^1]);
    }
}
