using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Store;

public sealed class RangeTests
{
    [Theory]
    [InlineData("keys q/ --from q/2", "q/2 q/3")]
    [InlineData("keys --to q/3 --reverse --limit 1", "q/2")]
    [InlineData("keys q/* --count", "3")]
    [InlineData("keys --count --json", """{"count":4}""")]
    [InlineData("take q/ --reverse", "q/3 three")]
    public async Task Keys_have_bounds_a_direction_and_a_count(string command, string lines)
    {
        await using var cluster = await ApiCluster.StartAsync();
        await cluster.RunAsync("mset", "q/1", "one", "q/2", "two", "q/3", "three", "r", "other");
        var end = command.StartsWith("take", StringComparison.Ordinal) ? "" : "\n";
        Assert.Equal(lines.Replace(' ', '\n') + end, (await cluster.RunAsync(command.Split(' '))).Out.ToString());
    }

    [Fact]
    public async Task A_take_deletes_the_key_and_an_empty_queue_is_not_found()
    {
        await using var cluster = await ApiCluster.StartAsync();
        await cluster.RunAsync("set", "q/1", "one");
        Assert.Equal(ExitCode.Ok, await cluster.Terminal().RunAsync("take", "q/"));
        Assert.Equal(ExitCode.NotFound, await cluster.Terminal().RunAsync("take", "q/"));
        Assert.Equal(ExitCode.Usage, await cluster.Terminal().RunAsync("keys", "--from", "b", "--to", "a"));
    }

    [Fact]
    public async Task The_prompt_takes_the_first_key_of_a_queue_that_is_named()
    {
        await using var cluster = await ApiCluster.StartAsync();
        var terminal = cluster.Terminal("MSET q/1 first q/2 second\nTAKE q/\nTAKE ''\n");
        Assert.Equal(1, await terminal.RunAsync());
        Assert.Contains("first", $"{terminal.Out}");
        Assert.Contains("Usage: TAKE prefix", $"{terminal.Error}");
        Assert.Equal("q/2", Assert.Single(await cluster.ListAsync()).Key.Text);
    }
}
