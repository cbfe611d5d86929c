using OrleansKv.Backups;
using OrleansKv.Consensus;
using OrleansKv.Replication;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;
using static OrleansKv.Simulation.Shells.TransactionScript;

namespace OrleansKv.Simulation.Shells;

/// <summary>
/// Snapshot listings while the replicas differ (rules R200 to R204). C is down unless a scenario says otherwise, so A
/// makes the cuts, with B. Catch-up is too rare to remove a difference by itself.
/// </summary>
internal static class SnapshotScenarios
{
    public static readonly Dictionary<string, Action<TransactionScript>> All = new Action<TransactionScript>[]
    {
        AWriteThatOneReplicaMissedIsListed, AnEntryOfOneReplicaIsChosenBeforeItIsListed,
        AnEntryThatArrivesDuringTheComparisonIsNotListedAlone, AnEntryThatArrivesBeforeTheCutIsNotListedAlone,
        AClearOfOneReplicaIsNotListedAlone, ALateListingGetsALaterCut, ListingsShareOnePauseOfContinuousWrites,
        APauseEndsWithoutItsCut, AnOpenTransactionIsLeftOutAndACommittedOneIsWhole, AnOverdueValueIsNotListed,
        ASlowListingSurvivesTheLossOfANode, AnAbandonedListingExpires, ANodeWithoutAVoteSaysSo,
    }.ToDictionary(scenario => scenario.Method.Name);

    private static readonly ShellPlan Usual = TransactionScript.Plan;
    private static readonly ListQuery Everything = new("", null, 9);

    /// <returns>Null if the scenario ends as it must.</returns>
    public static string? CheckTheme(int seed, string name) =>
        Play(Usual with { Seed = seed, Timing = Usual.Timing with { CatchUp = 5000 } }, s =>
        {
            s.Put(s.X, 1);
            s.C.Crash();
            s.Pass(3000);
            All[name](s);
        });

    /// <summary>B and C may have acknowledged it.</summary>
    private static void AWriteThatOneReplicaMissedIsListed(TransactionScript s)
    {
        Store(s, [s.B]);
        Expect("2", Values(List(s, s.A)()), "the listing");
    }

    private static void AnEntryOfOneReplicaIsChosenBeforeItIsListed(TransactionScript s)
    {
        Store(s, [s.A]);
        ExpectChosen(s, List(s, s.A));
    }

    private static void AnEntryThatArrivesDuringTheComparisonIsNotListedAlone(TransactionScript s)
    {
        var listing = ListUntil(s, s.B, request => request is PeerRequest.Changes);
        Store(s, [s.B]);
        ExpectChosen(s, listing);
    }

    private static void AnEntryThatArrivesBeforeTheCutIsNotListedAlone(TransactionScript s)
    {
        var listing = ListUntil(s, s.B, request => request is PeerRequest.Align { Peers.IsEmpty: false });
        Store(s, [s.B]);
        ExpectChosen(s, listing);
    }

    private static void AClearOfOneReplicaIsNotListedAlone(TransactionScript s)
    {
        s.World.WithoutPongs = s.A;
        s.Deliver(new Request.InstallEpoch(2), s.A);
        s.World.After(100, () => s.World.WithoutPongs = null);
        Expect("", Values(List(s, s.A)()), "the listing");
        Expect(2, s.B.Disk.Content.State.Epoch, "the clear epoch of B when A's is listed");
    }

    private static void ALateListingGetsALaterCut(TransactionScript s)
    {
        var isCut = false;
        s.World.DelaysReply = request => request is PeerRequest.AlignedCut && (isCut = true) ? 100 : 0;
        s.Begin(s.A, host => host.Store.SnapshotListings.BeginAsync(Everything, null, default));
        s.Until("the first cut is taken", () => isCut);
        s.Put(s.X, 2);
        Expect("2", Values(List(s, s.A)()), "a listing that began after the put");
    }

    private static void ListingsShareOnePauseOfContinuousWrites(TransactionScript s)
    {
        var holds = 0;
        s.World.DelaysReply = request =>
        {
            if (request is PeerRequest.Align { Holds: true }) holds++;
            return 0;
        };
        KeepWriting(s);
        var began = s.World.Now;
        for (var round = 0; round < 3; round++)
            foreach (var listing in Enumerable.Range(0, 10).Select(i => List(s, i % 2 == 0 ? s.A : s.B)).ToList())
                Values(listing());
        Expect(3, holds, "the pauses for three times ten listings");
        Expect(true, s.World.Now - began >= 2000, "a second between two pauses");
    }

    private static void APauseEndsWithoutItsCut(TransactionScript s)
    {
        var epoch = s.A.Host!.Services.Terms.ConfigurationEpoch;
        var hold = new PeerRequest.Align(default, Holds: true) { ConfigurationEpoch = epoch };
        Expect(true, Align() is PeerReply.Aligned, "the first hold");
        s.Put(s.X, 2);
        Expect(false, Align() is PeerReply.Aligned, "a second hold within a second");

        PeerReply Align() => s.Do(s.A, async host =>
        {
            PeerReply? reply = null;
            await host.Operations.Alignment.AnswerAsync(hold, answer => reply = answer);
            return reply!;
        });
    }

