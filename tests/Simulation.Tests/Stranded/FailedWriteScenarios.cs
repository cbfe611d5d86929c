using OrleansKv.Backups;
using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.Simulation.Shells;
using static OrleansKv.Simulation.Shells.TransactionScript;

namespace OrleansKv.Simulation.Stranded;

/// <summary>
/// The survivors of a node decide its unfinished writes, and lose no finished one in doing so (rules R190 to R193).
/// </summary>
internal static class FailedWriteScenarios
{
    /// <summary>A ballot counter far above those that a new cluster uses.</summary>
    private const long HighCounter = 1000;

    /// <summary>Milliseconds by which an answer comes after the others, but while the proposer still waits.</summary>
    private const int Late = 20;

    public static readonly (int Voters, Action<Stage> Play)[] All =
    [
        (3, TheWritesOfACrashedNodeStayFailed), (3, TheWritesOfAPausedNodeStayFailed),
        (3, TheWritesOfACutOffNodeStayFailed), (5, TheWritesOfTwoCutOffNodesStayFailed),
        (3, TheWritesOfACrashedClusterStayFailed), (3, AWriteUnderTheTermOfOneKeyStaysFailed),
        (3, AFailedTransactionStaysFailed), (3, ALateAcceptIsRefused), (3, OneSurvivorRulesOutAFailedWrite),
        (3, ABackupLeavesOutAFailedWrite), (3, AClaimDoesNotBuildOnAFailedWrite), (3, ASecondAbsenceIsDecidedToo),
        (3, WritesThatOneSurvivorMissedAreKept), (3, AnUnfinishedClearHidesNoWrite),
        (3, AnAbsentNodeIsSealedOnce), (3, ChangesThatOutlastAPartitionAreAppliedOnce),
        (3, ANodeThatIsHeardButNotReachedIsSealedOnce), (3, ALostRowRulesOutNothing),
        (3, ASealThatNoPeerStoredRulesOutNothing), (3, ANodeThatCannotReconcileDoesNotBuildOnAFailedWrite),
        (3, AWriteThatOnlyAnAbsentPeerStoredStaysFailed), (3, PromisesFromBeforeARestartAreSealed),
        (3, ALostRowIsKeptWhenAPeerHasJustReturned), (3, ALostRowIsKeptWhenOnlyItsReplicaIsReconciled),
        (3, ALostRowIsKeptWhenTheLastVoterRejects), (3, AHungVoterDoesNotKeepAFailedWriteUndecided),
    ];

    private static void TheWritesOfACrashedNodeStayFailed(Stage stage) =>
        FailEveryKind(stage, leave: () => stage.Crash("A"), comeBack: () => stage.Start("A"));

    private static void TheWritesOfAPausedNodeStayFailed(Stage stage) =>
        FailEveryKind(stage, () => stage['A'].Process!.Pause(60_000), () => stage['A'].Process!.Resume());

    private static void TheWritesOfACutOffNodeStayFailed(Stage stage) =>
        FailEveryKind(stage, () => stage.World.Isolated = stage['A'].Id, stage.Reconnect);

    /// <summary>A and B stay connected, so both come back with the failed writes.</summary>
    private static void TheWritesOfTwoCutOffNodesStayFailed(Stage stage) =>
        FailEveryKind(stage, () => stage.Split("AB", "CDE"), stage.Reconnect);

    /// <summary>The survivors have restarted, so only their disks show which terms they had promised.</summary>
    private static void TheWritesOfACrashedClusterStayFailed(Stage stage) => FailEveryKind(
        stage,
        leave: () =>
        {
            stage.Crash("ABC");
            stage.Start("BC");
        },
        comeBack: () => stage.Start("A"));

    /// <summary>The survivors get no new share terms, which would lift their seal above all earlier promises.</summary>
    private static void PromisesFromBeforeARestartAreSealed(Stage stage)
    {
        var key = KeysOf(stage, 'B', 1)[0];
        stage['A'].Host!.Services.Terms.Observe(new(HighCounter, default, 0, 0));
        stage.Write('A', key, 1);
        stage.Pass(100);
        Strand(stage, [(key, Put(stage, 2))], () => stage.Crash("ABC"));
        stage.World.Loses = request => request is PeerRequest.Protocol(Request.PrepareShare);
        stage.Start("BC");
        stage.Pass(Stranding.AWhile);
        stage.Return();
        stage.Expect('A', key, 1);
    }

