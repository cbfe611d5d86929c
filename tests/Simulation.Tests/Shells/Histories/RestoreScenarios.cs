using OrleansKv.Engine;
using static OrleansKv.Simulation.Shells.HistoryScenarios;
using static OrleansKv.Simulation.Shells.TransactionScript;

namespace OrleansKv.Simulation.Shells;

/// <summary>Restores that meet clients, restarts and nodes that are cut off (rules R175 to R177).</summary>
internal static class RestoreScenarios
{
    private const long Floor = 5000;

    private static readonly Guid Saved = new("5a000000000000000000000000000000");

    private static readonly UnfinishedRestore Whole =
        new(new("1d000000000000000000000000000000"), "a backup", Floor, Blocked: [""], LeftOut: [], [new(Saved)]);

    public static IEnumerable<Action<TransactionScript>> All =>
    [
        AnUnfinishedRestoreBlocksEveryNode, AnUnfinishedRestoreBlocksTransactions, ARestoredSequenceSkipsAhead,
        OnlyAFinishedRestoreAdmitsItsClients, NoNodeTakesAPartOfAnEndedRestore,
    ];

    private static void Begin(TransactionScript s) =>
        ExpectCommitted(s.Call(engine => engine.BeginRestoreAsync(Admin, Whole, default)), "the beginning");

    private static void Finish(TransactionScript s) =>
        ExpectCommitted(s.Call(engine => engine.EndRestoreAsync(Admin, Whole.Id, true, default)), "the end");

    private static void ExpectCommitted(Outcome result, string what) =>
        Expect(true, result is Outcome.Committed, $"{what} is {result}");

    private static void ExpectBlocked(Outcome result, string what) => Expect(
        true, result is Outcome.NotApplied(var why) && why == Whole.Describe(), $"{what} ends as {result}");

    /// <summary>C misses the beginning, B restarts, and a history policy is set meanwhile.</summary>
    private static void AnUnfinishedRestoreBlocksEveryNode(TransactionScript s)
    {
        s.World.Cut(s.C.Id, s.A.Id);
        s.World.Cut(s.C.Id, s.B.Id);
        s.Pass(2 * Suspicion);
        Begin(s);
        s.World.Heal();
        s.Until("C is back", () => s.C.Host!.IsReady);
        ExpectBlocked(PutAt(s.C), "a put at the node that was cut off");
        s.Keep("", 5);
        s.B.Crash();
        s.Start(s.B);
        ExpectBlocked(PutAt(s.B), "a put at the node that has restarted");
        Finish(s);
        foreach (var node in s.World.Nodes) ExpectCommitted(PutAt(node), $"a put at {node.Id} after the restore");

        Outcome PutAt(ShellNode node)
        {
            var put = Change.Set(s.World.NewId(), Attempt.ValueOf(1));
            return s.Do(node, host => host.Operations.Keys.ChangeAsync(s.X, put, host.Clock.Deadline));
        }
    }

    private static void AnUnfinishedRestoreBlocksTransactions(TransactionScript s)
    {
        Begin(s);
        ExpectBlocked(Push(s), "a push");
    }

    private static void ARestoredSequenceSkipsAhead(TransactionScript s)
    {
        Begin(s);
        Finish(s);
        Expect(Floor + 1, (Push(s) as Outcome.Committed)?.Number, "the first position");
    }

    private static void OnlyAFinishedRestoreAdmitsItsClients(TransactionScript s)
    {
        Begin(s);
        Expect(true, Check(s.C) is Refusal.DifferentCluster, "a client of the backup is refused meanwhile");
        Finish(s);
        s.C.Crash();
        s.Start(s.C);
        foreach (var node in s.World.Nodes) Expect(null, Check(node), $"the refusal of that client at {node.Id}");

        Refusal? Check(ShellNode node) => s.Do(node, async host =>
            await new StoreEngine(host.Store, host.Watches, host.Ids, new(), host.StoreTime)
                .CheckDataIdAsync(Saved, application: null));
    }

    /// <summary>C misses the end of the restore.</summary>
    private static void NoNodeTakesAPartOfAnEndedRestore(TransactionScript s)
    {
        Begin(s);
        foreach (var node in s.World.Nodes) Expect(null, Check(node), $"the refusal of a timely part at {node.Id}");
        s.World.Cut(s.C.Id, s.A.Id);
        s.World.Cut(s.C.Id, s.B.Id);
        s.Pass(2 * Suspicion);
        Finish(s);
        Expect(true, Check(s.C) is Refusal.Unavailable, "the node that is cut off refuses a late part");
        s.World.Heal();
        s.Until("C is back", () => s.C.Host!.IsReady);
        foreach (var node in s.World.Nodes)
            Expect(true, Check(node) is Refusal.RestoreConflict, $"{node.Id} refuses a late part");

        Refusal? Check(ShellNode node) => s.Do(node, async host =>
            await new StoreEngine(host.Store, host.Watches, host.Ids, new(), host.StoreTime)
                .CheckUnfinishedAsync(Whole.Id, default));
    }

    private static Outcome Push(TransactionScript s) => s.Call<Outcome>(engine =>
        new(engine.Sequences.PushAsync(Admin, Key.From("q/"), Change.Set(default, Attempt.ValueOf(1)))));
}
