using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>
/// Nodes are killed or frozen while clients write: no acknowledged write is lost, no stale value is shown.
/// </summary>
[Collection(SharedCollection.Name)]
[Tier(2)]
public sealed class KillTests(SharedCluster shared, ITestOutputHelper output) : ClusterTest(output)
{
    [Fact]
    public async Task After_a_kill_every_key_is_written_and_read_through_the_others()
    {
        var cluster = await WholeAsync(shared);
        var others = cluster.AllBut(cluster.A);
        foreach (var i in Enumerable.Range(0, 40))
            (await cluster.A.Client.PutAsync($"probe{i}", "0")).MustBe(201);
        var load = new Load(others);
        await load.GoOnAsync(writes: 100);

        var killed = Stopwatch.GetTimestamp();
        cluster.A.Process.Signal(Signals.Kill);
        var writes = Enumerable.Range(0, 20).Select(i =>
            UntilSuccessAsync(killed, () => others[i % 2].Client.PutAsync($"probe{i}", "1")));
        var reads = Enumerable.Range(20, 20).Select(i =>
            UntilSuccessAsync(killed, () => others[i % 2].Client.GetAsync($"probe{i}")));
        var (writing, reading) = (Task.WhenAll(writes), Task.WhenAll(reads));
        var (write, read) = ((await writing).Max(), (await reading).Max());

        await load.GoOnAsync(writes: 100);
        await load.StopAsync();
        Print($"after the kill every key was written within {write}, read within {read}");
        await load.VerifyAsync(others);
        await cluster.A.StartAndServeAsync();
        await load.VerifyAsync(cluster.Nodes);
    }

    [Fact]
    public async Task Without_a_majority_everything_is_refused_and_nothing_is_acknowledged()
    {
        var cluster = await WholeAsync(shared);
        var load = new Load(cluster.Nodes);
        await load.GoOnAsync(writes: 50);
        await load.StopAsync();

        await Task.WhenAll(cluster.A.KillAsync(), cluster.B.KillAsync());
        var last = cluster.C.Client;
        var first = await Task.WhenAll(Enumerable.Range(0, 10).Select(i => last.PutAsync($"lone{i}", "1")));
        Assert.All(first, answer => Assert.True(answer.Status is 503 or 504, $"{answer}"));
        await Poll.UntilAsync("C says that it is not ready", async () => !await last.IsReadyAsync());
        var refused = await Task.WhenAll(
            last.PutAsync("lone", "1"), last.DeleteAsync(load.All[0].Name),
            last.GetAsync(load.All[0].Name), last.ClearAsync(),
            last.GetAsync("/_/watch"), last.GetAsync("/_/keys"));
        Assert.All(refused, answer => Assert.True(answer.MustBe(503).TellsWhenToRetry, $"{answer}"));

        await Task.WhenAll(cluster.A.StartAndServeAsync(), cluster.B.StartAndServeAsync());
        await cluster.C.ReadyAsync();
        await load.VerifyAsync(cluster.Nodes);
        (await last.GetAsync("lone")).MustBe(404);
        (await last.PutAsync("lone", "2")).MustBe(201);
    }

    [Fact]
    public async Task A_cluster_killed_whole_serves_again_and_has_every_acknowledged_write()
    {
        var cluster = await WholeAsync(shared);
        var load = new Load(cluster.Nodes);
        await load.GoOnAsync(writes: 200);
        await cluster.KillAsync();

        var since = Stopwatch.GetTimestamp();
        foreach (var node in cluster.Nodes) node.Start();
        foreach (var node in cluster.Nodes)
            await UntilSuccessAsync(since, () => node.Client.PutAsync("again", "1"));
        var serving = Stopwatch.GetElapsedTime(since);
        Print($"all three served again after {serving}");

        await load.GoOnAsync(writes: 100);
        await load.StopAsync();
        await cluster.ReadyAsync();
        await load.VerifyAsync(cluster.Nodes);
    }

    [Fact]
    public async Task Two_nodes_of_a_cluster_killed_whole_are_ready_exactly_when_they_serve()
    {
        var cluster = await WholeAsync(shared);
        (await cluster.A.Client.PutAsync("k", "0")).MustBe(201);
        await cluster.KillAsync();
        var pair = new[] { cluster.A, cluster.B };
        foreach (var node in pair) node.Start();
        foreach (var node in pair)
        {
            await node.ReadyAsync();
            (await node.Client.PutAsync("k", $"\"{node.Name}\"")).MustBe(200);
            (await node.Client.GetAsync("k")).MustBe(200);
        }
        // The silos do not wait for the one of C, which ended without leaving the membership.
        var joined = await Task.WhenAll(pair.Select(node => node.JoinedAsync()));
        Print($"the silos were up {joined.Max()} after the nodes");
        await cluster.A.KillAsync();
        await Poll.UntilAsync("B alone is not ready", async () => !await cluster.B.Client.IsReadyAsync());
        Assert.Equal(503, (await cluster.B.Client.PutAsync("k", "1")).Status);
        (await cluster.B.Client.GetAsync("/_/health/live")).MustBe(200);
    }

    [Fact]
    public async Task A_node_that_was_frozen_for_6_s_serves_nothing_stale_when_it_resumes()
    {
        var cluster = await WholeAsync(shared);
        var load = new Load(cluster.Nodes);
        await load.GoOnAsync(writes: 100);
        cluster.B.Pause();
        await load.GoOnAsync(writes: 20); // by then all of its threads have stopped
        await SendAndLeaveAsync(cluster.B, "PUT /late?raw HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\nx");
        await load.GoOnAsync(writes: 100, TimeSpan.FromSeconds(6));
        cluster.B.Resume();
        await load.GoOnAsync(writes: 100);
        await cluster.B.ReadyAsync();
        (await cluster.A.Client.GetAsync("/late")).MustBe(404); // its client has given up long ago
        await load.StopAsync();
        await load.VerifyAsync(cluster.Nodes);
        await cluster.CaughtUpAsync(cluster.B);
    }

    /// <summary>The system accepts the connection, and keeps the request until the node reads it.</summary>
    private static async Task SendAndLeaveAsync(Node node, string request)
    {
        using var socket = new TcpClient();
        await socket.ConnectAsync(IPEndPoint.Parse(node.Http));
        await socket.Client.SendAsync(Encoding.ASCII.GetBytes(request));
    }

    private static async Task<TimeSpan> UntilSuccessAsync(long since, Func<Task<Answer>> request)
    {
        await Poll.UntilAsync("a request succeeds", async () => (await request()).IsSuccess);
        return Stopwatch.GetElapsedTime(since);
    }
}
