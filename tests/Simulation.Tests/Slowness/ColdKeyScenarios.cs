using OrleansKv.Consensus;
using OrleansKv.Simulation.Shells;
using static OrleansKv.Simulation.Shells.TransactionScript;

namespace OrleansKv.Simulation.Slowness;

/// <summary>Keys that are not in memory (rule R158). X is the cold key, and Y is the hot one.</summary>
internal static class ColdKeyScenarios
{
    private const int ReadTime = 60;

    public static readonly Dictionary<string, Action<TransactionScript>> All = new Action<TransactionScript>[]
    {
        EveryRequestFetchesItsRowFirst, AHotKeyPassesAColdOne, AnAcceptFollowsOneThatWaits, AllDisksHangOnReads,
    }.ToDictionary(scenario => scenario.Method.Name);

    /// <summary>Runs a scenario with silos and without them.</summary>
    /// <returns>Null if it ends as it must.</returns>
    public static string? CheckTheme(int seed, string name) =>
        Play(TransactionScript.Plan with { Seed = seed, HasGrains = true }, All[name])
        ?? Play(TransactionScript.Plan with { Seed = seed, HasGrains = false }, All[name]);

    private static void EveryRequestFetchesItsRowFirst(TransactionScript script)
    {
        foreach (var node in script.World.Nodes)
        {
            var value = node.Id.Number;
            Evict(script, ReadTime);
            var put = script.World.NewPut() with { Value = Attempt.ValueOf(value) };
            var written = script.Do(node, host => host.Store.ChangeAsync(script.X, put, default).AsTask());
            Expect(true, written is Outcome.Committed, "the put succeeds");
            foreach (var consistency in new[] { Consistency.Linearizable, Consistency.Local })
            {
                Evict(script, ReadTime);
                var read = script.Do(node, host => host.Store.GetAsync(script.X, consistency, default).AsTask());
                Expect($"{value}", TransactionHistory.TextOf((read as ReadResult.Found)?.Value), "the value");
            }
            Evict(script, ReadTime);
            var transacted = script.Transact(node, _ => Task.FromResult<int[]>([0, 0]))();
            Expect(true, transacted is Outcome.Committed, "the transaction commits");
        }
    }

    private static void AHotKeyPassesAColdOne(TransactionScript script)
    {
        script.Put(script.Y, 1);
        Evict(script, ReadTime);
        var began = script.World.Now;
        var cold = script.BeginPut(script.X, 1);
        script.Put(script.Y, 2);
        Expect("2", script.Get(script.Y), "the hot key");
        Expect(true, script.World.Now - began < ReadTime, "the hot key has waited for no read");
        Expect(true, cold() is Outcome.Committed, "the put of the cold key succeeds");
    }

    /// <summary>
    /// A get brings the row into memory between two accepts. The second must still wait for the first.
    /// </summary>
    private static void AnAcceptFollowsOneThatWaits(TransactionScript script)
    {
        script.Put(script.X, 1);
        Evict(script, ReadTime);
        var row = script.C.Disk.Content.Read(script.X)!;
        var first = Accept(row.Accepted.Next());
        script.Pass(ReadTime / 4);
        script.C.Disk.ColdKeys.Clear();
        var second = Accept(row.Accepted.Next().Next());
        Expect(true, first() is Reply.Acceptance && second() is Reply.Acceptance, "both accepts are stored");

        Func<Reply> Accept(Ballot ballot) => script.Begin(script.C, host => host.Replica.HandleCopyAsync(
            new Request.Accept(script.X, row.Entry!.Epoch, ballot, row.Entry), host.Services.Terms.ConfigurationEpoch));
    }

    private static void AllDisksHangOnReads(TransactionScript script)
    {
        script.Put(script.X, 1);
        Evict(script, readTime: 60_000);
        var timing = script.World.Plan.Timing;
        var latest = script.World.Now + timing.Operation + (3 * timing.Round);
        // If the sender gives up on the owner, no other node can read the row to find out what happened.
        Expect(true, script.BeginPut(script.X, 2)() is Outcome.NotApplied or Outcome.Unknown, "the put fails");
        Expect(true, script.World.Now <= latest, "the put ends in time");
        Expect(true, script.Read(script.X) is ReadResult.Unavailable, "the get is refused");
        script.Put(script.Y, 3);
        Expect("3", script.Get(script.Y), "the hot key");
    }

    /// <summary>Lets the requests in flight end, and then evicts X from the memory of all nodes.</summary>
    private static void Evict(TransactionScript script, long readTime)
    {
        script.Pass(1000);
        foreach (var node in script.World.Nodes)
        {
            node.Disk.ReadTime = readTime;
            node.Disk.ColdKeys.Add(script.X);
        }
    }
}
