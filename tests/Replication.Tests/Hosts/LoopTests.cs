using System.Collections.Concurrent;
using System.Diagnostics;
using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Consensus;
using OrleansKv.Engine;
using OrleansKv.Hosting;
using OrleansKv.Hosting.Backups;
using OrleansKv.Hosting.Options;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Listing;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Support;
using OrleansKv.Replication.Watching;
using OrleansKv.Storage;
using OrleansKv.TestKit.Stores;

namespace OrleansKv.Replication.Hosts;

/// <remarks>docs/internals/architecture.md, Loops.</remarks>
public sealed class LoopTests
{
    [Fact]
    public async Task Each_loop_runs_again_after_it_has_thrown()
    {
        using var folder = new TempFolder();
        var time = new FailingTime(
            "BackgroundWork.AwaitMajorityAsync", "BackgroundWork.CheckTimesAsync", "BackgroundWork.TickAsync",
            "CatchUpService.RunAsync", "ClockSaver.RunAsync", "ControlKeySettler.RunAsync", "Expirer.RunAsync",
            "FileWatch.RunAsync", "PeerConnection.RestAsync", "PeerLink.PingLoopAsync", "RunFinder.RunAsync",
            "RowUpkeep.RepeatAsync", "RowUpkeep.RepeatAsync", "RowUpkeep.RepeatAsync", "Scrubber.RunAsync",
            "SharePreparer.RunAsync", "SlotCleaner.RunAsync", "SlowNodeDetector.RunAsync", "Verifier.RunAsync",
            "VoterChangeDriver.RunAsync", "BackgroundWork.CheckWatchesAsync");
        var nodes = NodeSet.First(2).ToArray()
            .ToDictionary(node => node, _ => new NodeAddress(FreePorts.NextAddress(), FreePorts.NextAddress()));
        var options = new NodeOptions(Samples.A, folder.Path, nodes, HostCluster.Quick);
        var fatal = new ConcurrentQueue<Exception>();
        var store = RocksStore.Open(folder.Path, Samples.A, new() { CacheBytes = 0 });
        await using var host =
            NodeEnvironment.NewReplica(options, store, NullLoggerFactory.Instance, time, fatal.Enqueue);
        await host.StartAsync();

        await Poll.UntilAsync("all loops run again", () => time.Missing is "", state: () => time.Missing);
        Assert.Empty(fatal);
    }

    /// <summary>The disk has an older level, which cannot be raised while the other node is away.</summary>
    [Fact]
    public async Task The_loops_of_upgrades_and_backups_run_again_after_they_have_thrown()
    {
        using var folder = new TempFolder();
        var time = new FailingTime("LevelRaiser.RunAsync", "NodeBackups.RepeatAsync", "NodeBackups.RepeatAsync");
        var nodes = NodeSet.First(2).ToArray()
            .ToDictionary(node => node, _ => new NodeAddress(FreePorts.NextAddress(), FreePorts.NextAddress()));
        var options = new NodeOptions(Samples.A, folder["data"], nodes, HostCluster.Quick)
        {
            Backup = new() { Folder = folder["backups"] },
        };
        var fatal = new ConcurrentQueue<Exception>();
        var store = new MemoryStore(Samples.A, Guid.NewGuid()) { Level = FeatureLevel.Oldest - 1 };
        await using var host =
            NodeEnvironment.NewReplica(options, store, NullLoggerFactory.Instance, time, fatal.Enqueue);
        await host.StartAsync();
        using var engine = new StoreEngine(host.Store, host.Watches, host.Ids, new(), time);
        using var stop = new CancellationTokenSource();
        var backingUp = new NodeBackups(options, host, engine, NullLogger.Instance).RunAsync(stop.Token);

        await Poll.UntilAsync("all loops run again", () => time.Missing is "", state: () => time.Missing);
        await stop.CancelAsync();
        await backingUp.Soon();
        Assert.Empty(fatal);
    }

    [Fact]
    public async Task A_failing_loop_backs_off_is_logged_once_and_leaves_the_status_after_a_minute()
    {
        var time = new SkippedTime();
        var log = new NotedLog();
        var loops = new LoopRunner(Samples.A, time, log, e => Assert.Fail(e.Message));
        var starts = new List<DateTimeOffset>();
        await loops.RunAsync("testing", FailEightTimes, default).Soon();

        Assert.Equal(
            [100, 200, 400, 800, 1600, 3200, 5000, 5000],
            starts.Zip(starts.Skip(1), (earlier, later) => (later - earlier).TotalMilliseconds));
        Assert.Equal(["Error: A had an unexpected error while testing, and will retry"], log.Lines);
        Assert.NotNull(loops.Problem);
        time.Advance(TimeSpan.FromMinutes(1));
        Assert.Null(loops.Problem);

        Task FailEightTimes(CancellationToken stop)
        {
            starts.Add(time.GetUtcNow());
            return starts.Count > 8 ? Task.CompletedTask : throw new OperationCanceledException();
        }
    }

