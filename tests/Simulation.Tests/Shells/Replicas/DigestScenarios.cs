using OrleansKv.Backups;
using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using static OrleansKv.Simulation.Shells.TransactionScript;

namespace OrleansKv.Simulation.Shells;

/// <summary>Counts by the census, and backups in blocks, while the replicas differ (rules R129 and R140).</summary>
internal static class DigestScenarios
{
    public static readonly Dictionary<string, Action<TransactionScript>> All = new Action<TransactionScript>[]
    {
        ACensusCountsARange, OneReplicaIsNoCensus, DifferentTombstonesAreNoCensus, ALockIsNoCensus,
        ABlockHasTheLastWrite, ABlockResolvesALock,
    }.ToDictionary(scenario => scenario.Method.Name);

    /// <returns>Null if the scenario ends as it must.</returns>
    public static string? CheckTheme(int seed, string name) => Play(TransactionScript.Plan with { Seed = seed }, s =>
    {
        s.World.HidesChanges = true; // no catch-up
        All[name](s);
    });

    private static void ACensusCountsARange(TransactionScript s)
    {
        foreach (var name in (string[])["a", "m1", "m2", "m3", "y", "z"]) s.Put(Key.From(name), 1);
        foreach (var name in (string[])["m3", "y"]) s.Put(Key.From(name), null);
        s.Pass(20);
        Expect((4, 2), (Count(s, ""), Count(s, "m")), "all keys, and those of a prefix");
        s.Clear();
        s.Put(s.X, 1);
        s.Pass(20);
        Expect(1, Count(s, ""), "the keys after a clear");
    }

    private static void OneReplicaIsNoCensus(TransactionScript s)
    {
        Store(s, s.X, 1, value: 1, s.B, s.C);
        Store(s, s.Y, 1, value: 1, s.B, s.C);
        Store(s, s.World.Keys[2], 1, value: 1, s.A);
        Expect(2, Count(s, ""), "the keys that B and C agree on");
    }

    /// <summary>The value is chosen, and a later read through B and C returns it.</summary>
    private static void DifferentTombstonesAreNoCensus(TransactionScript s)
    {
        Store(s, s.X, 1, value: null, s.A, s.B, s.C);
        Store(s, s.X, 2, value: 1, s.A, s.C);
        Store(s, s.X, 3, value: null, s.A);
        Expect(null, Count(s, ""), "the count");
    }

    private static void ALockIsNoCensus(TransactionScript s)
    {
        s.Committed(s.X, 1);
        s.Pass(20);
        Expect(null, Count(s, ""), "the count while a new key is committed and not released");
    }

    private static void ABlockHasTheLastWrite(TransactionScript s)
    {
        Store(s, s.X, 1, value: 1, s.A, s.B, s.C);
        Store(s, s.X, 2, value: 2, s.B, s.C);
        Expect("2", Saved(s), "the value in the backup");
    }

    private static void ABlockResolvesALock(TransactionScript s)
    {
        s.Put(s.X, 1);
        s.Committed(s.X, 2);
        s.Pass(20);
        Expect("2", Saved(s), "the value in the backup");
    }

    private static void Store(TransactionScript s, Key key, int revision, int? value, params ShellNode[] nodes)
    {
        var change = new AppliedChange(s.World.NewId(), revision, false, 0);
        var entry = new Entry(1, revision, value is { } n ? Attempt.ValueOf(n) : null, 0, revision - 1, [change]);
        s.Deliver(new Request.Accept(key, 1, new(999, s.C.Id, 1, revision), entry), nodes);
    }

    private static long? Count(TransactionScript s, string prefix) =>
        s.Do(s.A, host => host.Services.QuorumPages.TryCountAllAsync(KeySelection.Of(new(prefix, null, 1))));

    /// <summary>The prefix keeps the slots of transactions out of the page.</summary>
    private static string? Saved(TransactionScript s)
    {
        var page = s.Do(s.A, host => host.Store.ReadSnapshotAsync(s.X.Text, null, 9, default).AsTask());
        return TransactionHistory.TextOf(((SnapshotPage.Read)page).Records.Decode().Single().Value);
    }
}
