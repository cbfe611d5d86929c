using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Options;
using OrleansKv.Client.Caching;
using OrleansKv.Client.Tests.Support;

namespace OrleansKv.Client.Tests;

/// <summary>Faults between a client and real servers.</summary>
public sealed class FaultTests
{
    [Fact]
    public async Task A_retry_of_a_put_that_had_succeeded_returns_its_success()
    {
        await using var cluster = await KvCluster.StartAsync();
        var client = cluster.Client();
        var first = await client.SetStringAsync("k", "one");
        cluster.A.FailFirst(1, Faults.LoseAnswer);
        var second = await client.SetStringAsync("k", "two", WriteOptions.IfRevision(first));
        Assert.Equal((first + 1, "two"), (second, await client.GetStringAsync("k")));
    }

    [Fact]
    public async Task A_retry_of_a_create_that_had_succeeded_returns_its_success()
    {
        await using var cluster = await KvCluster.StartAsync(2);
        cluster.A.FailFirst(1, Faults.LoseAnswer);
        var value = new Value("v"u8.ToArray(), "text/plain");
        var result = await cluster.Client().TrySetAsync("k", value, WriteOptions.IfAbsent);
        Assert.Equal(new WriteResult.Committed(1, true), result);
        Assert.Single(cluster.B.Requests);
    }

    /// <summary>Callers reuse their arrays, also when an outcome is unknown.</summary>
    [Theory]
    [InlineData("bytes")]
    [InlineData("batch")]
    [InlineData("cache")]
    public async Task Every_attempt_sends_the_value_as_it_was_when_the_call_was_made(string call)
    {
        await using var cluster = await KvCluster.StartAsync();
        var client = cluster.Client();
        var array = "before"u8.ToArray();
        cluster.A.FailFirst(1, (context, next) =>
        {
            array.AsSpan().Fill((byte)'x');
            return Faults.Break(context, next);
        });
        var cache = new OrleansKvCache(
            client, Options.Create(new OrleansKvCacheOptions { Deadline = Poll.Patience }), TimeProvider.System);
        await (call switch
        {
            "bytes" => client.SetBytesAsync("k", array),
            "batch" => client.BatchAsync([new BatchOperation.Set("k", new(array, Value.Binary))]),
            _ => cache.SetAsync("k", array, new()),
        });
        Assert.Equal("before", await client.GetStringAsync(call == "cache" ? "cache/k" : "k"));
        Assert.Equal("xxxxxx"u8, array);
    }