    /// <summary>Strands a put, an increment, a delete and a new key, and reads them at every node.</summary>
    private static void FailEveryKind(Stage stage, Action leave, Action comeBack)
    {
        var keys = KeysOfA(stage, 4);
        int?[] before = [1, 1, 1, null];
        Change[] changes =
        [
            Put(stage, 2), Change.Increment(stage.World.NewId(), 5), Change.Delete(stage.World.NewId()), Put(stage, 2),
        ];
        foreach (var key in keys[..^1]) stage.Write('A', key, 1);
        stage.Pass(100);
        var results = Strand(stage, [.. keys.Zip(changes)], leave);
        stage.Pass(Stranding.AWhile);
        foreach (var (key, number) in keys.Zip(before)) stage.Expect('C', key, number);

        comeBack();
        var readers = stage.World.Nodes.Select(node => $"{node.Id}"[0]).ToArray();
        for (var turn = 0; turn < 10; turn++)
        {
            foreach (var (key, number) in keys.Zip(before)) stage.Expect(stage.World.Dice.Pick(readers), key, number);
            stage.Pass(Stranding.AWhile / 10);
        }
        Expect(false, results.Any(result => result is { IsCompleted: true, Result: Outcome.Committed }), "success");
        foreach (var key in keys)
            Expect(stage['C'].Disk.Shows(key).Item1, stage['A'].Disk.Shows(key).Item1, $"A's ballot of {key}");
    }

    /// <summary>A stands in for the key's owner, under a term that is far above all share terms.</summary>
    private static void AWriteUnderTheTermOfOneKeyStaysFailed(Stage stage)
    {
        var key = KeysOf(stage, 'B', 1)[0];
        stage['A'].Host!.Services.Terms.Observe(new(HighCounter, default, 0, 0));
        stage.Write('A', key, 1);
        StrandAndDecide(stage, key);
        stage.Return();
        stage.Expect('A', key, 1);
    }

    /// <summary>
    /// A's disk hangs, so its peers promise its term, and one of them stores its write. Then that peer fails, and A
    /// restarts without a trace of the term. A is never absent, but its term must end.
    /// </summary>
    private static void AWriteThatOnlyAnAbsentPeerStoredStaysFailed(Stage stage)
    {
        var keys = KeysOf(stage, 'B', 2);
        var a = stage['A'];
        stage.Write('B', keys[0], 1);
        stage.Pass(100);
        a.Disk.HangsFor = Stranding.AWhile;
        stage.Write('B', keys[1], 1); // A's writer waits in this commit
        stage.Pass(10);
        a.Host!.Services.Terms.Observe(new(HighCounter, default, 0, 0));
        var put = Put(stage, 2);
        var accepts = 0;
        stage.Strand(
            host => host.ProposeAsync(keys[0], put),
            request => request is Request.Accept sent && sent.Key == keys[0] && ++accepts > 1,
            () => "BC".Any(HasStoredIt));
        var holder = "BC".Single(HasStoredIt);
        stage[holder].Crash();
        a.Disk.HangsFor = 0;
        stage.Return();
        stage.Expect('A', keys[0], 1);

        stage[holder].Start();
        stage.Pass(Stranding.AWhile);
        foreach (var name in "ABC") stage.Expect(name, keys[0], 1);

        bool HasStoredIt(char name) => stage[name].Disk.Content.Read(keys[0])?.Entry?.Find(put.Id) is not null;
    }

    /// <summary>The keys are locked at all replicas, and only A has the commit record.</summary>
    private static void AFailedTransactionStaysFailed(Stage stage)
    {
        Key[] keys = [KeysOfA(stage, 1)[0], KeysOf(stage, 'B', 1)[0]];
        stage.StrandTransaction(keys);
        stage.UntilReconciled("BC");
        stage.Crash("C");
        stage.Return();
        foreach (var key in keys) stage.Expect('A', key, null);
    }

    /// <summary>The accept was in a socket's buffer, and arrives when the network heals.</summary>
    private static void ALateAcceptIsRefused(Stage stage)
    {
        var key = StrandAndDecide(stage);
        var row = stage['A'].Disk.Content.Read(key)!;
        var late = new Request.Accept(key, row.Entry!.Epoch, row.Accepted, row.Entry);
        foreach (var name in "BC")
        {
            var reply = stage.Ask(name, host => host.Replica.HandleCopyAsync(late, stage.Cluster.ConfigurationEpoch));
            Expect(true, reply is Reply.Rejected, $"{name} answers the late accept with {reply}");
        }
    }

    /// <summary>The only majority includes the failed write, and only B knows that it was never chosen.</summary>
    private static void OneSurvivorRulesOutAFailedWrite(Stage stage)
    {
        var key = StrandAndDecide(stage);
        stage.Crash("BC");
        stage.Start("B");
        stage.Return();
        stage.Expect('A', key, 1);
    }

