using Microsoft.Extensions.Time.Testing;

namespace OrleansKv.Redis.Tests;

/// <summary>What a node reports about itself: its role, its time and its numbers.</summary>
/// <remarks>docs/redis.md, Failover and Monitoring.</remarks>
public sealed class NodeStateTests : RespTest
{
    private readonly FakeTimeProvider _time = new();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_node_that_no_longer_serves_closes_its_clients_and_is_no_primary(bool isRemoved)
    {
        var node = await StartAsync(time: _time);
        var (client, subscriber, serving) = (await ConnectAsync(node), await ConnectAsync(node), node.View.Status);
        await subscriber.AskAsync("SUBSCRIBE news");
        node.View.Status = serving with { Ready = false, Removed = isRemoved };
        Assert.Contains(isRemoved ? "slave" : "master", await client.AskAsync("ROLE"));
        await ClosedAsync(client);
        await ClosedAsync(subscriber);

        await ClosedAsync(await ReconnectAsync());
        client = await ReconnectAsync();
        node.View.Status = serving;
        await ClosedAsync(client);
        Assert.Contains("master", await (await ConnectAsync(node)).AskAsync("ROLE"));

        async Task ClosedAsync(RespClient one) =>
            Assert.Equal(RespClient.Closed, await WhileTimePassesAsync(_time, one.ReadAsync()));

        async Task<RespClient> ReconnectAsync()
        {
            var again = await ConnectAsync(node);
            var replies = await again.AskAsync("ROLE", "INFO replication", "HELLO");
            if (replies.EndsWith(RespClient.Closed)) return await ReconnectAsync(); // a round was still due
            Assert.Matches(@"^\*5 \$5 slave .* role:slave .* replica ", replies);
            return again;
        }
    }

    [Fact]
    public async Task A_sliding_window_admits_its_limit_although_all_requests_come_in_one_microsecond()
    {
        const string admit = "EVAL \"local t = redis.call('time') assert(t[2] == redis.call('time')[2])"
            + " if redis.call('zcard', KEYS[1]) >= 10 then return 0 end"
            + " redis.call('zadd', KEYS[1], t[1], t[1] .. '.' .. t[2]) return 1\" 1 k";
        var admitted = 0;
        foreach (var node in await StartTwoAsync())
        {
            var first = node.View.Status.Nodes[0];
            node.View.Status = node.View.Status with { Nodes = [first, first with { Node = "B" }] };
            var replies = await (await ConnectAsync(node)).AskAsync([.. Enumerable.Repeat(admit, 8)]);
            admitted += replies.Split(" | ").Count(reply => reply == ":1");
        }
        Assert.Equal(10, admitted);
    }

    [Fact]
    public async Task Info_counts_clients_commands_and_the_keys_of_each_database()
    {
        var node = await StartAsync(time: _time);
        node.View.Status = node.View.Status with { Process = new(1, 90_000, 0, 0, null) };
        var (client, other) = (await ConnectAsync(node), await ConnectAsync(node));
        await other.AskAsync("SET a 1", "SET b 1 EX 10", "SET c 1 EX 30", "SELECT 3", "SET a 1");
        Assert.Matches(
            @"uptime_in_seconds:90000 uptime_in_days:1 .* connected_clients:2 .* used_memory:[1-9]\d+ .*"
            + " total_connections_received:2 total_commands_processed:6 .* # Keyspace"
            + " db0:keys=3,expires=2,avg_ttl=20000,subexpiry=0 db3:keys=1,expires=0,avg_ttl=0,subexpiry=0$",
            await client.AskAsync("INFO"));
        Assert.DoesNotContain("db3", await other.AskAsync("DEL a", "INFO keyspace", "QUIT"));
        await Poll.UntilAsync(
            "it has left", async () => (await client.AskAsync("INFO clients")).Contains("connected_clients:1 "));
    }

    [Fact]
    public async Task Memory_usage_is_the_size_of_the_key_and_its_stored_value() => Assert.Equal(
        "+OK | :8 | :2 | :10 | $-1 | -ERR syntax error",
        await (await ConnectAsync()).AskAsync(
            "SET key value", "MEMORY USAGE key", "RPUSH l a b", "MEMORY USAGE l SAMPLES 0", "MEMORY USAGE none",
            "MEMORY USAGE l SAMPLES"));
}
