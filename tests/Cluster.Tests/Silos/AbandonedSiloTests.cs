using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Runtime;
using Orleans.Runtime.Diagnostics;
using OrleansKv.Cluster.Tests.Support;
using OrleansKv.Hosting;
using OrleansKv.Hosting.Options;
using OrleansKv.Silo;
using OrleansKv.Silo.Membership;
using OrleansKv.Storage;

namespace OrleansKv.Cluster.Tests.Silos;

[Tier(2)]
public sealed class AbandonedSiloTests : IDisposable
{
    /// <summary>Far more than an idle node's timers need, far less than one loop that never waits.</summary>
    private const long MostWorkItems = 2_000;

    private static readonly NodeId A = NodeId.Parse("A");

    private readonly TempFolder _folder = new();
    private readonly IReadOnlyDictionary<NodeId, NodeAddress> _nodes =
        SiloNode.NewAddresses().Where(node => node.Key == A).ToDictionary();

    /// <summary>The silo port of the node B; only the silo of A knows of that node.</summary>
    private int _portOfB = 1;

    public void Dispose() => _folder.Dispose();

    /// <summary>The membership table names a silo that seems alive and never answers: no other can join.</summary>
    [Fact]
    public async Task A_silo_that_could_not_start_leaves_no_loop_behind()
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        var membership = await MembershipWithSiloAsync(((IPEndPoint)silent.LocalEndpoint).Port);
        await RunSiloAsync(membership, SiloState.Down);
        await NoLoopRunsAsync();
    }

    /// <summary>Orleans tries for more than a minute to write to the table that the silo stops.</summary>
    [Fact]
    public async Task A_silo_that_cannot_leave_its_table_leaves_no_loop_behind()
    {
        var membership = await MembershipWithSiloAsync(IPEndPoint.Parse(_nodes[A].Silo!).Port, "A");
        await RunSiloAsync(membership, SiloState.Up, then: _ =>
            MembershipRows.RunAsync(membership, "ALTER TABLE OrleansMembershipTable RENAME TO Away"));
        await NoLoopRunsAsync();
        await MembershipRows.RunAsync(membership, "ALTER TABLE Away RENAME TO OrleansMembershipTable");
        await Poll.UntilAsync("the silo has left", async () =>
            (await MembershipRows.LatestAsync(membership, "A"))!.Status == MembershipRow.Dead);
    }

    /// <summary>As when the node B has restarted with another table.</summary>
    [Fact]
    public async Task A_silo_without_heartbeats_keeps_another_from_joining_only_once_whoever_answers_at_its_address()
    {
        using var other = new TcpListener(IPAddress.Loopback, 0);
        other.Start();
        var membership = await MembershipWithSiloAsync(((IPEndPoint)other.LocalEndpoint).Port);
        await RunSiloAsync(membership, SiloState.Down, then: runner =>
            Poll.UntilAsync("the silo is up", () => runner.State == SiloState.Up));
        Assert.Equal(MembershipRow.Dead, (await MembershipRows.LatestAsync(membership, "B"))!.Status);
    }

    /// <summary>While a firewall keeps silos apart, a node tries to start one every half minute.</summary>
    [Fact]
    public async Task A_silo_that_could_not_start_does_not_remain_in_memory()
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        var membership = await MembershipWithSiloAsync(((IPEndPoint)silent.LocalEndpoint).Port);
        var silos = new StartedSilos();

        // On a slow machine, the first attempt may time out before its silo has begun to start.
        using (SiloLifecycleEvents.AllEvents.Subscribe(silos))
            await RunSiloAsync(membership, SiloState.Down, then: runner => Poll.UntilAsync(
                "a silo has begun to start", () => !silos.Lifecycles.IsEmpty && runner.State == SiloState.Down));
        await Poll.UntilAsync("the silo is collected", () =>
        {
            GC.Collect();
            return silos.Lifecycles.All(lifecycle => !lifecycle.IsAlive);
        });
    }

    /// <summary>All nodes were killed at the same time: no silo was left to mark the others dead.</summary>
    [Fact]
    public async Task A_silo_does_not_wait_for_one_whose_process_has_ended()
    {
        var membership = await MembershipWithSiloAsync(FreePorts.Next());
        await RunSiloAsync(membership, SiloState.Up);
        Assert.Equal(MembershipRow.Dead, (await MembershipRows.LatestAsync(membership, "B"))!.Status);
    }

    /// <summary>
    /// The generation of a silo is the time of day at which it started. Orleans takes a silo for dead if its address
    /// had a higher one.
    /// </summary>
    [Fact]
    public async Task A_silo_starts_although_the_clock_was_ahead_when_the_one_before_it_started()
    {
        var port = IPEndPoint.Parse(_nodes[A].Silo!).Port;
        var ahead = SiloAddress.AllocateNewGeneration() + (int)TimeSpan.FromDays(1).TotalSeconds;
        var membership = await MembershipWithSiloAsync(port, "A", ahead);
        await RunSiloAsync(membership, SiloState.Up);
        Assert.InRange((await MembershipRows.LatestAsync(membership, "A"))!.Generation, ahead + 1, int.MaxValue);
    }

    /// <remarks>docs/internals/architecture.md, Loops.</remarks>
    [Fact]
    public async Task A_silo_starts_after_its_runner_has_thrown()
    {
        var time = new FailingTime();
        await RunSiloAsync(MembershipOptions.Quorum, SiloState.Up, time: time);
        Assert.True(time.HasFailed);
    }

    private static async Task NoLoopRunsAsync()
    {
        var before = ThreadPool.CompletedWorkItemCount;
        using var second = new PeriodicTimer(TimeSpan.FromSeconds(1));
        await second.WaitForNextTickAsync();
        Assert.InRange(ThreadPool.CompletedWorkItemCount - before, 0, MostWorkItems);
    }

    /// <summary>Runs the silo of A until it is in this state, and stops it.</summary>
    /// <param name="then">What happens before it is stopped.</param>
    private async Task RunSiloAsync(
        MembershipOptions membership, SiloState state, Func<SiloRunner, Task>? then = null, TimeProvider? time = null)
    {
        var node = new NodeOptions(A, _folder.Path, _nodes, new());
        await using var host = NodeEnvironment.NewReplica(
            node, RocksStore.Open(_folder["A"], A), NullLoggerFactory.Instance, TimeProvider.System, Fail);
        await host.StartAsync();
        var nodes = new Dictionary<NodeId, NodeAddress>(_nodes)
        {
            [NodeId.Parse("B")] = new("localhost:1", "localhost:1", $"localhost:{_portOfB}"),
        };
        await using (var runner = new SiloRunner(
            host, node with { Nodes = nodes }, SiloSettings.Of(node, membership), NullLoggerFactory.Instance,
            time ?? TimeProvider.System, Fail,
            state == SiloState.Down ? TimeSpan.FromSeconds(3) : Poll.Patience))
        {
            var engine = NodeEnvironment.NewEngine(host, new());
            runner.Start(engine, new NodeView(host, runner, engine, new(node, host, engine, NullLogger.Instance)));
            await Poll.UntilAsync($"the silo is {state}", () => runner.State == state);
            if (then is not null) await then(runner);
        }
    }

    /// <returns>A table with an active silo at this port, whose last heartbeat is never too old.</returns>
    private async Task<MembershipOptions> MembershipWithSiloAsync(int port, string name = "B", int generation = 7)
    {
        if (name == "B") _portOfB = port;
        var membership = new MembershipOptions(MembershipSchema.Sqlite, $"Data Source={_folder["membership.db"]}");
        await MembershipSchema.EnsureAsync(membership);
        await using var connection = new SqliteConnection(membership.ConnectionString);
        await connection.OpenAsync();
        await using var command = connection.CreateCommand();
        command.CommandText = """
            INSERT INTO OrleansMembershipVersionTable (DeploymentId, Version) VALUES (@Cluster, 1);
            INSERT INTO OrleansMembershipTable (DeploymentId, Address, Port, Generation, SiloName, HostName, Status,
                ProxyPort, StartTime, IAmAliveTime)
            VALUES (@Cluster, '127.0.0.1', @Port, @Generation, @Name, 'host', @Active, 0, '2025-01-02 03:04:05',
                '9999-01-01 00:00:00')
            """;
        command.Parameters.AddWithValue("@Cluster", Grains.ClusterName.Default);
        command.Parameters.AddWithValue("@Active", MembershipRow.Active);
        command.Parameters.AddWithValue("@Port", port);
        command.Parameters.AddWithValue("@Name", name);
        command.Parameters.AddWithValue("@Generation", generation);
        await command.ExecuteNonQueryAsync();
        return membership;
    }

    private static void Fail(Exception e) => Environment.FailFast("A replica failed.", e);

    /// <summary>A real clock that runs out of memory when it is first read, before any silo is built.</summary>
    private sealed class FailingTime : TimeProvider
    {
        public bool HasFailed { get; private set; }

        public override long GetTimestamp()
        {
            if (HasFailed) return base.GetTimestamp();
            HasFailed = true;
            throw new InsufficientMemoryException();
        }
    }

    /// <summary>Notes an object of each silo that lives as long as its host.</summary>
    private sealed class StartedSilos : IObserver<SiloLifecycleEvents.LifecycleEvent>
    {
        public ConcurrentBag<WeakReference> Lifecycles { get; } = [];

        public void OnNext(SiloLifecycleEvents.LifecycleEvent value)
        {
            if (value is SiloLifecycleEvents.StageCompleted stage) Lifecycles.Add(new(stage.Lifecycle));
        }

        public void OnCompleted()
        {
        }

        public void OnError(Exception error)
        {
        }
    }
}
