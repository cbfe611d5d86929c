using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Http;
using OrleansKv.Client.Tests.Support;

namespace OrleansKv.Client.Tests;

/// <summary>docs/client.md, Slow and silent nodes. No attempt reaches its time limit in these tests.</summary>
[Tier(2)]
public sealed class SlowNodeTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_first_change_passes_two_nodes_that_hang_with_one_retry_that_has_its_id_and_age(bool learns)
    {
        await using var cluster = await StartWithTwoHungNodesAsync();
        var age = "";
        foreach (var node in cluster.Nodes.Skip(2))
            node.Fault = (context, next) =>
            {
                if (context.Request.Method == "PUT") age = $"{context.Request.Headers["Idempotency-Age"]}";
                return next();
            };
        await ClientOf(cluster, learns).SetStringAsync("k", "v").Soon();

        var puts = cluster.Nodes.SelectMany(node => node.Requests).Where(seen => seen.Method == "PUT").ToArray();
        Assert.Equal(2, puts.Length);
        Assert.NotEmpty(Assert.Single(puts.Select(put => put.Id).Distinct()));
        Assert.NotEmpty(age);
    }

    [Fact]
    public async Task A_first_read_watch_or_clear_passes_two_nodes_that_hang_and_the_clear_has_one_key()
    {
        await using var cluster = await StartWithTwoHungNodesAsync();
        var script = new EventScript().ThenSilence("event: ready\nid: t1\ndata: {}\n\n");
        foreach (var node in cluster.Nodes.Skip(2))
            node.Fault = (context, next) =>
                context.Request.Path == "/_/watch" ? script.AnswerAsync(context, next) : next();
        var watching = ClientOf(cluster).WatchAsync().FirstAsync().AsTask();
        Assert.Null(await ClientOf(cluster).GetStringAsync("k").Soon());
        Assert.IsType<StoreEvent.Ready>(await watching.Soon());
        await ClientOf(cluster).ClearAsync().Soon();
        var clears = cluster.Nodes.SelectMany(node => node.Requests).Where(seen => seen.Method == "POST");
        Assert.NotEmpty(Assert.Single(clears.Select(seen => seen.Id).Distinct()));
    }

    [Fact]
    public async Task A_change_that_never_connected_to_a_silent_node_reports_its_failed_condition()
    {
        await using var cluster = await StartAsync(2);
        await cluster.Client().SetStringAsync("k", "v");
        // This listener never answers, so the TLS handshake does not complete.
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        var client = cluster.Client(options => options.Nodes[0] = $"https://{silent.LocalEndpoint}");

        var result = await client.TrySetAsync("k", Value.FromText("w"), WriteOptions.IfAbsent);
        Assert.IsType<WriteResult.ConditionFailed>(result);
    }

    [Fact]
    public async Task A_long_call_is_not_given_up_while_its_node_answers_probes()
    {
        await using var cluster = await StartAsync(2);
        cluster.A.Fault = async (context, next) =>
        {
            if (context.Request.Method == "PUT")
                await Poll.UntilAsync("A is probed repeatedly", () => Count(cluster.A, "/_/cluster") >= 4);
            await next();
        };
        await ClientOf(cluster).SetStringAsync("k", "v").Soon();
        Assert.Equal(0, Count(cluster.B, "/k"));
    }

    [Theory]
    [InlineData(true, "127.0.0.1")]
    [InlineData(false, "localhost")]
    public async Task Calls_leave_a_slow_node_use_it_as_a_last_resort_and_return(bool learns, string host)
    {
        await using var cluster = await StartAsync(2);
        var client = ClientOf(cluster, learns, host);
        Announce(cluster, slow: "A");
        await ServedByAsync(client, cluster.B);
        cluster.A.Requests.Clear();
        await client.SetStringAsync("k", "v");
        await client.UpdateManyAsync(["x", "y"], draft => draft.Set("x", 1));
        await client.ListAsync().ToListAsync();
        Assert.All(cluster.A.Requests, seen => Assert.Equal("/_/cluster", seen.Target));

        cluster.B.Fault = Faults.Answer(503);
        Assert.Equal("v", await client.GetStringAsync("k").Soon());
        cluster.B.Fault = (_, next) => next();

        Announce(cluster, slow: null);
        await ServedByAsync(client, cluster.A);
    }

    [Fact]
    public async Task A_call_that_is_answered_after_the_slow_node_has_recovered_does_not_move_the_client()
    {
        await using var cluster = await StartAsync(2);
        var client = ClientOf(cluster);
        Announce(cluster, slow: "A");
        await ServedByAsync(client, cluster.B);
        var recovered = new TaskCompletionSource();
        cluster.B.Fault = async (context, next) =>
        {
            if (context.Request.Path == "/late") await recovered.Task;
            await next();
        };
        var late = client.GetStringAsync("late");
        await Poll.UntilAsync("B holds the call", () => Count(cluster.B, "/late") == 1);

        Announce(cluster, slow: null);
        await ServedByAsync(client, cluster.A);
        recovered.SetResult();
        await late.Soon();

        await client.GetStringAsync("next");
        Assert.Equal(1, Count(cluster.A, "/next"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_watch_leaves_a_slow_node_with_its_token_and_returns_if_the_other_refuses_it(bool learns)
    {
        await using var cluster = await StartAsync(2);
        var tokenAtB = "";
        cluster.A.Fault = async (context, next) =>
        {
            if (context.Request.Path != "/_/watch")
            {
                await next();
                return;
            }
            var type = context.Request.Headers.ContainsKey("Last-Event-ID") ? "synced" : "ready";
            context.Response.ContentType = "text/event-stream";
            await context.Response.WriteAsync($"event: {type}\nid: t1\ndata: {{}}\n\n");
            await Faults.Hang(context, next);
        };
        cluster.B.Fault = (context, next) =>
        {
            if (context.Request.Path != "/_/watch") return next();
            tokenAtB = $"{context.Request.Headers["Last-Event-ID"]}";
            return Faults.Answer(503)(context, next);
        };
        Announce(cluster, slow: "A");
        var events = await ClientOf(cluster, learns).WatchAsync().Take(2).ToListAsync().AsTask().Soon();
        Assert.Equal([new StoreEvent.Ready("t1"), new StoreEvent.Synced("t1")], events);
        Assert.Equal("t1", tokenAtB);
    }

    private static async Task ServedByAsync(HttpKeyValueClient client, KvNode node)
    {
        node.Requests.Clear();
        await Poll.UntilAsync("the node gets the reads", async () =>
        {
            await client.GetStringAsync("k");
            return Count(node, "/k") > 0;
        });
    }

    private static int Count(KvNode node, string path) =>
        node.Requests.Count(seen => seen.Target.StartsWith(path, StringComparison.Ordinal));

    private static HttpKeyValueClient ClientOf(KvCluster cluster, bool learns = true, string host = "127.0.0.1") =>
        cluster.Client(options =>
        {
            options.Nodes[0] = options.Nodes[0].Replace("127.0.0.1", host);
            options.LearnNodes = learns;
            options.Retry.Deadline = options.Retry.AttemptTimeout = TimeSpan.FromHours(1);
        });

    private static async Task<KvCluster> StartWithTwoHungNodesAsync()
    {
        var cluster = await StartAsync(5);
        cluster.A.Fault = cluster.B.Fault = Faults.Hang;
        return cluster;
    }

    private static async Task<KvCluster> StartAsync(int count)
    {
        var cluster = await KvCluster.StartAsync(count);
        foreach (var node in cluster.Nodes) node.ExemptsStatus = false;
        Announce(cluster, slow: null);
        return cluster;
    }

    /// <summary>Gives each node the status of a cluster without silos, which lists no owners.</summary>
    private static void Announce(KvCluster cluster, string? slow)
    {
        var rows = cluster.Nodes.Zip("ABCDE", (node, name) =>
            new NodeStatus($"{name}", "up", true, node.Address, 0, true, 0, 0, 0)
            {
                Slow = $"{name}" == slow ? "its disk reads slowly" : null,
            }).ToArray();
        foreach (var (node, row) in cluster.Nodes.Zip(rows))
            node.View.Status = new(row.Node, "none", true, null, "c1", 1, 0, rows);
    }
}
