using System.Text.Json;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Queues;

/// <summary>docs/queues.md, With kv.</summary>
public sealed class QueueCommandTests : IAsyncLifetime
{
    private ApiCluster _cluster = null!;

    public async Task InitializeAsync() => _cluster = await ApiCluster.StartAsync();

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task A_job_is_delayed_claimed_extended_released_and_acknowledged()
    {
        var key = await OkAsync("push", "jobs/", "two\nlines", "--delay", "60");
        Assert.Equal((2, "No job is due."), await FailAsync("claim", "jobs/"));
        Assert.Equal(
            "DEPTH  DUE  DELAYED  CLAIMED  DEAD  OLDEST DUE\n1      0    1        0        0     -",
            await OkAsync("queue", "jobs/"));
        _cluster.Clock.Offset += TimeSpan.FromSeconds(70);
        Assert.InRange((await JsonAsync("queue", "jobs/")).GetProperty("oldestDueAge").GetDouble(), 9, 70);

        var first = (await OkAsync("claim", "jobs/", "--lease", "5")).Split('\n', 2);
        Assert.Equal("two\nlines", first[1]);
        Assert.Equal("extended", await OkAsync("extend", first[0], "--lease", "600"));
        _cluster.Clock.Offset += TimeSpan.FromSeconds(100);
        Assert.Equal(2, (await FailAsync("claim", "jobs/")).Code);
        Assert.Equal("released", await OkAsync("nack", first[0]));

        var second = await JsonAsync("claim", "jobs/");
        Assert.Equal((key, 2), (second.GetProperty("key").GetString(), second.GetProperty("attempt").GetInt32()));
        Assert.Equal(3, (await FailAsync("ack", first[0])).Code);
        Assert.Equal("acknowledged", await OkAsync("ack", second.GetProperty("receipt").GetString()!));
        Assert.Equal(0, (await JsonAsync("queue", "jobs/")).GetProperty("depth").GetInt32());
    }

    [Fact]
    public async Task Dead_letters_are_listed_retried_and_deleted()
    {
        foreach (var job in new[] { "a\u001b[2J", "b", "c", "d" })
        {
            await OkAsync("push", "jobs/", job);
            await OkAsync("nack", (await OkAsync("claim", "jobs/", "--max-attempts", "1")).Split('\n')[0]);
        }
        var lines = (await OkAsync("dead", "list", "jobs/")).Split('\n');
        var escaped = Assert.Single(lines, line => line.EndsWith(@"1 attempt  a\u001b[2J", StringComparison.Ordinal));
        var (id, other) = (escaped.Split(' ')[0], lines.First(line => line != escaped).Split(' ')[0]);

        Assert.Equal("1 dead letter retried", await OkAsync("dead", "retry", "jobs/", id));
        Assert.Equal(2, (await FailAsync("dead", "delete", "jobs/", id)).Code);
        Assert.Equal("1 dead letter deleted", await OkAsync("dead", "delete", "jobs/", other));
        Assert.Contains("confirm it with --yes", (await FailAsync("dead", "delete", "jobs/", "--all")).Error);
        Assert.Equal("""{"retried":2}""", await OkAsync("dead", "retry", "jobs/", "--all", "--json"));
        Assert.Equal("0 dead letters deleted", await OkAsync("dead", "delete", "jobs/", "--all", "--yes"));
        Assert.Equal(3, (await JsonAsync("queue", "jobs/")).GetProperty("due").GetInt32());
    }

    [Fact]
    public async Task A_transaction_acknowledges_and_pushes_with_an_idempotency_key()
    {
        await OkAsync("push", "jobs/", "a");
        var receipt = (await OkAsync("claim", "jobs/")).Split('\n')[0];
        var transaction = $$"""
            {"then": [{"op": "ack", "receipt": "{{receipt}}"}, {"op": "push", "prefix": "next/", "value": 1}]}
            """;
        string? id = null;
        _cluster.Fault = context =>
        {
            id = context.Request.Headers["Idempotency-Key"];
            return Task.FromResult(false);
        };

        Assert.Equal("acknowledged\nnext/00000000000000000001: pushed", await OkAsync("txn", transaction));
        Assert.NotNull(id);
        Assert.Equal(3, (await FailAsync("txn", transaction)).Code);
    }

    [Theory]
    [InlineData("ack nonsense", "receipt")]
    [InlineData("claim jobs/ --lease 0", "--lease is 0")]
    [InlineData("push jobs/ a --delay -1", "--delay is -1")]
    [InlineData("claim *", "needs a prefix")]
    [InlineData("dead retry jobs/", "--all")]
    [InlineData("dead retry jobs/ nonsense", "dead letter")]
    [InlineData("work jobs/ cat", "Put '--'")]
    [InlineData("work -- jobs/ cat", "Put '--'")]
    [InlineData("work jobs/ -- no-such-program", "not an executable program")]
    public async Task A_mistake_is_explained_and_changes_nothing(string words, string explanation)
    {
        var (code, error) = await FailAsync(words.Split(' '));
        Assert.Equal((1, 0), (code, _cluster.Changes));
        Assert.Contains(explanation, error);
    }

    private async Task<string> OkAsync(params string[] words) =>
        $"{(await _cluster.RunAsync(words)).Out}".ReplaceLineEndings("\n").TrimEnd();

    private async Task<JsonElement> JsonAsync(params string[] words) =>
        JsonElement.Parse(await OkAsync([.. words, "--json"]));

    private async Task<(int Code, string Error)> FailAsync(params string[] words)
    {
        var terminal = _cluster.Terminal();
        return (await terminal.RunAsync(words), $"{terminal.Error}".TrimEnd());
    }
}
