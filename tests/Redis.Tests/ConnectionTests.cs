using System.Collections.Concurrent;
using System.Net.Sockets;
using Microsoft.Extensions.Time.Testing;

namespace OrleansKv.Redis.Tests;

/// <summary>The order within a connection, bad input, and the budgets of the node.</summary>
/// <remarks>docs/redis.md, Pipelines and Limits.</remarks>
public sealed class ConnectionTests : RespTest
{
    private static readonly string Large = new('x', OrleansKv.Limits.ValueBytes);

    private readonly HookedStore _store = new();
    private readonly ConcurrentQueue<string> _begun = [];
    private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public ConnectionTests() => _store.Change = async (key, _, apply) =>
    {
        _begun.Enqueue(key);
        if (key == "slow") await _released.Task;
        return await apply();
    };

    [Fact]
    public async Task Ordered_by_key_commands_run_side_by_side_except_on_one_key_and_around_a_flush()
    {
        OrdersByKey = true;
        var client = await ConnectAsync(await StartAsync(_store));
        var replies = client.AskAsync(
            "SET slow 1", "INCR slow", "MGET b slow", "SET b 1", "SET c 1", "FLUSHALL", "SET d 1", "DBSIZE");
        await BegunAsync("c");
        Assert.Equal(["slow", "c"], _begun);
        _released.SetResult();
        Assert.Equal("+OK | :2 | *2 $-1 $1 2 | +OK | +OK | +OK | +OK | :1", await replies);
    }

    [Fact]
    public async Task A_client_may_send_a_long_pipeline_and_close_its_side_before_it_reads()
    {
        var client = await ConnectAsync();
        await client.SendAsync(string.Concat(Enumerable.Repeat(RespClient.Frame("INCR", "n"), 5000)));
        client.Socket.Shutdown(SocketShutdown.Send);
        Assert.Equal(
            string.Join(" | ", Enumerable.Range(1, 5000).Select(n => $":{n}").Append(RespClient.Closed)),
            await client.ReadAsync(5001));
    }

    [Fact]
    public async Task A_node_that_stops_answers_what_it_has_started()
    {
        var node = await StartAsync(_store);
        var (client, idle) = (await ConnectAsync(node), await ConnectAsync(node));
        await idle.AskAsync("PING");
        await client.SendAsync("SET slow 1\r\n");
        await BegunAsync("slow");
        var stopping = node.App.StopAsync();
        Assert.Equal(RespClient.Closed, await idle.ReadAsync());
        _released.SetResult();
        Assert.Equal("+OK | closed", await client.ReadAsync(2));
        await stopping.Soon();
    }

    [Theory]
    [InlineData("*9223372036854775808\r\n", "-ERR Protocol error: invalid multibulk length | ")]
    [InlineData("*1\r\n$9223372036854775807\r\n", "-ERR Protocol error: invalid bulk length | ")]
    [InlineData("*1\r\n$-1\r\n", "-ERR Protocol error: invalid bulk length | ")]
    [InlineData("*1\r\n*1\r\n", "-ERR Protocol error: expected '$', got '*' | ")]
    [InlineData("*1\r\n:1\r\n", "-ERR Protocol error: expected '$', got ':' | ")]
    [InlineData("*1\r\n$3\r\nPING\r\n", "-ERR Protocol error: invalid CRLF in request | ")]
    [InlineData("SET k \"v\r\n", "-ERR Protocol error: unbalanced quotes in request | ")]
    [InlineData("QUIT\r\n", "+OK | ")]
    [InlineData("POST / HTTP/1.1\r\nHost: localhost\r\n\r\n", "")]
    [InlineData("SET /x HTTP/1.1\r\nHost: localhost\r\n\r\n", "")]
    public async Task Nothing_is_carried_out_after_what_ends_a_connection(string bytes, string reply)
    {
        var client = await ConnectAsync(await StartAsync(_store));
        await client.SendAsync($"PING\r\n{bytes}SET k v\r\n");
        Assert.Equal($"+PONG | {reply}closed", await client.ReadAsync(3));
        Assert.Empty(_begun);
    }

    [Fact]
    public async Task An_array_is_never_taken_for_HTTP()
    {
        var client = await ConnectAsync();
        await client.SendAsync(RespClient.Frame("SET", "k", "HTTP/1.1"));
        Assert.Equal("+OK", await client.ReadAsync());
    }

    [Fact]
    public async Task Half_a_request_is_closed_after_a_while_and_an_idle_connection_is_not()
    {
        var time = new FakeTimeProvider();
        var node = await StartAsync(time: time);
        var (idle, client) = (await ConnectAsync(node), await ConnectAsync(node));
        await idle.AskAsync("PING");
        await client.SendAsync("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1000\r\nhalf");
        Assert.EndsWith("did not arrive in time | closed", await WhileTimePassesAsync(time, client.ReadAsync(2)));
        Assert.Equal(":0", await idle.AskAsync("EXISTS k"));
    }

