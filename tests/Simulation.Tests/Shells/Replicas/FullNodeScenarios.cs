using OrleansKv.Consensus;
using OrleansKv.Engine;
using OrleansKv.Storage;
using static OrleansKv.Simulation.Shells.HistoryScenarios;
using static OrleansKv.Simulation.Shells.TransactionScript;

namespace OrleansKv.Simulation.Shells;

/// <summary>The replica of C does not follow, while A and B do (rules R111, R135, R142 and R143).</summary>
internal static class FullNodeScenarios
{
    public static readonly Dictionary<string, Action<TransactionScript>> All = new Action<TransactionScript>[]
    {
        AWatchDeliversWhatItsReplicaRefuses, ANewWatchRepeatsNoOldChange, AWatchSettlesWhatOnePeerHas,
        AWatchEndsWithoutAMajority, AWatchEndsOnADiskThatHangs, ATombstoneBringsNoRefusedValue,
        ADeleteKeepsItsHistoryDuringARestart, APurgeNamesTheReplicasThatItMissed,
    }.ToDictionary(scenario => scenario.Method.Name);

    /// <returns>Null if the scenario ends as it must.</returns>
    public static string? CheckTheme(int seed, string name) => Play(Calm with { Seed = seed }, All[name]);

    private static void Fill(this TransactionScript s)
    {
        s.Pass(20);
        s.C.Disk.Content.Room = DiskRoom.Full;
        s.Pass(500);
    }

    /// <returns>An open watch at C, and its events after the first.</returns>
    private static (WatchStream Stream, Func<string> Events) Watch(this TransactionScript s)
    {
        var events = new List<WatchEvent>();
        var stream = new WatchStream(s.World, events.Add);
        stream.Open(s.C, new("", Heartbeat: 60_000));
        s.Until("the watch is ready", () => events.Count > 0);
        return (stream, () => string.Join(' ', events.Skip(1).Select(e => TransactionHistory.TextOf(e.Value) ?? "-")));
    }

    private static void AWatchDeliversWhatItsReplicaRefuses(TransactionScript s)
    {
        var (_, events) = s.Watch();
        s.Fill();
        s.Put(s.X, 1);
        s.Until("the put is delivered", () => events() == "1");
        Expect(null, s.C.Disk.Content.Read(s.X)?.Entry, "the entry of the full replica");
        s.Put(s.X, null);
        s.Until("the delete is delivered", () => events() == "1 -");
    }

    private static void ANewWatchRepeatsNoOldChange(TransactionScript s)
    {
        s.Fill();
        s.Put(s.X, 1);
        s.Pass(20);
        var (_, events) = s.Watch();
        s.Put(s.Y, 2);
        s.Until("only the new put is delivered", () => events() == "2");
    }

    /// <summary>A token must not pass an entry that a peer holds, and that may still be chosen.</summary>
    private static void AWatchSettlesWhatOnePeerHas(TransactionScript s)
    {
        s.Put(s.X, 1);
        s.Fill();
        s.Watch();
        var put = new Proposal(Change.Set(s.World.NewId(), Attempt.ValueOf(2)), 0);
        var accept = new Request.Accept(s.X, 1, new(999, s.B.Id, 1, 1), Batch.Apply(s.Chosen(s.X), [put]).Entry);
        s.Deliver(new Request.Prepare(s.X, 1, accept.Ballot with { Seq = 0 }));
        s.World.Cut(s.A.Id, s.B.Id);
        s.Deliver(accept, s.B);
        s.Until("it is decided", () => s.A.Disk.Content.Read(s.X)!.Accepted > accept.Ballot);
    }

    private static void AWatchEndsWithoutAMajority(TransactionScript s)
    {
        var (stream, _) = s.Watch();
        s.World.Cut(s.C.Id, s.A.Id);
        s.World.Cut(s.C.Id, s.B.Id);
        s.Pass(2000);
        Expect(false, stream.IsOver, "the end after a short stall");
        s.Until("the watch ends", () => stream.IsOver);
    }

    private static void AWatchEndsOnADiskThatHangs(TransactionScript s)
    {
        var (stream, _) = s.Watch();
        s.C.Disk.HangsFor = 10_000;
        s.Put(s.X, 1);
        s.Until("the watch ends", () => stream.IsOver);
        var opening = s.Do(s.C, host => host.Watches.WatchAsync(new(""), default).AsTask());
        Expect(true, opening is WatchOpening.Unavailable, "the refusal of a new watch");
        s.C.Disk.HangsFor = 0;
        s.Until("the disk works again", () => s.C.Host!.IsReady);
        s.Watch();
    }

    private static void ATombstoneBringsNoRefusedValue(TransactionScript s)
    {
        var taken = s.World.Keys[2];
        s.Keep(s.X.Text, 5);
        s.Keep(s.Y.Text, 5);
        s.Put(s.X, 1);
        s.Fill();
        s.PutAll(s.Y, 1, null);
        s.Call(engine => engine.ChangeAsync(Admin, taken, Change.Set(default, new(new byte[3000], "a/b")), default));
        s.Call(engine => engine.ChangeAsync(Admin, taken, OperationTable.GetAndDelete.NewChange(), default));
        s.Put(s.X, null);
        s.Pass(500);
        // This getdel keeps no history. Unless all replicas store it, none can erase it (rule R28).
        Expect((true, false, true), (IsDeleted(s.X), IsDeleted(s.Y), IsDeleted(taken)), "the stored tombstones");
        s.C.Disk.Content.Room = DiskRoom.Ample;
        s.Until("the replica catches up", () => s.World.Keys.All(IsDeleted));

        bool IsDeleted(Key key) => s.C.Disk.Content.Read(key)?.Entry is { IsTombstone: true, IsBlank: false };
    }

    private static void ADeleteKeepsItsHistoryDuringARestart(TransactionScript s)
    {
        s.Keep("", 5);
        s.Fill();
        s.PutAll(s.X, 1, 2);
        s.B.Crash();
        s.Pass(2 * Suspicion);
        s.Put(s.X, null);
        s.Shows(s.X, "- 2 1 None");
    }

    private static void APurgeNamesTheReplicasThatItMissed(TransactionScript s)
    {
        s.Keep("", 5);
        s.PutAll(s.X, 1, 2);
        Expect("", Unreached(), "with room");
        s.Fill();
        s.Put(s.X, 3);
        Expect(("C", "C"), (Unreached(), Unreached()), "with a full disk, and again");
        var local = s.Do(s.C, host => host.Store.GetAsync(s.X, Consistency.Local, default).AsTask());
        Expect("3", TransactionHistory.TextOf((local as ReadResult.Found)?.Value), "a local read");
        s.C.Disk.Content.Room = DiskRoom.Ample;
        s.Pass(500);
        s.B.Crash();
        var all = s.Call(engine => engine.PurgeHistoriesAsync(Admin, "", null, default));
        Expect("B", string.Concat(all.Unreached), "with a node down");

        string Unreached() => string.Concat(s.Call(engine => engine.PurgeHistoryAsync(Admin, s.X, default)).Unreached);
    }
}
