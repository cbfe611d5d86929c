using OrleansKv.Client.Tests.Support;

namespace OrleansKv.Client.Tests.Locks;

/// <summary>A leader's work that reports its cancellation in its own way. docs/locks.md, Elections.</summary>
public sealed class StoppedWorkTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public Task After_a_loss_it_runs_again(bool isCutOff) => LockWorld.RunAsync(async world =>
    {
        var (a, tokens) = (world.Join("a", 5), new List<long>());
        await a.RunWhileLeaderAsync("job", async (lease, stop) =>
        {
            tokens.Add(lease.Token);
            if (tokens.Count > 1) return;
            if (isCutOff) a.Network = _ => new(Trip.Never);
            else world.Clear();
            stop.Register(() => a.Network = _ => Trip.Quick);
            await FailWhenAsync(stop);
        }, a.Options);
        Assert.True(tokens is [var first, var second] && first < second);
    });

    [Fact]
    public Task A_failure_ends_the_call_if_the_work_itself_has_released_the_lease() => LockWorld.RunAsync(async world =>
    {
        var a = world.Join("a");
        await Assert.ThrowsAsync<FormatException>(() => a.RunWhileLeaderAsync("job", async (lease, _) =>
        {
            await using (lease) throw new FormatException();
        }, a.Options));
    });

    [Fact]
    public Task After_an_outage_that_the_lease_survives_it_runs_again() => LockWorld.RunAsync(async world =>
    {
        var (a, runs) = (world.Join("a", 60), 0);
        a.Once("get data", new(Trip.Never));
        await Assert.ThrowsAsync<ConditionFailedException>(() => a.RunWhileLeaderAsync("job", async (_, stop) =>
        {
            runs++;
            await a.GetStringAsync("data", stop);
            throw new ConditionFailedException("data", null); // its own error
        }, a.Options));
        Assert.Equal(2, runs);
    });

    [Fact]
    public async Task An_outage_is_logged()
    {
        await using var cluster = await KvCluster.StartAsync();
        var (log, runs) = (new NotedLog(), 0);
        await cluster.Client(logger: log).RunWhileLeaderAsync(
            "job", (_, _) => ++runs == 1 ? throw new ChangeNotAppliedException("no node") : Task.CompletedTask);
        Assert.Contains(log.Lines, line => line.Contains("'job' failed in an outage", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_canceled_call_ends_as_canceled_and_logs_the_failure()
    {
        await using var cluster = await KvCluster.StartAsync();
        var log = new NotedLog();
        var store = cluster.Client(logger: log);
        using var stopping = new CancellationTokenSource();
        var e = await Assert.ThrowsAsync<OperationCanceledException>(() => store.RunWhileLeaderAsync(
            "job", (_, stop) => Task.WhenAll(FailWhenAsync(stop), stopping.CancelAsync()), null, stopping.Token));
        Assert.Equal(stopping.Token, e.CancellationToken);
        Assert.IsType<IOException>(e.InnerException);
        Assert.Contains("Warning: The work of the leader of 'job' failed while it was being stopped.", log.Lines);
        Assert.Null(await store.GetLeaderAsync("job"));
    }

    private static Task FailWhenAsync(CancellationToken stop)
    {
        var failed = new TaskCompletionSource();
        stop.Register(() => failed.SetException(new IOException("The operation was canceled by the user.")));
        return failed.Task;
    }
}
