using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Watching;
using static OrleansKv.Simulation.Shells.TransactionScript;

namespace OrleansKv.Simulation.Shells;

/// <summary>Orders of events that only one seed in hundreds meets.</summary>
internal static class RareScenarios
{
    private static readonly Dictionary<string, Action<TransactionScript>> All = new Action<TransactionScript>[]
    {
        ABlankErasesADeletion, ARetryIsSlow, CatchUpIsInterrupted, AFetchIsInterrupted, ARepairIsInterrupted,
        AClearIsMissed, AClearIsRepeated, ANewDiskIsSlowToReport, TheComparingNodeIsDamaged,
        ACreateMeetsAnOverdueValue, AReadMeetsAnOverdueValue, AnOldAcceptIsChosenAfterAWatchBegins,
    }.ToDictionary(scenario => scenario.Method.Name);

    /// <returns>Null if the scenario ends as it must.</returns>
    public static string? CheckTheme(int seed, string name) =>
        Play(TransactionScript.Plan with { Seed = seed }, All[name]);

    /// <summary>The others have erased it, and a proposer that found nothing writes a blank (rule R119).</summary>
    private static void ABlankErasesADeletion(TransactionScript s)
    {
        s.World.HidesChanges = true;
        s.Put(s.X, 1);
        var next = s.Put(s.X, null) + 1;
        s.Pass(20);
        var deletion = s.B.Disk.Content.LastChange;
        s.Deliver(new Request.Accept(s.X, 1, new(999, s.C.Id, 1, 1), new(1, next, null, 0, next, [])), s.B);
        Expect(deletion, s.B.Disk.Content.ErasedUpTo, "the change up to which deletions are erased");
    }

    /// <summary>
    /// Only A has an accept, far behind its newest changes. A paused process then delivers it to B, which gives A no
    /// change to report (rule R184).
    /// </summary>
    private static void AnOldAcceptIsChosenAfterAWatchBegins(TransactionScript s)
    {
        s.World.Loses = request => request is PeerRequest.Changes; // no catch-up
        s.Put(s.X, 1);
        s.Pass(20);
        var row = s.A.Disk.Content.Read(s.X)!;
        var put = Batch.Apply(row.Entry!, [new(Change.Set(s.World.NewId(), Attempt.ValueOf(2)), 0)]).Entry;
        var accept = new Request.Accept(s.X, 1, row.Accepted.Next(), put);
        s.Deliver(accept, s.A);
        var later = s.A.Disk.Content.LastChange + FeedFollower.Newest;
        while (s.A.Disk.Content.LastChange <= later) s.Put(s.Y, 0);
        s.Do(s.A, async host =>
        {
            var watch = (WatchOpening.Opened)await host.Watches.WatchAsync(new(s.X.Text), default);
            return await watch.Events.FirstAsync();
        });
        s.Pass(20);
        var whenReady = s.Do(s.B, host => host.Store.GetAsync(s.X, Consistency.Local, default).AsTask());
        s.Deliver(accept, s.B, s.C);
        Expect(TransactionHistory.TextOf((whenReady as ReadResult.Found)?.Value), s.Get(s.X), "the value");
    }

    /// <summary>Its age is three seconds too low, and no replica has its id any more (rule R60).</summary>
    private static void ARetryIsSlow(TransactionScript s)
    {
        var first = Change.Increment(s.World.NewId(), 1);
        Send(first);
        for (var i = 0; i < 20; i++) Send(Change.Increment(s.World.NewId(), 1));
        foreach (var node in s.World.Nodes) node.Crash();
        s.Start([.. s.World.Nodes]);
        s.Pass(3000);
        Send(first.RetriedAfter(100));
        Expect("21", s.Get(s.X), "the sum");

        void Send(Change change) => s.Do(s.A, host => host.Store.ChangeAsync(s.X, change, default).AsTask());
    }

    /// <summary>An expiry shares the batch of the create, so that batch ends without the value (rule R25).</summary>
    private static void ACreateMeetsAnOverdueValue(TransactionScript s)
    {
        // Like an expiry, bulk changes bypass the key's grain, so the three operations keep their order.
        var put = s.World.NewPut() with { Expiry = new(1), Options = ChangeOptions.Bulk };
        var create = s.World.NewPut() with { Condition = Condition.Absent, Options = ChangeOptions.Bulk };
        var result = s.Do(s.A, async host =>
        {
            var (keys, deadline) = (host.Operations.Keys, host.Clock.Deadline);
            // This fills the node's caches, so that no change waits for the retry log.
            await keys.ChangeAsync(s.Y, s.World.NewPut(), deadline);
            _ = keys.ChangeAsync(s.X, put, deadline);
            var created = keys.ChangeAsync(s.X, create, deadline);
            _ = keys.StepAsync(s.X, new ValueExpiry(s.World.NewId(), new(1)), deadline);
            return await created;
        });
        Expect(true, result is Outcome.Committed, $"the create ends as {result}");
    }