    private static void ABackupLeavesOutAFailedWrite(Stage stage)
    {
        var key = StrandAndDecide(stage);
        stage.Crash("C");
        stage.World.Loses = request => request is PeerRequest.Changes;
        stage.Return();
        Expect(Attempt.ValueOf(2), stage['A'].Disk.Content.Read(key)!.Entry!.Value, "the value on A's disk");
        foreach (var name in "AB")
        {
            var page = stage.Ask(name, host => host.Store.ReadSnapshotAsync("", null, 100, default).AsTask());
            var saved = (page as SnapshotPage.Read)?.Records.Decode().SingleOrDefault(entry => entry.Key == key);
            Expect(Attempt.ValueOf(1), saved?.Value, $"the value in the backup at {name}");
        }
    }

    /// <summary>A reaches its peers before they reach it, as when its address has changed.</summary>
    private static void AClaimDoesNotBuildOnAFailedWrite(Stage stage)
    {
        var key = StrandAndDecide(stage);
        stage.Start("A");
        stage['A'].Server = null;
        stage.Until("A has a share term", () => stage['A'].Host!.Services.OwnShare.Term is not null);
        ExpectAnIncrementToSkipTheFailedWrite(stage, key);
    }

    private static void ANodeThatCannotReconcileDoesNotBuildOnAFailedWrite(Stage stage)
    {
        var key = StrandAndDecide(stage);
        stage.World.Loses = IsSeal;
        stage.Start("A");
        stage['A'].Server = null;
        stage.Pass(Stranding.AWhile);
        ExpectAnIncrementToSkipTheFailedWrite(stage, key);
    }

    private static void ExpectAnIncrementToSkipTheFailedWrite(Stage stage, Key key)
    {
        var increment = Change.Increment(stage.World.NewId(), 10);
        var result = stage.Ask('A', host => host.ProposeAsync(key, increment));
        Expect(true, result is Outcome.Committed, $"an increment ends as {result}");
        stage.Expect('B', key, 11);
    }

    private static void ASecondAbsenceIsDecidedToo(Stage stage)
    {
        StrandAndDecide(stage);
        stage.Return();
        var key = KeysOfA(stage, 2)[1];
        stage.Write('A', key, 1);
        Strand(stage, [(key, Put(stage, 2))], () => stage.Crash("A"));
        stage.Pass(Stranding.AWhile);
        stage.Return();
        stage.Expect('A', key, 1);
    }

    /// <summary>
    /// Only C has lost sight of A, which still writes with B: once just before the seal, and once just after it. Then
    /// B fails, and the next majority has each write on A alone.
    /// </summary>
    private static void WritesThatOneSurvivorMissedAreKept(Stage stage)
    {
        var keys = KeysOfA(stage, 2);
        WriteJustBeforeTheSeal(stage, keys);
        stage.Until("C is reconciled", () => stage['C'].Disk.Content.State.Reconciled.Counter > HighCounter);
        stage.Write('A', keys[1], 2);
        stage.Crash("B");
        stage.Reconnect();
        foreach (var key in keys) stage.Expect('A', key, 2);
    }

    /// <summary>B never learns of C's seal, so it still chooses entries below it, with A.</summary>
    private static void ASealThatNoPeerStoredRulesOutNothing(Stage stage)
    {
        var keys = KeysOfA(stage, 1);
        stage.World.WithoutPongs = stage['C'];
        WriteJustBeforeTheSeal(stage, keys);
        stage.Crash("B");
        stage.World.WithoutPongs = null;
        stage.Reconnect();
        stage.Expect('A', keys[0], 2);
    }

    /// <summary>B alone is cleared between its seal and C's copy, so the copy finds nothing.</summary>
    private static void AnUnfinishedClearHidesNoWrite(Stage stage)
    {
        var keys = KeysOfA(stage, 1);
        WriteJustBeforeTheSeal(stage, keys);
        stage.World.DelaysReply = request => IsSeal(request) ? 30 : 0;
        stage.Until("B is sealed", () => stage['B'].Disk.Content.State.Seal.Counter > HighCounter);
        var cleared = ReplicaState.Initial.Epoch + 1;
        stage.World.WithoutPongs = stage['B'];
        stage.World.Loses = request => request is PeerRequest.Protocol(var sent) && sent.Epoch == cleared;
        stage.Deliver(new Request.InstallEpoch(cleared), "B");
        stage.Pass(150);
        stage.Crash("B");
        stage.Reconnect();
        stage.Expect('A', keys[0], 2);
    }

