using static OrleansKv.Simulation.Shells.TransactionScript;

namespace OrleansKv.Simulation.Shells;

/// <summary>
/// Keys go back and forth between two values, are renewed, deleted and erased, while watchers of several prefixes lag
/// and move between the nodes. Most of them skip renewals. Each must come to know the last values (R153, R154, R156).
/// </summary>
internal static class FleetRun
{
    private static readonly int?[] Values = [1, 1, 1, 2, null];

    /// <returns>Null if every watcher has learned every value.</returns>
    public static string? Check(int seed) => Play(FleetScenarios.Erasing with { Seed = seed }, ChangeAndCompare);

    private static void ChangeAndCompare(TransactionScript s)
    {
        var dice = s.World.Dice;
        string[] prefixes = ["", "", s.X.Text, s.Y.Text];
        var watchers = Enumerable.Range(0, 12)
            .Select(i => new WatchQuery(dice.Pick(prefixes), null, true, 300) { SkipRenewals = i % 4 != 0 })
            .Select(query => new FleetWatcher(s, query).At(s.C)).ToList();
        for (var step = 0; step < 100; step++)
        {
            var writes = Enumerable.Range(0, (int)dice.Between(1, 4))
                .Select(_ => s.BeginPut(dice.Pick([.. s.World.Keys]), dice.Pick(Values))).ToList();
            if (dice.Chance(0.3)) dice.Pick([.. watchers]).At(dice.Pick([.. s.World.Nodes]));
            if (dice.Chance(0.3)) dice.Pick([.. watchers]).Slowness = dice.Pick([0, 0, 5, 100]);
            foreach (var write in writes) write();
            if (dice.Chance(0.03)) s.Clear();
            if (dice.Chance(0.3)) Compare(s, watchers);
            if (dice.Chance(0.03)) s.Pass(3000);
        }
        Compare(s, watchers);
    }

    private static void Compare(TransactionScript s, List<FleetWatcher> watchers)
    {
        foreach (var key in s.World.Keys)
        {
            var value = s.Get(key);
            var concerned = watchers.FindAll(watcher => key.Text.StartsWith(watcher.Prefix, StringComparison.Ordinal));
            s.Until($"all know {key}={value}", () => concerned.All(one => one.Values.GetValueOrDefault(key) == value));
        }
    }
}