    /// <summary>A slower clock could show the value again, unless its tombstone is chosen first (rule R25).</summary>
    private static void AReadMeetsAnOverdueValue(TransactionScript s)
    {
        var put = s.World.NewPut() with { Expiry = new(1) };
        s.Do(s.A, host => host.Store.ChangeAsync(s.X, put, default).AsTask());
        Expect(true, s.Read(s.X) is ReadResult.Absent, "the key is absent");
        Expect(true, s.Chosen(s.X).IsExpiry, "its expiry is chosen");
    }

    /// <summary>Its own copy is the first that it compares, and no other node compares after it (rule R54).</summary>
    private static void TheComparingNodeIsDamaged(TransactionScript s)
    {
        s.Put(s.X, 1);
        s.Pass(2000);
        var row = s.A.Disk.Content.Read(s.X)!;
        s.A.Disk.Content.Damage(s.X, row with { Entry = row.Entry! with { Value = Attempt.ValueOf(666) } });
        s.A.Process!.Run(() => s.A.Host!.Verify(1L << 30));
        s.Pass(5000);
        foreach (var node in s.World.Nodes)
            Expect(row.Entry.Value, node.Disk.Content.Read(s.X)?.Entry?.Value, $"the value at {node.Id}");
    }

    private static void CatchUpIsInterrupted(TransactionScript s) => MissWhileLost<PeerRequest.Changes>(s, s.X);

    private static void AFetchIsInterrupted(TransactionScript s) => MissWhileLost<PeerRequest.Entries>(s, s.X);

    /// <summary>C has promised more, so it must repair the key (rule R32), whose epoch no clear raises (R50).</summary>
    private static void ARepairIsInterrupted(TransactionScript s)
    {
        var key = SimulatedWorld.KeysOf(0, withSystemKey: true)[0];
        s.Clear();
        s.Pass(500);
        s.Deliver(new Request.Prepare(key, ClearEpochs.OfSystemKeys, new(1000, s.B.Id, 1, 0)), s.C);
        MissWhileLost<PeerRequest.Protocol>(s, key);
    }

    /// <summary>C misses an accept, and for a while all requests of this type fail.</summary>
    private static void MissWhileLost<TRequest>(TransactionScript s, Key key)
    {
        s.Put(s.Y, 1);
        s.Pass(500);
        s.World.Loses = request => request is TRequest;
        var entry = new Entry(ClearEpochs.Of(key, s.A.Disk.Content.State.Epoch), 9, Attempt.ValueOf(2), 0, 9, []);
        s.Deliver(new Request.Accept(key, entry.Epoch, new(999, s.A.Id, 1, 1), entry), s.A, s.B);
        s.Pass(500);
        s.World.Loses = null;
        s.Pass(2000);
        Expect(entry.Revision, s.C.Disk.Content.Read(key)?.Entry?.Revision, "the revision at the node that missed it");
    }

    /// <summary>No later request brings the new epoch to C (rule R33).</summary>
    private static void AClearIsMissed(TransactionScript s)
    {
        s.World.Loses = request => request is PeerRequest.Protocol;
        s.Deliver(new Request.InstallEpoch(2), s.A, s.B);
        s.Pass(2000);
        Expect(2, s.C.Disk.Content.State.Epoch, "the epoch at the node that missed the clear");
    }

    /// <summary>Its first rounds are lost. A second epoch would delete what was written in the first.</summary>
    private static void AClearIsRepeated(TransactionScript s)
    {
        s.World.Loses = request => request is PeerRequest.Protocol { Request: Request.InstallEpoch };
        var clearing = s.Begin(s.A, host => host.Store.ClearAsync(0, default).AsTask());
        s.Pass(100);
        s.World.Loses = null;
        clearing();
        Expect(2, s.A.Disk.Content.State.Epoch, "the epoch after one clear");
    }

    /// <summary>The others still have the status of the old disk, which had made more changes (rule R141).</summary>
    private static void ANewDiskIsSlowToReport(TransactionScript s)
    {
        for (var value = 0; value < 100; value++) s.Put(s.Y, value);
        s.Pass(500);
        s.World.WithoutPongs = s.A;
        s.World.HidesChanges = true; // a disk that is read in key order would be followed only after the change
        s.A.LoseDisk();
        s.A.Start();
        s.World.Operator.Replace(s.A);
        s.Pass(3000);
        (s.World.WithoutPongs, s.World.HidesChanges) = (null, false);
        s.Until("the disk is replaced", () => s.World.Operator.IsIdle);
        var entry = new Entry(1, 999, Attempt.ValueOf(2), 0, 999, []);
        s.Deliver(new Request.Accept(s.X, 1, new(9_999_999, s.A.Id, 1, 1), entry), s.A);
        s.Pass(2000);
        Expect(entry.Revision, s.B.Disk.Content.Read(s.X)?.Entry?.Revision, "the revision at a node that missed it");
    }
}