    [Fact]
    public async Task A_loop_whose_store_fails_stops_the_node()
    {
        var fatal = new List<Exception>();
        var loops = new LoopRunner(Samples.A, TimeProvider.System, NullLogger.Instance, fatal.Add);
        await loops.RunAsync("testing", _ => throw new StoreException("read failed"), default).Soon();
        Assert.Single(fatal);
    }

    [Fact]
    public async Task A_feed_that_throws_ends_its_watches_and_they_resume_without_a_gap()
    {
        await using var cluster = new HostCluster("A");
        var disk = cluster.Gates["A"] = new(cluster.Disks["A"]);
        await cluster.FormAsync();
        await using var watch = await Follower.StartAsync(cluster["A"]);
        disk.ReadingChanges = () =>
        {
            if (CallingLoop() != "ChangeFeed.RunAsync") return;
            disk.ReadingChanges = null;
            throw new InsufficientMemoryException();
        };
        await cluster.SetAsync("A", "missed", "1");
        await Poll.UntilAsync("the watch ends", () => watch.HasEnded);
        Assert.Equal("loop-failed", cluster["A"].Status.ProblemCode);

        await using var resumed = await Follower.StartAsync(cluster["A"], token: watch.Token);
        await resumed.SeesAsync("missed=1");
        await cluster.SetAsync("A", "later", "2");
        await resumed.SeesAsync("later=2");
        Assert.Empty(cluster.Fatal);
    }

    /// <remarks>Rule R143.</remarks>
    [Fact, Tier(2)]
    public async Task A_feed_whose_read_hangs_ends_its_watches()
    {
        using var repaired = new ManualResetEventSlim();
        await using var cluster = new HostCluster("A") { Timing = HostCluster.Quick with { Suspicion = 1000 } };
        var disk = cluster.Gates["A"] = new(cluster.Disks["A"]);
        await cluster.FormAsync();
        await using var watch = await Follower.StartAsync(cluster["A"]);
        disk.ReadingChanges = repaired.Wait;
        try
        {
            await cluster.SetAsync("A", "k", "1");
            await Poll.UntilAsync("the watch ends", () => watch.HasEnded);
        }
        finally
        {
            repaired.Set();
        }
    }

    [Fact]
    public async Task A_key_is_served_after_its_proposer_has_failed_to_send()
    {
        var bench = new Bench();
        var failures = new List<Exception>();
        bench.Report = failures.Add;
        using var proposer = bench.NewProposer(Key.From("k"));
        bench.Links[0].Instead = _ => failures.Count == 0 ? throw new InsufficientMemoryException() : null;

        var proposed = await bench.PassUntilAsync(proposer.ProposeAsync(bench.Set("a"), bench.Clock.Deadline), 100);
        Assert.IsType<Outcome.Committed>(proposed.Result);
        Assert.Single(failures);
    }

    [Fact]
    public async Task A_queue_is_served_after_a_scan_has_thrown()
    {
        var bench = new Bench();
        var failures = new List<Exception>();
        bench.Report = failures.Add;
        var key = Key.From("q/1");
        using (var proposer = bench.NewProposer(key))
            await proposer.ProposeAsync(bench.Set("a"), bench.Clock.Deadline).Soon();
        using var replica = new Replica(bench.Links[0].Store, failures.Add);
        var next = new NextKeys(
            bench.Replicas, bench.Clock, bench.Services.QuorumPages, bench.Services.Report, replica,
            bench.NewLister(NeverRead), NeverRead);
        bench.Links[0].Instead = _ => failures.Count == 0 ? throw new InsufficientMemoryException() : null;

        var queue = KeySelection.Of(new ListQuery("q/", null, 1));
        Assert.Null(await next.OfferAsync(queue).Soon());
        Assert.Equal(key, await next.OfferAsync(queue).Soon());

        static Task<ReadResult> NeverRead(Key key) => throw new NotSupportedException();
    }

    /// <summary>The innermost asynchronous method on the stack, other than a pause: "Expirer.RunAsync".</summary>
    private static string? CallingLoop() => (
        from frame in new StackTrace().GetFrames()
        let method = frame.GetMethod()
        where method is { Name: "MoveNext", DeclaringType.Name: ['<', ..] }
        let name = method.DeclaringType!.Name.Split('<', '>')[1]
        where name != "PauseAsync"
        select $"{method.DeclaringType!.DeclaringType!.Name}.{name}").FirstOrDefault();

    /// <summary>A real clock that runs out of memory at the first pause of each named loop.</summary>
    private sealed class FailingTime(params string[] loops) : TimeProvider
    {
        private readonly Lock _gate = new();
        private readonly List<string> _toFail = [.. loops];
        private readonly HashSet<string> _missing = [.. loops];

        /// <summary>The loops that have yet to fail and then pause again.</summary>
        public string Missing
        {
            get
            {
                lock (_gate) return string.Join(", ", _missing);
            }
        }

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var loop = CallingLoop() ?? "";
            lock (_gate)
            {
                if (_toFail.Remove(loop)) throw new InsufficientMemoryException();
                _missing.Remove(loop);
            }
            return base.CreateTimer(callback, state, dueTime, period);
        }
    }
}
