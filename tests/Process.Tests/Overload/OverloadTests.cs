using System.Diagnostics;
using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>
/// Clients that hold resources and never finish: a node keeps little for them, disconnects them, and answers all
/// others.
/// </summary>
[Tier(2)]
public sealed class OverloadTests(OverloadTests.SmallCluster shared, ITestOutputHelper output)
    : ClusterTest(output), IClassFixture<OverloadTests.SmallCluster>
{
    private const long MiB = 1024 * 1024;
    private const int Connections = 100;
    private const int Watchers = 40;

    /// <summary>For values on their way to watchers. As many again may wait, and others are being read.</summary>
    private const long WatchBytes = 4 * MiB;

    /// <summary>How often the memory is measured while the clients hold what they hold.</summary>
    private const int Measurements = 5;

    /// <summary>What the runtime needs more under load, however little is held.</summary>
    private const long Runtime = 160 * MiB;

    [Fact]
    public async Task Idle_connections_shut_out_nobody()
    {
        var node = (await WholeAsync(shared)).A;
        await using var busy = new Watch([node], 0);
        await Poll.UntilAsync("a watch is open", () => busy.Connections == 1);
        foreach (var address in (string[])[node.Http, node.Peer])
        {
            var idle = await Attack.ManyAsync(4 * Connections, () => RudeClient.StartAsync(address, ""));
            using var client = node.NewClient();
            foreach (var path in (string[])["/_/health/live", "/_/health/ready", "/_/cluster"])
                (await client.GetAsync(path)).MustBe(200);
            (await client.PutAsync("k", "1")).MustSucceed();
            foreach (var connection in idle) connection.Dispose();
        }
        Assert.Equal(1, busy.Connections);
    }

    [LongFact]
    public async Task Watchers_that_never_read_hold_little_memory_and_are_cut_off()
    {
        var node = (await WholeAsync(shared)).A;
        await Attack.StoreLargeValuesAsync(node, count: 24);
        await using var memory = await MemoryWatch.StartAsync(node);
        var stalled = await Attack.ManyAsync(Watchers, async () =>
        {
            var client = await RudeClient.WatchAsync(node.Http);
            Assert.StartsWith("HTTP/1.1 200", await client.BeginToReadAsync());
            return client;
        });
        await memory.MeasureAsync(Measurements);
        var gone = await Attack.UntilRoomAsync(node, Watchers);
        foreach (var client in stalled) client.Dispose();
        Print($"{memory}; all of them were gone after {gone.TotalSeconds:0} s");
        Assert.Empty(memory.Failures);
        Assert.InRange(memory.Added, 0, Runtime + (10 * WatchBytes));
    }

    [Fact]
    public async Task Streams_with_half_a_frame_hold_little_memory()
    {
        var cluster = await WholeAsync(shared);
        await using var memory = await MemoryWatch.StartAsync(cluster.A);
        var streams = await Attack.ManyAsync(120, () => RudeClient.BeginFrameAsync(cluster.A.Peer));
        foreach (var node in cluster.Nodes) (await node.Client.PutAsync("k", "1")).MustSucceed();
        await memory.MeasureAsync(Measurements);
        foreach (var stream in streams) stream.Dispose();
        Print($"{memory}");
        Assert.Empty(memory.Failures);
        Assert.InRange(memory.Added, 0, 400 * MiB); // whole frames would be 480 MiB
    }

    /// <summary>
    /// Connections that do nothing, to each of its ports. Without a bound, a node ends when it cannot open a file.
    /// </summary>
    [Theory]
    [InlineData(512)]
    [LongData(1024)]
    public async Task A_node_that_may_open_few_files_serves_on_however_many_connect(int files)
    {
        await using var cluster = new LocalCluster(new FewFiles(files));
        await cluster.StartAsync();
        var node = cluster.A;
        Assert.Single(
            node.Process.Output, line => line.Contains($"may open only {files} files", StringComparison.Ordinal));
        var idle = new List<RudeClient>();
        foreach (var address in (string[])[node.Http, node.Peer, node.Silo, node.Gateway])
        {
            idle.AddRange(await Attack.ManyAsync(files, () => RudeClient.StartAsync(address, "")));
            using var client = node.NewClient();
            (await client.GetAsync("/_/health/live")).MustBe(200);
            for (var i = 0; i < 20; i++)
                (await client.PutAsync($"k{i}", $"\"{new string('x', 5000)}\"")).MustSucceed();
        }
        foreach (var connection in idle) connection.Dispose();
        await node.JoinedAsync();
        Assert.Empty(node.Process.Errors);
    }

    /// <summary>
    /// The connections wait while the node is paused, and then arrive together. They never begin with TLS.
    /// </summary>
    [Fact]
    public async Task A_burst_of_connections_does_not_use_up_the_files_even_for_a_moment()
    {
        await using var cluster = new LocalCluster(
            new FewFiles(640), limits: new { maxConnections = 20 }, tls: new { cluster = SecuredCluster.Name });
        await new SecuredCluster { Nodes = cluster }.InitializeAsync();
        var node = cluster.A;
        foreach (var address in (string[])[node.Http, node.Peer, node.Silo, node.Gateway])
        {
            node.Pause();
            var burst = await Attack.ManyAsync(400, () => RudeClient.StartAsync(address, ""));
            node.Resume();
            var (most, since) = (0, Stopwatch.GetTimestamp());
            do // without a pause: the peak lasts for milliseconds
            {
                most = Math.Max(most, Directory.GetFileSystemEntries($"/proc/{node.Process.Id}/fd").Length);
                Assert.InRange(Stopwatch.GetElapsedTime(since), TimeSpan.Zero, Poll.Patience);
            }
            while (burst.Count(client => client.IsClosed) < 350);
            foreach (var client in burst) client.Dispose();
            Assert.InRange(most, 0, 480);
        }
    }

    /// <summary>'ulimit -n'.</summary>
    private sealed class FewFiles(int files) : Surroundings
    {
        public override Process Start(string node, ProcessStartInfo program)
        {
            program.ArgumentList.Insert(0, program.FileName);
            program.ArgumentList.Insert(0, $"--nofile={files}:{files}");
            program.FileName = "prlimit";
            return base.Start(node, program);
        }
    }

    /// <summary>Nodes with low limits.</summary>
    public sealed class SmallCluster : SharedCluster
    {
        protected override LocalCluster New() => new(limits: new
        {
            maxConnections = Connections,
            maxWatchers = Watchers,
            maxWatchBytes = WatchBytes,
            minBytesPerSecond = MiB,
        });
    }
}