    /// <summary>The client's own connect timeout: on Linux, a listener whose queue is full does not answer.</summary>
    [LinuxFact]
    public async Task A_change_whose_connection_was_never_established_is_not_applied()
    {
        using var listener = new Socket(SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen(0);
        var waiting = Enumerable.Range(0, 4).Select(_ => new Socket(SocketType.Stream, ProtocolType.Tcp)).ToArray();
        foreach (var socket in waiting) _ = socket.ConnectAsync(listener.LocalEndPoint!);
        var options = new OrleansKvHttpOptions { Nodes = { $"{listener.LocalEndPoint}" }, LearnNodes = false };
        options.Retry.FirstPause = options.Retry.LongestPause = 2 * options.Retry.Deadline; // so, only one attempt
        using var client = new HttpKeyValueClient(options);
        var result = await client.TryClearAsync();
        foreach (var socket in waiting) socket.Dispose();
        Assert.Contains("no connection within 2 s", Assert.IsType<WriteResult.NotApplied>(result).Reason);
    }

    [Fact]
    public async Task An_increment_whose_answer_was_lost_counts_once()
    {
        await using var cluster = await KvCluster.StartAsync();
        var client = cluster.Client();
        Assert.Equal(5, await client.IncrementAsync("n", 5));
        cluster.A.FailFirst(2, Faults.LoseAnswer);
        Assert.Equal(7, await client.IncrementAsync("n", 2));
        Assert.Equal(8, await client.IncrementAsync("n"));
    }

    [Fact]
    public async Task A_lost_batch_counts_once()
    {
        await using var cluster = await KvCluster.StartAsync();
        cluster.A.FailFirst(1, Faults.LoseAnswer);
        var results = await cluster.Client().BatchAsync(
            [new BatchOperation.Increment("n", 2), new BatchOperation.Get("m")]);
        Assert.Equal(new BatchResult.Written(new WriteResult.Committed(1, true, 2)), results[0]);
        Assert.Equal(2, cluster.A.Requests.Count);
    }

    /// <summary>The first attempt may have done what the second was refused.</summary>
    [Fact]
    public async Task What_the_retry_of_a_lost_batch_is_refused_is_unknown()
    {
        await using var cluster = await KvCluster.StartAsync();
        cluster.A.Fault = (context, next) => cluster.A.Requests.Count == 1
            ? Faults.LoseAnswer(context, next)
            : context.Response.WriteAsync("""{"results":[{"status":503,"detail":"no majority"},{"status":404}]}""");
        var results = await cluster.Client().BatchAsync(
            [new BatchOperation.Increment("n"), new BatchOperation.Get("m")]);
        Assert.IsType<WriteResult.Unknown>(Assert.IsType<BatchResult.Written>(results[0]).Result);
        Assert.Equal(new BatchResult.Read(new ReadResult.Absent()), results[1]);
    }

    /// <summary>
    /// A node that is killed closes its connections like one that ends an idle connection. The framework then sends a
    /// request without content again, whatever its method.
    /// </summary>
    [Theory]
    [InlineData("clear")]
    [InlineData("delete")]
    [InlineData("increment")]
    [InlineData("touch")]
    public async Task A_change_is_sent_once_if_its_connection_is_closed_without_an_answer(string change)
    {
        await using var node = new ClosingNode();
        var options = new OrleansKvHttpOptions { Nodes = { node.Address }, Retry = { LostAnswerRetries = 0 } };
        options.LearnNodes = false; // the node would count requests for the status too
        using var client = new HttpKeyValueClient(options);
        var result = await (change switch
        {
            "clear" => client.TryClearAsync(),
            "delete" => client.TryDeleteAsync("k"),
            "increment" => client.TryIncrementAsync("k"),
            _ => client.TryTouchAsync("k", null),
        });
        Assert.Contains("check that it is the HTTP port", Assert.IsType<WriteResult.Unknown>(result).Reason);
        Assert.Equal(1, node.Requests);
    }

    [Fact]
    public async Task A_delete_whose_answer_was_lost_reports_success()
    {
        await using var cluster = await KvCluster.StartAsync();
        var client = cluster.Client();
        await client.SetStringAsync("k", "v");
        cluster.A.FailFirst(1, Faults.LoseAnswer);
        Assert.True(await client.DeleteAsync("k"));
        Assert.False(await client.DeleteAsync("k"));
    }

    [Fact]
    public async Task A_node_that_goes_down_is_replaced_by_the_next()
    {
        await using var cluster = await KvCluster.StartAsync(2);
        var client = cluster.Client();
        await client.SetStringAsync("k", "v");
        await cluster.A.GoDownAsync();
        Assert.Equal("v", await client.GetStringAsync("k"));
        await client.SetStringAsync("k", "w");
        Assert.Equal("w", await client.GetStringAsync("k"));
    }

    [Fact]
    public async Task A_slow_node_costs_one_attempt_and_the_change_is_applied_once()
    {
        await using var cluster = await KvCluster.StartAsync(2);
        cluster.A.Fault = Faults.Hang;
        var time = new ScriptedTime();
        var client = cluster.Client(o => o.Retry.AttemptTimeout = TimeSpan.FromSeconds(1), time: time);
        var first = client.IncrementAsync("n");
        await Poll.UntilAsync("A has the request", () => cluster.A.Requests.Count == 1);
        time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(1, await first.Soon());
        Assert.Equal(2, await client.IncrementAsync("n"));
        Assert.Single(cluster.A.Requests);
    }

    [Fact]
    public async Task The_same_idempotency_key_with_another_value_is_refused()
    {
        await using var cluster = await KvCluster.StartAsync();
        var client = cluster.Client();
        var named = new WriteOptions { IdempotencyKey = "order-7" };
        Assert.Equal(1, await client.SetStringAsync("k", "v", named));
        Assert.Equal(1, await client.SetStringAsync("k", "v", named));
        await Assert.ThrowsAsync<IdempotencyMismatchException>(() => client.SetStringAsync("k", "w", named));
    }

    [Fact]
    public async Task After_an_overload_the_client_waits_as_long_as_the_node_asks()
    {
        await using var cluster = await KvCluster.StartAsync();
        cluster.A.FailFirst(1, Faults.Answer(429, retryAfter: 1));
        var start = TimeProvider.System.GetTimestamp();
        await cluster.Client().SetStringAsync("k", "v");
        Assert.True(TimeProvider.System.GetElapsedTime(start) >= TimeSpan.FromMilliseconds(950));
        Assert.Equal(2, cluster.A.Requests.Count);
    }

    [Fact]
    public async Task Without_any_node_a_read_says_so_within_its_deadline()
    {
        await using var cluster = await KvCluster.StartAsync();
        await cluster.A.GoDownAsync();
        var client = cluster.Client(o => o.Retry.Deadline = TimeSpan.FromMilliseconds(300), time: new PatientTime());
        var e = await Assert.ThrowsAsync<StoreUnavailableException>(() => client.GetStringAsync("k"));
        Assert.Contains("connection refused", e.Message);
        await Assert.ThrowsAsync<ChangeNotAppliedException>(() => client.SetStringAsync("k", "v"));
    }

    [Fact]
    public async Task An_unknown_outcome_has_an_exception_of_its_own()
    {
        await using var cluster = await KvCluster.StartAsync();
        cluster.A.Fault = Faults.Answer(504);
        var client = cluster.Client(o => o.Retry.LostAnswerRetries = 0);
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => client.SetStringAsync("k", "v"));
        Assert.Single(cluster.A.Requests);
    }
}
