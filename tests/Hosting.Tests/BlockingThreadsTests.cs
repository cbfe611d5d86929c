namespace OrleansKv.Hosting.Tests;

public sealed class BlockingThreadsTests
{
    private const int Threads = 8;

    /// <remarks>
    /// With the long lifetime, a thread that nobody wakes sleeps until the test has failed. With the short ones,
    /// threads end while work arrives.
    /// </remarks>
    [Theory]
    [InlineData(600_000), InlineData(1), InlineData(0)]
    public async Task Work_that_blocks_does_not_hold_up_the_rest_of_its_burst(int idleMilliseconds)
    {
        var threads = new BlockingThreads("test", Threads)
        {
            IdleLifetime = TimeSpan.FromMilliseconds(idleMilliseconds),
        };
        for (var burst = 0; burst < 30; burst++) await RunTogetherAsync(threads).Soon();
    }

    [Fact]
    public async Task A_thread_that_fails_to_start_loses_neither_its_work_nor_its_permit()
    {
        var starts = 0;
        var threads = new BlockingThreads("test", maxThreads: 1)
        {
            Start = _ => throw new InsufficientMemoryException($"Start {++starts} has failed."),
        };
        for (var i = 0; i < 2; i++)
        {
            var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            threads.Run(done.SetResult);
            await done.Task.Soon();
        }
        Assert.Equal(2, starts);
    }

    /// <summary>Runs one item for each thread. Each item blocks until all of them have begun.</summary>
    private static async Task RunTogetherAsync(BlockingThreads threads)
    {
        using var allBegun = new Barrier(Threads);
        var items = new List<Task>();
        for (var i = 0; i < Threads; i++)
        {
            var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            items.Add(done.Task);
            threads.Run(() =>
            {
                allBegun.SignalAndWait();
                done.SetResult();
            });
        }
        await Task.WhenAll(items);
    }
}
