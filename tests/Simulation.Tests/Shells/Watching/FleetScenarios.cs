using OrleansKv.Replication.Listing;
using OrleansKv.Replication.Watching;
using OrleansKv.Storage;
using static OrleansKv.Simulation.Shells.TransactionScript;

namespace OrleansKv.Simulation.Shells;

/// <summary>Many watchers at C, and the work that they cause (rules R153 to R156).</summary>
internal static class FleetScenarios
{
    private const int NoHeartbeat = 600_000;

    /// <summary>A calm cluster that erases a deletion after a second.</summary>
    public static readonly ShellPlan Erasing =
        HistoryScenarios.Calm with { Timing = HistoryScenarios.Calm.Timing with { Grace = 1000 } };

    public static readonly Dictionary<string, Action<TransactionScript>> All = new Action<TransactionScript>[]
    {
        AChangeWakesOnlyItsWatchers, ASleeperOutlivesTheErasingOfOtherKeys, ASleeperResyncsIfTheFeedMissedADeletion,
        WatchersThatResumeShareThePages, OtherWorkWaitsForOneBatchOfWatchers, ARenewalWakesNoWatcher,
        ANewWatcherGetsTheFirstRenewal, APutThatARenewalFollowsIsDelivered, AValueThatReturnsIsNoRenewal,
        APutWakesNoWatcherOfRemovals, AFullNodeServesACrowd, ListingsShareAReadThatBeginsAfterThem,
        AWatchWithoutValuesSkipsOnlyConsecutiveRenewals,
    }.ToDictionary(scenario => scenario.Method.Name);

    /// <returns>Null if the scenario ends as it must.</returns>
    public static string? CheckTheme(int seed, string name) => Play(Erasing with { Seed = seed }, All[name]);

    private static WatchQuery WithoutRenewals => new("") { SkipRenewals = true };

    private static WatchHub Hub(this TransactionScript s) => s.C.Host!.Watches;

    private static FleetWatcher Watch(this TransactionScript s, WatchQuery query) => s.Watch(1, _ => query)[0];

    private static List<FleetWatcher> Watch(this TransactionScript s, int count, Func<int, WatchQuery> query)
    {
        s.Pass(20);
        var watchers = Enumerable.Range(0, count)
            .Select(i => new FleetWatcher(s, query(i) with { Heartbeat = NoHeartbeat }).At(s.C)).ToList();
        s.Pass(50);
        return watchers;
    }

    /// <summary>Writes the value 1 to X ten times, each time with another expiry.</summary>
    private static void Renew(this TransactionScript s, int mostWakes)
    {
        var before = s.Hub().Wakes;
        for (var i = 0; i < 10; i++)
        {
            s.Put(s.X, 1, ttl: NoHeartbeat);
            s.Pass(300);
        }
        var wakes = s.Hub().Wakes - before;
        Expect(true, wakes <= mostWakes, $"{wakes} wakes are at most {mostWakes}");
    }

    private static void DeleteAndErase(this TransactionScript s, Key key)
    {
        s.Put(key, null);
        s.Until("the deletion is erased", () => s.C.Disk.Content.ErasedUpTo > 0);
    }

    private static void AChangeWakesOnlyItsWatchers(TransactionScript s)
    {
        s.Put(s.Y, 1);
        var idle = s.Watch(9999, i => new($"{s.X}/{i}"));
        Expect(1, s.Hub().PagesRead, "the pages read to open them");
        s.Renew(mostWakes: 0);
        var concerned = s.Watch(new(s.X.Text));
        s.Renew(mostWakes: 30);
        concerned.Sees("Ready 1 1 1 1 1 1 1 1 1 1");
        s.Clear();
        foreach (var watcher in idle) watcher.Sees("Ready Clear");
    }

    private static void ASleeperOutlivesTheErasingOfOtherKeys(TransactionScript s)
    {
        var watcher = s.Watch(new(s.X.Text));
        s.Put(s.Y, 1);
        s.DeleteAndErase(s.Y);
        s.Put(s.X, 2);
        watcher.Sees("Ready 2");
    }

    private static void ASleeperResyncsIfTheFeedMissedADeletion(TransactionScript s)
    {
        s.Put(s.X, 1);
        var watcher = s.Watch(new(s.X.Text));
        // These commits bypass the replica, so its feed is not woken: it is as late as after a long pause.
        var disk = s.C.Disk.Content;
        var row = disk.Read(s.X)!;
        disk.Commit(new() { Rows = { [s.Y] = row with { Entry = row.Entry! with { Value = null } } } });
        disk.Commit(new() { Rows = { [s.Y] = null } });
        s.Put(s.World.Keys[2], 2);
        watcher.Sees("Ready Resync 1 Synced");
    }

    private static void WatchersThatResumeShareThePages(TransactionScript s)
    {
        var early = TokenNow();
        s.Put(s.X, 1);
        for (var i = 0; i < 1100; i++) s.Put(s.Y, i);
        var late = TokenNow();
        s.Put(s.Y, 2);
        var before = s.Hub().PagesRead;
        s.Pass(31_000); // the pages that were read so far are released
        foreach (var watcher in s.Watch(475, _ => new("", late))) watcher.Sees("2");
        foreach (var watcher in s.Watch(475, _ => new("", early))) watcher.Sees("1 2");
        Expect(2, s.Hub().PagesRead - before, "the pages read");

        string? TokenNow()
        {
            var watcher = s.Watch(new(""));
            watcher.Leave();
            return watcher.Token;
        }
    }

