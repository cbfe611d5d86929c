namespace OrleansKv.Simulation;

public sealed class WatchdogTests
{
    [Fact]
    public async Task A_step_that_never_returns_is_reported_with_its_seed_and_steps_that_advance_are_not()
    {
        var (ended, looks) = (new TaskCompletionSource<(string Message, long Looks)>(), 0L);
        using var watchdog = new Watchdog(
            4711, () => Math.Min(Interlocked.Increment(ref looks), 5), TimeSpan.FromMilliseconds(5),
            message => ended.TrySetResult((message, Interlocked.Read(ref looks))));
        var (message, after) = await ended.Task.WaitAsync(TestKit.Poll.Patience);
        Assert.EndsWith("./test.sh --seed 4711", message, StringComparison.Ordinal);
        Assert.True(after > 5);
    }
}
