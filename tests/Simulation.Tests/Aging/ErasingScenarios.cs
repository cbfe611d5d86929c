using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;
using OrleansKv.Simulation.Shells;
using static OrleansKv.Simulation.Shells.TransactionScript;

namespace OrleansKv.Simulation.Aging;

/// <summary>Erasing and expiry beside each other, catch-up and retries (rules R28, R60 and R147).</summary>
internal static class ErasingScenarios
{
    /// <summary>Milliseconds between the peers' answers about a copy and its arrival: time to erase its key.</summary>
    private const int CopyDelay = 6000;

    public static readonly Dictionary<string, Action<TransactionScript>> All = new Action<TransactionScript>[]
    {
        AChosenCopyIsStoredBelowTheFloor, ACopyOfAMinorityIsRepaired, ACopyArrivesAfterADelete,
        ACopyArrivesAfterAnErasure, ACopyArrivesAfterManyErasures, AVoterHasMissedAValueAndItsDelete,
        APromiseWithAnOldValueIsInFlight, ARetryWaitsWhileItsKeyIsErased, AnotherEraserIsHalfDone,
        AllNodesAreLateWithExpiries,
    }.ToDictionary(scenario => scenario.Method.Name);

    /// <summary>Above the ballot of the value that C misses, and below that of its delete.</summary>
    private static readonly Ballot Floor = new(1000, new(2), 1, 0);

    /// <returns>Null if the scenario ends as it must.</returns>
    public static string? CheckTheme(int seed, string name)
    {
        var usual = TransactionScript.Plan.Timing;
        var timing = name switch
        {
            nameof(ARetryWaitsWhileItsKeyIsErased) => usual with { Grace = 8000, Operation = 15_000 },
            nameof(AllNodesAreLateWithExpiries) => usual with { Suspicion = 6000, IdlePing = usual.Ping },
            _ => usual with { Grace = 500 },
        };
        return Play(TransactionScript.Plan with { Seed = seed, Timing = timing }, All[name]);
    }

    private static void AChosenCopyIsStoredBelowTheFloor(TransactionScript s)
    {
        s.RaiseFloor(s.C);
        var value = s.Value();
        s.Deliver(value, s.A, s.B);
        s.Until("C has the key", () => s.C.Disk.Content.Read(s.X)?.Entry is not null);
        var row = s.C.Disk.Content.Read(s.X)!;
        Expect((value.Ballot, Floor), (row.Accepted, row.Promised), "the ballot and the promise of the copy");
    }

    /// <summary>B and C have promised more. If either stored it, it would be chosen against that promise.</summary>
    private static void ACopyOfAMinorityIsRepaired(TransactionScript s)
    {
        s.RaiseFloor(s.B, s.C);
        s.Deliver(s.Value(), s.A);
        s.Until("the key is repaired", () => s.A.Disk.Content.Read(s.X)?.Accepted > Floor);
    }

    private static void ACopyArrivesAfterADelete(TransactionScript s)
    {
        s.HoldCopyBack();
        s.World.Loses = request => request is PeerRequest.Ballots; // nothing is erased
        s.Deliver(s.Delete(), s.A, s.C);
        s.ExpectDeletedAfterTheCopy();
    }

    private static void ACopyArrivesAfterAnErasure(TransactionScript s)
    {
        s.HoldCopyBack();
        s.DeleteAndErase();
        s.ExpectDeletedAfterTheCopy();
    }

    /// <summary>C no longer remembers that it has erased the key.</summary>
    private static void ACopyArrivesAfterManyErasures(TransactionScript s)
    {
        s.HoldCopyBack();
        s.DeleteAndErase();
        for (var i = 0; i < 2 * RecentErasures.Capacity; i++)
            s.C.Host!.Replica.Erasures.Add(Key.From($"{i}"), 1, Floor);
        s.ExpectDeletedAfterTheCopy();
    }

    /// <summary>C has no row, as if it had erased the tombstone. The accept of the value reaches it late.</summary>
    private static void AVoterHasMissedAValueAndItsDelete(TransactionScript s)
    {
        s.World.Loses = request => request is PeerRequest.Entries;
        s.Deliver(s.Value(), s.A, s.B);
        s.Deliver(s.Delete(), s.A, s.B);
        s.Pass(CopyDelay);
        s.Deliver(s.Value(), s.C);
        s.B.Crash();
        Expect(true, s.Read(s.X) is ReadResult.Absent, "the key stays deleted");
    }

    /// <summary>
    /// C has missed a delete, and reports the old value to a proposer whose prepare is slow to reach A. If A erased the
    /// tombstone and then promised, that proposer would adopt the value.
    /// </summary>
    private static void APromiseWithAnOldValueIsInFlight(TransactionScript s)
    {
        var prepare = new Request.Prepare(s.X, 1, new(20_000, s.C.Id, 1, 0));
        s.Deliver(s.Value());
        s.Deliver(prepare, s.C);
        s.Deliver(s.Delete(), s.A, s.B);
        var configuration = s.C.Host!.Services.Terms.ConfigurationEpoch;
        s.Do(s.C, host => host.Replica.LearnAsync(s.Delete(), configuration, host.Replica.Erasures.Generation));
        s.Until("A erases the key", () => s.A.Disk.Content.Read(s.X) is null);
        var reply = s.Do(s.A, host => host.Replica.HandleCopyAsync(prepare, configuration));
        Expect(true, reply is Reply.Rejected, "A rejects the prepare");
    }

