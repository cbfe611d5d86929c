namespace OrleansKv.Processes;

/// <summary>The three-node scenario with nothing but the kv command, as users install it.</summary>
[Tier(2)]
public abstract class CommandLineTests(CommandLine kv)
{
    private const int NotFound = 2;

    [Fact]
    public async Task The_command_line_continues_while_a_node_is_lost()
    {
        await kv.OkAsync("set greeting hello --server A");
        await AllShowAsync("greeting", "hello");
        await kv.OkAsync("upd greeting hi --server B");
        await AllShowAsync("greeting", "hi");
        await kv.OkAsync("del greeting --server C");
        foreach (var (_, run) in await GetAsync("greeting")) Assert.Equal(NotFound, run.Code);
        Assert.Equal(NotFound, (await kv.RunAsync("upd greeting again")).Code);

        await kv.OkAsync("set kept before --server B");
        await kv.OkAsync("server kill B");
        await AssertFoundAsync("error: B is down", "Start it with 'kv server start B'");
        await kv.OkAsync("set kept after --server A");
        Assert.Equal("after", await kv.OkAsync("get kept --server C"));
        await kv.OkAsync("server start B");
        await AllShowAsync("kept", "after");
    }

    [Fact]
    public async Task The_prompt_asks_for_a_server_and_takes_the_words()
    {
        var printed = await kv.OkAsync("--server B", "SET k v\nGET k\nUPD k w\nGET k\nDEL k\nSTATUS\n");
        Assert.Contains("v", printed.Split('\n').Select(line => line.Trim()));
        Assert.Contains("w", printed.Split('\n').Select(line => line.Trim()));
        await kv.OkAsync("set a 1");
        await kv.OkAsync("clear --yes");
        Assert.Equal(NotFound, (await kv.RunAsync("get a --server C")).Code);
    }

    /// <remarks>docs/operations.md, Replacing a disk.</remarks>
    [Fact]
    public async Task The_disk_of_a_node_is_replaced_with_three_commands()
    {
        await kv.OkAsync("set kept before");
        var refused = await kv.RunAsync("node replace C");
        Assert.Equal(1, refused.Code);
        Assert.Contains("there is nothing to replace", refused.Error, StringComparison.Ordinal);
        await kv.OkAsync("server stop C");
        kv.MoveDataAway("C");
        var started = await kv.RunAsync("server start C");
        Assert.True(started.Code == 3, $"{started.Code}: {started.Output}{started.Error}");
        await AssertFoundAsync("error: C has no vote", "kv node replace C");
        var printed = await kv.OkAsync("node replace C");
        Assert.Contains("The new disk of C is being filled from the other nodes.", printed, StringComparison.Ordinal);
        Assert.EndsWith("C has its vote: its new disk holds everything.", printed.TrimEnd(), StringComparison.Ordinal);
        await kv.OkAsync("server kill A");
        Assert.Equal("before", await kv.OkAsync("get kept --server C"));
        await kv.OkAsync("server start A");
    }

    [Fact]
    public async Task A_rolling_restart_keeps_every_key_and_tells_when_each_node_is_back()
    {
        await kv.OkAsync("set rolled over");
        var printed = await kv.OkAsync("restart --rolling");
        Assert.Equal(
            ["A restarted and", "B restarted and", "C restarted and"],
            printed.Split('\n').Select(line => string.Join(' ', line.Split(' ').Take(3))));
        await AllShowAsync("rolled", "over");
    }

    private async Task AssertFoundAsync(params string[] parts)
    {
        const int unhealthy = 7;
        var run = await kv.RunAsync("doctor");
        Assert.Equal(unhealthy, run.Code);
        Assert.All(parts, part => Assert.Contains(part, run.Output, StringComparison.Ordinal));
    }

    private async Task AllShowAsync(string key, string value)
    {
        foreach (var (node, run) in await GetAsync(key)) Assert.Equal((node, 0, value), (node, run.Code, run.Output));
    }

    private Task<(string Node, ProgramRun Run)[]> GetAsync(string key) =>
        Task.WhenAll(new[] { "A", "B", "C" }.Select(async node =>
            (node, await kv.RunAsync($"get {key} --server {node}"))));

    public sealed class OfTool(CommandLine.OfTool kv) : CommandLineTests(kv), IClassFixture<CommandLine.OfTool>;

    [Tier(3)]
    public sealed class OfArchive(CommandLine.OfArchive kv)
        : CommandLineTests(kv), IClassFixture<CommandLine.OfArchive>;
}
