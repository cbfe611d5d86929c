using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Locks;

/// <summary>kv lock, elect and locks without a command to run; Process.Tests has the others.</summary>
public class LockUsageTests
{
    [Theory]
    [InlineData("lock job echo hi", "Put '--' before the command")]
    [InlineData("lock -- echo hi", "The name of the lock is missing")]
    [InlineData("lock job --", "The command after '--' is missing")]
    [InlineData("lock job --tll 5 -- true", "There is no option --tll")]
    [InlineData("lock job --ttl 1 -- true", "from 2 to 86,400 seconds")]
    [InlineData("lock job --wait -1 -- true", "--wait is -1")]
    [InlineData("lock  -- true", "1 to 512 bytes")]
    [InlineData("elect job me --watch", "--watch is for observers")]
    [InlineData("elect job --ttl 5", "are for candidates")]
    public async Task A_wrong_command_line_says_what_to_do(string line, string advice)
    {
        await using var cluster = await ApiCluster.StartAsync();
        var terminal = cluster.Terminal();
        Assert.Equal(1, await terminal.RunAsync(line.Split(' ')));
        Assert.Contains(advice, terminal.Error.ToString(), StringComparison.Ordinal);
        Assert.Equal(0, cluster.Changes);
    }

    [Fact]
    public async Task A_timeout_limits_the_wait()
    {
        await using var cluster = await ApiCluster.StartAsync();
        await cluster.SetAsync("locks/job/holder", Value.FromText("other"));
        await cluster.RunAsync("locks");
        // On a busy machine the time may be over before the store has answered.
        Assert.InRange(await cluster.Terminal().RunAsync("lock", "job", "--timeout", "0.3", "--", "true").Soon(), 3, 4);
    }

    [Fact]
    public async Task Without_a_command_the_lock_is_held_and_listed_until_an_interrupt()
    {
        await using var cluster = await ApiCluster.StartAsync();
        var (holder, waiter) = (cluster.Terminal(), cluster.Terminal());
        var holding = holder.RunAsync("elect", "jobs/1", "me");
        await Poll.UntilAsync("it prints its token", () => holder.Out.ToString().Trim() == "1");
        var waiting = waiter.RunAsync("lock", "jobs/1");
        await Poll.UntilAsync("it waits", async () => (await cluster.ListAsync()).Any(k => k.Key.Text.Contains('-')));
        await cluster.SetAsync("locks/jobs/other", Value.FromText("not a lock"));
        Assert.Matches(
            @"^NAME +TOKEN +TTL +WAITERS +HOLDER\njobs/1 +1 +[\d.]+ +1 +me\n$",
            (await cluster.RunAsync("locks", "jobs/")).Out.ToString());
        Assert.Contains("jobs/1", (await cluster.RunAsync("locks", "jobs/*")).Out.ToString(), StringComparison.Ordinal);
        Assert.StartsWith(
            "No lock begins with '*/1'", (await cluster.RunAsync("locks", "*/1")).Error.ToString(),
            StringComparison.Ordinal);
        waiter.Interrupts.Raise();
        Assert.Equal(130, await waiting.Soon());
        holder.Interrupts.Raise();
        Assert.Equal(130, await holding.Soon());
        Assert.Empty((await cluster.RunAsync("locks")).Out.ToString());
        Assert.Equal(2, await cluster.Terminal().RunAsync("elect", "jobs/1"));
    }
}
