using Microsoft.Extensions.Time.Testing;

namespace OrleansKv.Replication.CatchUp;

public sealed class CatchUpPaceTests
{
    [Theory]
    [InlineData(null, 0, 0)]
    [InlineData(null, 40, 5)]
    [InlineData(null, 5000, 10)]
    [InlineData(0, 5000, 0)]
    public void By_default_it_rests_for_longer_the_busier_clients_are_up_to_a_quarter_of_its_last_step(
        int? rate, long requests, int rest)
    {
        var (time, served) = (new FakeTimeProvider(), 0L);
        var pace = new CatchUpPace(rate, time, () => served);
        var step = pace.Begin();
        time.Advance(TimeSpan.FromMilliseconds(40));
        served += requests;
        Assert.Equal(rest, pace.After(step));
    }
}