    private static void ListingsShareAReadThatBeginsAfterThem(TransactionScript s)
    {
        var c = s.C.Host!.Services;
        var reads = 0;
        var pages = new SharedPages(c.Clock.Time, async (keys, values, bytes) =>
        {
            reads++;
            var page = await new QuorumScan(
                c.Replicas, c.Terms, c.Clock, c.QuorumPages).NextPresentAsync(keys, values, bytes);
            await c.Clock.PauseAsync(400, CancellationToken.None);
            return page;
        });
        var early = BeginListing();
        s.Pass(20);
        s.Put(s.X, 1);
        var later = Enumerable.Range(0, 100).Select(_ => BeginListing()).ToList();
        Expect(0, early()!.Keys.Length, "the keys before the put");
        foreach (var listing in later) Expect(1, listing()!.Keys.Length, "the keys after the put");
        Expect(2, reads, "the reads");

        Func<CandidatePage?> BeginListing() =>
            s.Begin(s.C, _ => pages.ReadAsync(new(KeySpan.All, false, false), values: 9, bytes: 1000));
    }

    /// <summary>The simulation orders the work of one instant at random, so this one has a queue of its own.</summary>
    private static void OtherWorkWaitsForOneBatchOfWatchers(TransactionScript s)
    {
        var pool = new QueuedWork();
        var turns = new WatcherTurns();
        var served = 0;
        pool.Run(() =>
        {
            for (var i = 0; i < 1000; i++) _ = WatchAsync();
            _ = turns.RunAsync(CancellationToken.None);
        });
        Expect(1000, served, "the watchers that had their turn");
        Expect(true, pool.Longest <= WatcherTurns.Batch + 1, $"a queue of {pool.Longest} is one batch");

        async Task WatchAsync()
        {
            await turns.NextAsync();
            served++;
        }
    }

    private static void ARenewalWakesNoWatcher(TransactionScript s)
    {
        s.Put(s.X, 1);
        var watchers = s.Watch(30, _ => WithoutRenewals with { Snapshot = true });
        s.Renew(mostWakes: 20); // those of the screening
        s.Put(s.X, 1, ttl: 100);
        foreach (var watcher in watchers) watcher.Sees("1 Synced Expire");
    }

    private static void ANewWatcherGetsTheFirstRenewal(TransactionScript s)
    {
        var old = s.Watch(WithoutRenewals);
        var gone = s.Watch(WithoutRenewals);
        s.Put(s.X, 1);
        gone.Sees("Ready 1");
        gone.Leave();
        var young = s.Watch(WithoutRenewals);
        s.Renew(mostWakes: 25);
        old.Sees("Ready 1");
        young.Sees("Ready 1");
    }

    private static void APutThatARenewalFollowsIsDelivered(TransactionScript s)
    {
        var watcher = s.Watch(WithoutRenewals);
        watcher.Slowness = 400;
        s.Put(s.X, 1);
        watcher.Sees("Ready 1");
        s.Put(s.X, 2);
        s.Put(s.X, 2, ttl: NoHeartbeat);
        watcher.Sees("Ready 1 2");
    }

    private static void AValueThatReturnsIsNoRenewal(TransactionScript s)
    {
        var watcher = s.Watch(WithoutRenewals);
        foreach (var value in (int?[])[1, 2, 1, null, 1])
        {
            s.Put(s.X, value);
            s.Pass(50);
        }
        s.Clear();
        s.Put(s.X, 1);
        watcher.Sees("Ready 1 2 1 Delete 1 Clear 1");
    }

    private static void AWatchWithoutValuesSkipsOnlyConsecutiveRenewals(TransactionScript s)
    {
        var watcher = s.Watch(WithoutRenewals with { SkipsWithoutValues = true });
        s.Put(s.X, 1);
        watcher.Sees("Ready 1");
        s.Pass(50);
        s.Renew(mostWakes: 25);
        watcher.Sees("Ready 1");
        // The watch is busy while the value is 2, which its client may read meanwhile.
        watcher.Slowness = 2000;
        s.Put(s.Y, 7);
        watcher.Sees("Ready 1 7");
        s.Put(s.X, 2);
        s.Put(s.X, 1);
        watcher.Sees("Ready 1 7 1");
    }

    private static void APutWakesNoWatcherOfRemovals(TransactionScript s)
    {
        var watchers = s.Watch(30, _ => new("") { IgnoresPuts = true });
        s.Renew(mostWakes: 22);
        s.Put(s.X, null);
        foreach (var watcher in watchers) watcher.Sees("Ready Delete");
    }

    private static void AFullNodeServesACrowd(TransactionScript s)
    {
        var watchers = s.Watch(1000, _ => WithoutRenewals);
        s.C.Disk.Content.Room = DiskRoom.Full;
        s.Renew(mostWakes: 55_000); // without their rests, they would poll 75,000 times
        s.Put(s.X, 2);
        foreach (var watcher in watchers) watcher.Sees("Ready 1 2");
    }

    /// <summary>A thread pool with one thread, which notes how long its queue becomes.</summary>
    private sealed class QueuedWork : SynchronizationContext
    {
        private readonly Queue<Action> _queue = new();

        public int Longest { get; private set; }

        public override void Post(SendOrPostCallback d, object? state)
        {
            _queue.Enqueue(() => d(state));
            Longest = Math.Max(Longest, _queue.Count);
        }

        public void Run(Action first)
        {
            var before = Current;
            SetSynchronizationContext(this);
            first();
            while (_queue.TryDequeue(out var next)) next();
            SetSynchronizationContext(before);
        }
    }
}