    /// <summary>Cuts A off from C, and changes the first key to 2 at A and B while C's seal is delayed.</summary>
    private static void WriteJustBeforeTheSeal(Stage stage, Key[] keys)
    {
        foreach (var key in keys) stage.Write('A', key, 1);

        // A misses C too. A promise that only C has made puts C's seal above A's, so C can rule out A's entries.
        var term = new Ballot(HighCounter, stage['A'].Id, Boot: 0, Seq: 0);
        stage.Deliver(new Request.Prepare(Key.From("other"), ReplicaState.Initial.Epoch, term), "C");
        stage.World.Loses = IsSeal;
        stage.Split("A", "C");
        stage.Pass(Stranding.AWhile);
        stage.Write('A', keys[0], 2);
        stage.World.Loses = null;
    }

    /// <summary>Each seal costs the survivors their terms, so a node that stays away must not cause more.</summary>
    private static void AnAbsentNodeIsSealedOnce(Stage stage)
    {
        StrandAndDecide(stage);
        var seal = stage['B'].Disk.Content.State.Seal;
        for (var i = 0; i < 10; i++)
        {
            stage.Write("BC"[i % 2], Key.From($"later{i}"), i);
            stage.Pass(Stranding.AWhile / 3);
        }
        Expect(seal, stage['B'].Disk.Content.State.Seal, "B's seal");
        Expect(seal, stage['C'].Disk.Content.State.Reconciled, "C's reconciled ballot");
    }

    /// <summary>A restarts immediately, at an address that its peers learn much later.</summary>
    private static void ANodeThatIsHeardButNotReachedIsSealedOnce(Stage stage)
    {
        var keys = KeysOfA(stage, 2);
        stage.Write('A', keys[0], 1);
        stage.Pass(100);
        Strand(stage, [(keys[0], Put(stage, 2))], () => stage.Crash("A"));
        stage.Start("A");
        var server = stage['A'].Server;
        stage['A'].Server = null;
        stage.UntilReconciled("BC");
        stage.Pass(Stranding.AWhile);
        var seal = stage['B'].Disk.Content.State.Seal;
        stage.Write('A', keys[1], 1);
        stage.Pass(Stranding.AWhile);
        Expect(seal, stage['B'].Disk.Content.State.Seal, "B's seal");
        stage.Expect('B', keys[0], 1);
        stage['A'].Server = server;
        stage.Pass(Stranding.AWhile);
        stage.Expect('B', keys[0], 1);
    }

    /// <summary>C loses a row unnoticed, after an ordinary absence of A. The other copies must survive that.</summary>
    private static void ALostRowRulesOutNothing(Stage stage)
    {
        var key = WriteEverywhere(stage);
        stage.Crash("A");
        stage.UntilReconciled("BC");
        stage.Return();
        stage.UntilReconciled("A");
        stage.Crash("B");
        stage['C'].Disk.Content.Damage(key, null);
        stage.Ask('A', host => host.Operations.Maintenance.RepairAsync(key));
        stage.Expect('A', key, 1);
    }

    /// <summary>C rules out the good copy of A, which answers first. B is reconciled as far as C.</summary>
    private static void ALostRowIsKeptWhenAPeerHasJustReturned(Stage stage)
    {
        var key = WriteEverywhere(stage);
        stage.Crash("A");
        stage.UntilReconciled("BC");
        stage.Pass(Stranding.AWhile);
        stage.World.PreventsReconciling = true;
        stage.Return();
        stage['B'].Disk.HangsFor = Late;
        LoseAndRepairAtC(stage, key);
    }

    /// <summary>C rules out both good copies.</summary>
    private static void ALostRowIsKeptWhenOnlyItsReplicaIsReconciled(Stage stage) =>
        LoseAndRepairAtC(stage, ReconcileOnlyC(stage));

    private static void ALostRowIsKeptWhenTheLastVoterRejects(Stage stage)
    {
        var key = ReconcileOnlyC(stage);
        var term = new Ballot(2 * HighCounter, stage['A'].Id, Boot: 0, Seq: 0);
        stage.Deliver(new Request.Prepare(key, ReplicaState.Initial.Epoch, term), "B");
        LoseAndRepairAtC(stage, key);
    }

