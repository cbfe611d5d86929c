using System.Text.Json;
using OrleansKv.Cli.Tests.Shell;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Store;

/// <summary>take and getdel lose nothing silently.</summary>
public class RemovalTests
{
    private static readonly Value Binary = new(new byte[] { 0, 0xFF, 0x9B }, Value.Binary);

    [Theory]
    [InlineData("take ", 1, "The prefix is empty")]
    [InlineData("take jobs/ --from ", 1, "--from is empty"), InlineData("take jobs/ --to ", 1, "--to is empty")]
    [InlineData("del --prefix j*/1 --yes", 2, "only a '*' at the end")]
    [InlineData("take *", 0, ""), InlineData("take jobs/ --from jobs/1", 0, "")]
    public async Task An_empty_prefix_or_bound_or_a_pattern_deletes_nothing_and_fails(
        string line, int code, string said)
    {
        await using var cluster = await ApiCluster.StartAsync();
        await cluster.SetAsync("jobs/1", Value.FromText("job"));
        var terminal = cluster.Terminal();
        Assert.Equal(code, await terminal.RunAsync(line.Split(' ')));
        Assert.Contains(said, $"{terminal.Error}");
        Assert.Equal(code == 0 ? 0 : 1, cluster.Entries.Count);
    }

    [LinuxTheory, Tier(2)]
    [InlineData("\"$0\" \"$1\" take jobs/ >/dev/full", 6)]
    [InlineData("\"$0\" \"$1\" getdel jobs/1 --raw >&-", 1)]
    [InlineData("\"$0\" \"$1\" take jobs/ >&-", 0)]
    [InlineData("echo GETDEL jobs/1 | \"$0\" \"$1\" 1<cluster.json", 6)]
    public async Task A_value_that_cannot_be_printed_can_be_imported_from_the_errors(string script, int code)
    {
        await using var cluster = await ApiCluster.StartAsync();
        await cluster.SetAsync("jobs/1", Binary);
        using var kv = PipeTests.Start(cluster.PathOf(""), script);
        var said = await kv.StandardError.ReadToEndAsync().Soon();
        await kv.WaitForExitAsync().Soon();
        Assert.Equal(code, kv.ExitCode);
        Assert.Contains("'jobs/1' was deleted, but could not be printed", said, StringComparison.Ordinal);
        await AssertRestoresAsync(cluster, said.Split('\n').Single(line => line.StartsWith('{')));
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task A_take_whose_answer_is_lost_moves_on_if_another_worker_was_first(bool isKv)
    {
        await using var cluster = await ApiCluster.StartAsync();
        foreach (var key in new[] { "jobs/1", "jobs/2" }) await cluster.SetAsync(key, Value.FromText("job"));
        var deletes = 0;
        cluster.Fault = async context =>
        {
            if (context.Request.Method != "DELETE" || ++deletes > 1) return false;
            await cluster.RunAsync("take", "jobs/");
            await Replies.ProblemAsync(context, 504, "The outcome is unknown.");
            return true;
        };
        using var client = new HttpKeyValueClient(new() { Nodes = { cluster.A.Address } });
        var taken = isKv
            ? $"{(await cluster.RunAsync("take", "jobs/")).Out}"
            : (await client.TakeAsync(new() { Prefix = "jobs/" }))!.Key;
        Assert.StartsWith("jobs/2", taken, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("take", "jobs/")]
    [InlineData("getdel", "jobs/1")]
    public async Task So_can_one_whose_reader_has_left(string command, string argument)
    {
        await using var cluster = await ApiCluster.StartAsync();
        await cluster.SetAsync("jobs/1", Binary);
        var terminal = cluster.Terminal();
        terminal.IsPipeClosed = true;
        Assert.Equal(141, await terminal.RunAsync(command, argument, "--json"));
        await AssertRestoresAsync(cluster, $"{JsonElement.Parse(terminal.Error.ToString()).GetProperty("entry")}");
    }

    [Theory]
    [InlineData("take", "jobs/")]
    [InlineData("getdel", "jobs/1")]
    public async Task An_interrupt_during_the_delete_does_not_lose_the_value(string command, string argument)
    {
        await using var cluster = await ApiCluster.StartAsync();
        await cluster.SetAsync("jobs/1", Value.FromText("job"));
        var terminal = cluster.Terminal();
        cluster.Fault = context =>
        {
            if (context.Request.Method != "GET") terminal.Interrupts.Raise();
            return Task.FromResult(false);
        };
        var stopped = terminal.Terminal with { Time = new StoppedTimers() };
        Assert.Equal(0, await App.RunAsync([command, argument], stopped));
        Assert.EndsWith("job", terminal.Out.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("get jobs/1", "", "--raw writes them unchanged")]
    [InlineData("", "GET jobs/1", "'GET key > file' writes them unchanged")]
    [InlineData("take jobs/", "", "'base64 -d' decodes them")]
    [InlineData("", "GETDEL jobs/1", "'base64 -d' decodes them")]
    public async Task The_advice_for_a_binary_value_can_be_followed(string line, string input, string advice)
    {
        await using var cluster = await ApiCluster.StartAsync();
        await cluster.SetAsync("jobs/1", Binary);
        var terminal = cluster.Terminal(input);
        terminal.IsTerminal = input == "";
        Assert.Equal(0, await terminal.RunAsync(line.Split(' ', StringSplitOptions.RemoveEmptyEntries)));
        Assert.Equal($"(3 bytes of {Value.Binary} as base64; {advice})\n", terminal.Error.ToString());
    }

    private static async Task AssertRestoresAsync(ApiCluster cluster, string entry)
    {
        Assert.Empty(await cluster.ListAsync());
        Assert.Equal(0, await cluster.Terminal(entry).RunAsync("import", "-"));
        Assert.Equal(Binary.Bytes.ToArray(), (await cluster.RunAsync("get", "jobs/1", "--raw")).Bytes);
    }

    /// <summary>On a busy machine the answer may take longer than an interrupt waits.</summary>
    private sealed class StoppedTimers : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(_ => { }, state, dueTime, period);
    }
}