    /// <summary>It arrives well within the grace period, but its prepare succeeds only after that.</summary>
    private static void ARetryWaitsWhileItsKeyIsErased(TransactionScript s)
    {
        var increment = Change.Increment(s.World.NewId(), 1);
        s.Do(s.A, host => host.Store.ChangeAsync(s.X, increment, default).AsTask());
        s.Put(s.X, null);
        s.World.Loses = request => request is PeerRequest.Protocol { Request: Request.Prepare m } && m.Key == s.X;
        var owner = s.World.OwnerOf(s.X);
        var retry = s.Begin(s.World.Nodes.First(node => node != owner), host => host.Operations.Keys.ChangeAsync(
            s.X, host.Services.RetryDates.WithSentAfter(increment.RetriedAfter(100), host.Arrive()),
            host.Clock.Deadline));
        s.Until("the key is erased", () => s.World.Nodes.All(node => node.Disk.Content.Read(s.X)?.Entry is null));
        s.World.Loses = null;
        Expect(true, retry() is Outcome.Unknown { IsForgotten: true }, "the retry is forgotten");
    }

    /// <summary>The responsible node finds the row gone at one voter, and must not write the tombstone again.</summary>
    private static void AnotherEraserIsHalfDone(TransactionScript s)
    {
        var other = s.World.Nodes.First(node => node != s.World.OwnerOf(s.X));
        s.Put(s.X, 1);
        s.Put(s.X, null);
        s.Pass(s.World.Plan.Timing.Grace + 100);
        var erase = new Request.Erase(s.X, 1, other.Disk.Content.Read(s.X)!.Accepted);
        s.RaiseFloor(other);
        s.Deliver(erase, other);

        var hasCompared = false;
        s.World.DelaysReply = request => (hasCompared |= request is PeerRequest.Ballots) ? 1 : 0;
        s.Until("the responsible node compares the voters", () => hasCompared);
        s.Pass(100);
        s.Deliver(erase);
        Expect(0, s.World.Nodes.Count(node => node.Disk.Content.Read(s.X) is not null), "the voters with a row");
    }

    /// <summary>
    /// Every node's turn has come for every key, as after a stall. Each key is still left to its owner.
    /// </summary>
    private static void AllNodesAreLateWithExpiries(TransactionScript s)
    {
        var keys = Enumerable.Range(0, 100).Select(i => Key.From($"session{i}")).ToList();
        foreach (var key in keys) s.Put(key, 1, ttl: 1000);
        var prepares = s.World.Witness.Prepares.Count;
        foreach (var node in s.World.Nodes) node.Process!.Pause(4800);
        s.Until("all have expired", () => keys.TrueForAll(key => s.World.Witness.Latest(key)!.IsTombstone));
        prepares = s.World.Witness.Prepares.Count - prepares;
        Expect(true, prepares < keys.Count / 5, $"{prepares} prepares are few");
    }

    private static Request.Accept Value(this TransactionScript s) =>
        new(s.X, 1, new(999, s.A.Id, 1, 1), new(1, 9, Attempt.ValueOf(2), 0, 9, []));

    private static Request.Accept Delete(this TransactionScript s) =>
        new(s.X, 1, new(9999, s.A.Id, 1, 1), new(1, 10, null, 0, 10, []));

    private static void RaiseFloor(this TransactionScript s, params ShellNode[] nodes)
    {
        s.Deliver(new Request.Prepare(s.Y, 1, Floor), nodes);
        s.Deliver(new Request.Erase(s.Y, 1, Ballot.None), nodes);
    }

    /// <summary>C fetches a value that is below its floor. A and B confirm it, and their answers are slow.</summary>
    private static void HoldCopyBack(this TransactionScript s)
    {
        s.RaiseFloor(s.C);
        var held = 0;
        s.World.DelaysReply = request => request is PeerRequest.Ballots && ++held <= 2 ? CopyDelay : 0;
        s.Deliver(s.Value(), s.A, s.B);
        s.Until("C has asked both peers", () => held == 2);
        s.Pass(10);
    }

    private static void DeleteAndErase(this TransactionScript s)
    {
        s.Deliver(s.Delete());
        s.Until("C erases the key", () => s.C.Disk.Content.Read(s.X) is null);
    }

    private static void ExpectDeletedAfterTheCopy(this TransactionScript s)
    {
        s.Pass(CopyDelay);
        Expect(null, s.C.Disk.Content.Read(s.X)?.Entry?.Value, "the value at C");
    }
}