    private static void AnOpenTransactionIsLeftOutAndACommittedOneIsWhole(TransactionScript s)
    {
        s.Start(s.C);
        s.Put(s.Y, 1);
        s.Pass(1000);
        var execution = s.Open();
        var writes = new[] { s.X, s.Y }.ToDictionary(key => key, key => s.WriteOf(s.Lock(execution, key), 2));
        Expect("1 1", Values(List(s, s.C)()), "the listing before the commit");
        Expect(true, s.Commit(execution, writes), "the commit");
        s.Release(execution, s.X, writes[s.X]);
        Expect("2 2", Values(List(s, s.C)()), "the listing between the releases");
    }

    private static void AnOverdueValueIsNotListed(TransactionScript s)
    {
        Store(s, [s.B, s.A], expiresAt: s.World.EarliestClock - 1);
        Expect("", Values(List(s, s.A)()), "the listing");
    }

    private static void ASlowListingSurvivesTheLossOfANode(TransactionScript s)
    {
        foreach (var key in s.World.Keys) s.Put(key, 1);
        var query = Everything with { Limit = 1 };
        var page = List(s, s.A, query)();
        s.Start(s.C);
        foreach (var key in s.World.Keys) s.Put(key, 2);
        foreach (var node in new[] { s.A, s.C })
        {
            s.Pass(ReplicaSnapshots.MaxIdle * 1000 * 2 / 3);
            if (node == s.C) s.A.Crash();
            page = List(s, node, query, (page as SnapshotPage.Read)?.End.Cursor)();
            Expect("1", Values(page), $"the page at {node.Id}");
        }
    }

    private static void AnAbandonedListingExpires(TransactionScript s)
    {
        s.Put(s.Y, 1);
        var query = Everything with { Limit = 1 };
        var cursor = (List(s, s.A, query)() as SnapshotPage.Read)?.End.Cursor;
        Expect((1, 1), Kept(), "the snapshots after the first page");
        s.Pass((ReplicaSnapshots.MaxIdle + 2) * 1000);
        Expect((0, 0), Kept(), "the snapshots after the idle time");
        Expect(true, List(s, s.B, query, cursor)() is SnapshotPage.Failed, "the failure of the second page");

        (int, int) Kept() => (s.A.Host!.Replica.Snapshots.Count, s.B.Host!.Replica.Snapshots.Count);
    }

    /// <summary>A majority is up, so an error that blames the other nodes would mislead.</summary>
    private static void ANodeWithoutAVoteSaysSo(TransactionScript s)
    {
        s.C.LoseDisk();
        s.C.Start();
        s.Pass(3000);
        var refusal = new SnapshotPage.Unavailable("C is starting, or its disk has no vote: use another node.");
        Expect(refusal, List(s, s.C)(), "the listing");
        Expect(refusal, s.Do(s.C, host => host.Store.ReadSnapshotAsync("", null, 9, default).AsTask()), "the backup");
    }

    /// <summary>Gives replicas the next entry of X, with the value 2, as a proposer at C that then dies.</summary>
    private static void Store(TransactionScript s, ShellNode[] nodes, long expiresAt = 0)
    {
        var revision = s.A.Disk.Content.Read(s.X)!.Entry!.Revision + 1;
        var change = new AppliedChange(s.World.NewId(), revision, false, 0);
        var entry = new Entry(1, revision, Attempt.ValueOf(2), expiresAt, revision - 1, [change]);
        s.Deliver(new Request.Accept(s.X, 1, new(999, s.C.Id, 1, 1), entry), nodes);
    }

    /// <summary>The listing may have the old value, or the new one once a majority has stored it.</summary>
    private static void ExpectChosen(TransactionScript s, Func<SnapshotPage> listing)
    {
        if (Values(listing()) == "1") return;
        foreach (var node in new[] { s.A, s.B })
            Expect("2", TransactionHistory.TextOf(node.Disk.Shows(s.X).Item2?.Value), $"the listed value at {node.Id}");
    }

    /// <summary>Begins a listing, and returns while the replies to the first of certain requests are delayed.</summary>
    private static Func<SnapshotPage> ListUntil(TransactionScript s, ShellNode node, Func<PeerRequest, bool> isDelayed)
    {
        var isReached = false;
        s.World.DelaysReply = request => isDelayed(request) && (isReached = true) ? 80 : 0;
        var listing = List(s, node);
        s.Until("the request arrives", () => isReached);
        s.Pass(30);
        s.World.DelaysReply = null;
        return listing;
    }

    private static void KeepWriting(TransactionScript s)
    {
        foreach (var key in Enumerable.Range(0, 4).Select(i => Key.From($"busy{i}")))
            s.Begin(s.A, host => WriteAsync(host, key));
        s.Pass(100);

        async Task<Outcome> WriteAsync(ReplicaHost host, Key key)
        {
            while (true) await host.Store.ChangeAsync(key, Change.Set(s.World.NewId(), Attempt.ValueOf(7)), default);
        }
    }

    private static Func<SnapshotPage> List(
        TransactionScript s, ShellNode node, ListQuery? query = null, string? cursor = null) =>
        s.Begin(node, host => ShellSnapshots.PageAsync(host, query ?? Everything, cursor));

    private static string Values(SnapshotPage page) => page is SnapshotPage.Read read
        ? string.Join(' ', read.Records.Decode().Select(entry => TransactionHistory.TextOf(entry.Value)))
        : throw new Violation(null, $"a listing ends as {page}");
}