    [Fact]
    public async Task What_is_too_large_is_skipped_and_the_connection_stays()
    {
        (Limits.MaxBatchBytes, Limits.MaxBatchAnswerBytes) = (2 * Large.Length, 2 * Large.Length);
        var client = await ConnectAsync();
        await client.SendAsync(
            RespClient.Frame("SET", "k", Large + "x") + RespClient.Frame("MSET", "a", Large, "b", Large)
            + RespClient.Frame("SET", "k", Large) + RespClient.Frame("RPUSH", "l", Large));
        Assert.Matches(
            @"^-ERR string exceeds.* \| -ERR the request is larger.* \| \+OK \| -ERR The list would",
            await client.ReadAsync(4));
        Assert.Matches(@"^-ERR the reply would be larger.* \| :1$", await client.AskAsync("MGET k k k", "DBSIZE"));
        Assert.True($"${Large.Length} {Large}" == await client.AskAsync("GET k"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_client_that_never_reads_holds_bounded_memory_and_is_closed(bool ordersByKey)
    {
        OrdersByKey = ordersByKey;
        var time = new FakeTimeProvider();
        var node = await StartAsync(time: time);
        var client = await ConnectAsync(node);
        await client.SendAsync(RespClient.Frame("SET", "k", Large));
        await client.ReadAsync();
        await client.SendAsync(string.Concat(Enumerable.Repeat("GET k\r\n", 1000)));
        // In order, a reply that found no room holds up the rest, also after the socket has taken some earlier ones.
        var least = ordersByKey ? Limits.MaxBatchAnswerBytes : Large.Length;
        await Poll.UntilAsync("replies pile up", () => node.Admission.Bytes >= least);
        Assert.InRange(node.Admission.Bytes, 0, 2 * Limits.MaxBatchAnswerBytes);
        await WhileTimePassesAsync(time, Poll.UntilAsync("its memory is free", () => node.Admission.Bytes == 0));
        Assert.EndsWith(RespClient.Closed, await client.ReadAsync(1000));
    }

    [Fact]
    public async Task Both_front_ends_share_the_budgets_of_the_node()
    {
        (Limits.MaxRequests, OrdersByKey) = (1, true);
        var time = new FakeTimeProvider();
        var node = await StartAsync(_store, time);
        var (client, other) = (await ConnectAsync(node), await ConnectAsync(node));
        var slow = client.AskAsync("SET slow 1", "SET a 1");
        await BegunAsync("a");
        using var http = new HttpClient { BaseAddress = node.Http };
        Assert.Equal(503, (int)(await http.GetAsync("a")).StatusCode);
        Assert.StartsWith("-TRYAGAIN", await WhileTimePassesAsync(time, other.AskAsync("SET b 1")));
        _released.SetResult();
        Assert.Equal("+OK | +OK", await slow);

        node.Admission.Take(Limits.MaxRequestBytes - 1000);
        await other.SendAsync(RespClient.Frame("SET", "b", Large));
        Assert.StartsWith("-TRYAGAIN", await WhileTimePassesAsync(time, other.ReadAsync()));
        node.Admission.Return(Limits.MaxRequestBytes - 1000);
        Assert.Equal(":0", await other.AskAsync("EXISTS b"));
    }

    [Fact]
    public async Task Notifications_come_from_a_watch_and_a_gap_closes_the_connection()
    {
        var client = await ConnectAsync();
        Watch.Tell(new(WatchKind.Ready, "t"));
        Assert.Equal(
            "*3 $10 psubscribe $18 __keyspace@0__:a/? :1", await client.AskAsync("PSUBSCRIBE __keyspace@0__:a/?"));
        Assert.Equal("a/", Watch.LastQuery!.Prefix);
        Watch.Tell(new(WatchKind.Put, "t", Key.From("a/other")));
        Watch.Tell(new(WatchKind.Expire, "t", Key.From("a/1")));
        Watch.Tell(new(WatchKind.Resync, "t"));
        Assert.Equal(
            "*4 $8 pmessage $18 __keyspace@0__:a/? $18 __keyspace@0__:a/1 $7 expired | closed",
            await client.ReadAsync(2));
    }

    [Fact]
    public async Task Without_a_majority_a_read_is_an_error_and_never_nil()
    {
        var store = new ScriptedStore { Read = new ReadResult.Unavailable("No majority.") };
        store.Write = new Outcome.NotApplied("No majority.");
        var client = await ConnectAsync(await StartAsync(store));
        var replies = await client.AskAsync("GET k", "MGET a b", "DEL a b", "LPOP l");
        Assert.All(replies.Split(" | "), reply => Assert.StartsWith("-TRYAGAIN", reply));
    }

    private Task<TimeSpan> BegunAsync(string key) => Poll.UntilAsync($"{key} has begun", () => _begun.Contains(key));
}