    /// <summary>C's streams stay up, but its disk syncs no promise. A and B compete for the key.</summary>
    private static void AHungVoterDoesNotKeepAFailedWriteUndecided(Stage stage)
    {
        var key = StrandAndDecide(stage);
        stage.World.Loses = request => request is PeerRequest.Changes || IsSeal(request);
        stage.Return();
        stage['C'].Disk.HangsFor = 60_000;
        var results = new List<Task<Outcome>>();
        foreach (var name in "AB")
        {
            var increment = Change.Increment(stage.World.NewId(), 10);
            stage[name].Process!.Run(() => results.Add(stage[name].Host!.ProposeAsync(key, increment)));
            stage.Pass(Late);
        }
        stage.Until("both answer", () => results.TrueForAll(result => result.IsCompleted));
        foreach (var result in results)
            Expect(true, result.Result is Outcome.Committed, $"an increment ends as {result.Result}");
        stage.Expect('B', key, 21);
    }

    private static Key WriteEverywhere(Stage stage)
    {
        var key = KeysOf(stage, 'B', 1)[0];
        stage.Write('B', key, 1);
        stage.Pass(Stranding.AWhile);
        return key;
    }

    private static Key ReconcileOnlyC(Stage stage)
    {
        var key = WriteEverywhere(stage);
        var seal = new Ballot(HighCounter, stage['A'].Id, Boot: 0, Seq: 0).Seal();
        stage.World.PreventsReconciling = true;
        stage.Deliver(new Request.Reconcile(ReplicaState.Initial.Epoch, seal), "C");
        stage['C'].Host!.Services.Terms.Observe(seal);
        return key;
    }

    private static void LoseAndRepairAtC(Stage stage, Key key)
    {
        stage['C'].Disk.Content.Damage(key, null);
        stage.Ask('C', host => host.Operations.Maintenance.RepairAsync(key));
        stage.Expect('A', key, 1);
    }

    /// <summary>A's accepts are ruled out while their callers wait, so A must propose the changes again.</summary>
    private static void ChangesThatOutlastAPartitionAreAppliedOnce(Stage stage)
    {
        var keys = KeysOfA(stage, 2);
        stage.Write('A', keys[0], 1);
        stage.Pass(100);
        var node = stage['A'];
        var results = new List<Task<Outcome>>();
        stage.World.Isolated = node.Id;
        stage.World.Network.BreakAll(node.Process!);
        node.Process!.Run(() => results.AddRange(keys.Select(key =>
            node.Host!.Store.ChangeAsync(key, Change.Increment(stage.World.NewId(), 10), default).AsTask())));
        stage.UntilReconciled("BC");
        stage.Reconnect();
        stage.Until("A answers", () => results.TrueForAll(result => result.IsCompleted));
        foreach (var result in results)
            Expect(true, result.Result is Outcome.Committed, $"an increment ends as {result.Result}");
        stage.Expect('B', keys[0], 11);
        stage.Expect('B', keys[1], 10);
    }

    /// <summary>Gives a key of A the value 1, and lets a put of 2 fail.</summary>
    private static Key StrandAndDecide(Stage stage)
    {
        var key = KeysOfA(stage, 1)[0];
        stage.Write('A', key, 1);
        StrandAndDecide(stage, key);
        return key;
    }

    private static void StrandAndDecide(Stage stage, Key key)
    {
        stage.Pass(100);
        Strand(stage, [(key, Put(stage, 2))], () => stage.Crash("A"));
        stage.Pass(Stranding.AWhile);
        stage.Expect('B', key, 1);
    }

    /// <summary>Proposes the changes at A, and takes A away once it alone has stored them.</summary>
    private static List<Task<Outcome>> Strand(Stage stage, (Key Key, Change Change)[] changes, Action leave)
    {
        var node = stage['A'];
        var results = new List<Task<Outcome>>();
        stage.Strand(
            host =>
            {
                results.AddRange(changes.Select(one => host.ProposeAsync(one.Key, one.Change)));
                return Task.CompletedTask;
            },
            request => request is Request.Accept sent && changes.Any(one => one.Key == sent.Key),
            () => changes.All(one => node.Disk.Content.Read(one.Key)?.Entry?.Find(one.Change.Id) is not null),
            leave);
        return results;
    }

    private static bool IsSeal(PeerRequest request) => request is PeerRequest.Protocol(Request.Seal);

    private static Key[] KeysOfA(Stage stage, int count) => KeysOf(stage, 'A', count);

    private static Key[] KeysOf(Stage stage, char owner, int count) =>
    [
        .. Enumerable.Range(0, 100).Select(i => Key.From($"f{i}"))
            .Where(key => stage.World.OwnerOf(key) == stage[owner]).Take(count),
    ];

    private static Change Put(Stage stage, int number) => Change.Set(stage.World.NewId(), Attempt.ValueOf(number));
}
