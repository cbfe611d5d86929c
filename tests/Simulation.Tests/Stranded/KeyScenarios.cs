using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.Simulation.Shells;
using static OrleansKv.Simulation.Shells.TransactionScript;

namespace OrleansKv.Simulation.Stranded;

/// <summary>Stranded writes of ordinary keys (rules R25, R162 and R168).</summary>
internal static class KeyScenarios
{
    public static readonly (int Voters, Action<Stage> Play)[] All =
    [
        (3, AStrandedExpiryLeavesALaterPut), (3, AStrandedExpiryLeavesANewLease), (3, OutdatedSizesRefuseNothing),
        (3, ASettledPutNeverReturns), (3, ASettledNewKeyNeverReturns), (3, ASettledDeleteNeverReturns),
        (3, ASettledTransactionNeverReturns), (3, APlainReadSettlesNothing), (3, ADeleteThatAReadShowedIsFinal),
    ];

    private static readonly Key X = Key.From("k0");
    private static readonly Key Y = Key.From("k1");

    private static void AStrandedExpiryLeavesALaterPut(Stage stage)
    {
        stage.Write('A', X, 1);
        OutliveAStrandedExpiry(stage, Put(stage, 3));
    }

    private static void AStrandedExpiryLeavesANewLease(Stage stage) => OutliveAStrandedExpiry(
        stage, Put(stage, 3) with { Condition = Condition.Absent, TimeToLive = TimeSpan.FromHours(1) });

    private static void OutliveAStrandedExpiry(Stage stage, Change later)
    {
        stage.Strand(X, host => host.ProposeAsync(X, Put(stage, 2) with { TimeToLive = TimeSpan.FromSeconds(1) }));
        var acknowledged = stage.Ask('B', host => host.ProposeAsync(X, later)) as Outcome.Committed;
        Expect(stage['A'].Disk.Content.Read(X)!.Entry!.Revision, acknowledged?.Revision, "the later put's revision");
        stage.Pass(Stranding.AWhile);

        // As behind a backlog, A expires the key before its catch-up comes to it.
        stage.World.Loses = request => request is Replication.Peers.PeerRequest.Changes;
        stage.Return();
        stage.Until("A has dealt with its value", () => stage['A'].Host!.Replica.ReadLocal(X)!.Value
            is var held && !Attempt.ValueOf(2).Equals(held));
        stage.Expect('B', X, 3);
    }

    private static void OutdatedSizesRefuseNothing(Stage stage)
    {
        Key[] keys = [X, .. Enumerable.Range(0, 10).Select(i => Key.From($"other{i}"))];
        var large = new Value(new byte[2000], Value.Binary);
        stage.Ask('A', host => host.ProposeAsync(X, Change.Set(stage.World.NewId(), large)));
        Expect(true, stage.Ask('A', host => stage.TransactAsync(host, keys)) is Outcome.TooLong, "too large");
        stage.Crash("A");
        stage.Write('B', X, 1);
        stage.World.HidesChanges = true;
        stage.Return();
        var result = stage.Ask('A', host => stage.TransactAsync(host, keys));
        Expect(true, result is Outcome.Committed, $"a small transaction ends as {result}");
    }

    /// <summary>A has missed the value, and only B has its tombstone, so "absent" is not chosen yet.</summary>
    private static void ADeleteThatAReadShowedIsFinal(Stage stage)
    {
        stage.World.HidesChanges = true;
        stage.Crash("A");
        stage.Write('B', X, 1);
        var row = stage['B'].Disk.Content.Read(X)!;
        var tombstone = Batch.Apply(row.Entry!, [new(Change.Delete(stage.World.NewId()), 0)]).Entry;
        stage.Deliver(new Request.Accept(X, tombstone.Epoch, row.Accepted.Next(), tombstone), "B");
        stage.Crash("BC");
        stage.Start("AB");
        stage.Expect('A', X, null);
        stage.Crash("B");
        stage.Start("C");
        stage.Expect('C', X, null);
    }

    private static void ASettledPutNeverReturns(Stage stage) => Settle(stage, 1, Put(stage, 2));

    private static void ASettledNewKeyNeverReturns(Stage stage) => Settle(stage, null, Put(stage, 2));

    private static void ASettledDeleteNeverReturns(Stage stage) => Settle(stage, 1, Change.Delete(stage.World.NewId()));

    private static void Settle(Stage stage, int? before, Change stranded)
    {
        if (before is not null) stage.Write('A', X, before);
        stage.Pass(100);
        stage.Strand(X, host => host.ProposeAsync(X, stranded));
        ExpectSettled(stage, before);
        stage.Return();
        stage.Expect('A', X, before);
    }

    /// <summary>The keys are locked at all replicas, and only A has the commit record.</summary>
    private static void ASettledTransactionNeverReturns(Stage stage)
    {
        var key = Enumerable.Range(0, 100).Select(i => Key.From($"t{i}"))
            .First(key => stage.World.OwnerOf(key) == stage['B']);
        stage.StrandTransaction([key, Y]);
        var read = stage.Ask('B', host => host.Store.GetAsync(key, Consistency.Settled, default).AsTask());
        Expect(true, read is ReadResult.Absent, $"a settled read shows {read}");

        // Without C, the next majority includes A's commit record.
        stage.Crash("C");
        stage.Return();
        stage.Expect('A', key, null);
        stage.Expect('A', Y, null);
    }

    /// <summary>The survivors cannot seal (rule R190). Shows that these scenarios do strand their writes.</summary>
    private static void APlainReadSettlesNothing(Stage stage)
    {
        stage.Strand(X, host => host.ProposeAsync(X, Put(stage, 2)));
        stage.World.Loses = request => request is PeerRequest.Protocol(Request.Seal);
        stage.Expect('B', X, null);
        stage.Return();
        stage.Expect('B', X, 2);
    }

    private static void ExpectSettled(Stage stage, int? number)
    {
        var read = stage.Ask('B', host => host.Store.GetAsync(X, Consistency.Settled, default).AsTask());
        Expect(false, read is ReadResult.Unavailable, $"a settled read ends as {read}");
        Expect(number is { } value ? Attempt.ValueOf(value) : null, (read as ReadResult.Found)?.Value, "its value");
    }

    private static Change Put(Stage stage, int number) => Change.Set(stage.World.NewId(), Attempt.ValueOf(number));
}
