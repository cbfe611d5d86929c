using OrleansKv.Consensus;
using static OrleansKv.Simulation.Shells.TransactionScript;

namespace OrleansKv.Simulation.Shells;

/// <summary>New keys of applications, at nodes without key grains (rules R110 and R122).</summary>
internal static class ShareScenarios
{
    public static readonly Dictionary<string, Action<TransactionScript>> All = new Action<TransactionScript>[]
    {
        AnApplicationsKeyNeedsNoPrepare, AnApplicationsKeyOutlastsAClear, AnErasedKeyBeginsAboveItsTombstone,
        AGuestTakesOverWithItsSecondWrite, NodesThatStopTogetherKeepTheirKeys, AWholeShareRaisesTheLevel,
    }.ToDictionary(scenario => scenario.Method.Name);

    /// <returns>Null if the scenario ends as it must.</returns>
    public static string? CheckTheme(int seed, string name) => Play(
        TransactionScript.Plan with
        {
            Seed = seed,
            HasGrains = false,
            HasFences = name != nameof(AWholeShareRaisesTheLevel),
            Timing = TransactionScript.Plan.Timing with { Grace = 2000 },
        },
        All[name]);

    /// <summary>Waits for the share terms.</summary>
    private static Key[] KeysOf(TransactionScript s, ShellNode owner)
    {
        s.Until("all have share terms", () =>
            s.World.Nodes.Select(node => node.Host!.Cluster).All(node => node.Share?.IsValid(node.Terms) == true));
        var keys = Enumerable.Range(0, 99).Select(i => Applications.Stored("shop", Key.From($"k{i}")));
        return [.. keys.Where(key => s.World.OwnerOf(key) == owner)];
    }

    /// <summary>Changes the key at A.</summary>
    /// <returns>The node that proposed it, and whether that was under a share term.</returns>
    private static (NodeId, bool) Put(TransactionScript s, Key key, int? value)
    {
        s.Put(key, value);
        s.Pass(20);
        var accepted = s.A.Disk.Content.Read(key)!.Accepted;
        return (accepted.Node, accepted.IsOfNewKey);
    }

    private static void AnApplicationsKeyNeedsNoPrepare(TransactionScript s)
    {
        foreach (var owner in s.World.Nodes) Expect((owner.Id, true), Put(s, KeysOf(s, owner)[0], 1), "a first write");
    }

    private static void AnApplicationsKeyOutlastsAClear(TransactionScript s)
    {
        var key = KeysOf(s, s.A)[0];
        var first = s.Put(key, 1);
        s.Clear();
        s.Pass(20);
        Expect((s.A.Id, true), Put(s, KeysOf(s, s.A)[1], 1), "a first write after the clear");
        Expect(("1", first + 1), (s.Get(key), s.Put(key, 2)), "the value from before the clear, and the next revision");
    }

    private static void AnErasedKeyBeginsAboveItsTombstone(TransactionScript s)
    {
        var key = KeysOf(s, s.B)[0];
        Put(s, key, 1);
        var deleted = s.Put(key, null);
        s.Until("it is erased", () => s.World.Nodes.All(node => node.Disk.Content.Read(key) is null));
        Expect(true, s.Put(key, 2) > deleted, "the revision has grown");
    }

    private static void AGuestTakesOverWithItsSecondWrite(TransactionScript s)
    {
        var keys = KeysOf(s, s.B)[..2];
        foreach (var key in keys) Put(s, key, 1);
        Expect((s.A.Id, false), Put(s, keys[0], 2), "a second write");
        Expect((s.B.Id, true), Put(s, keys[1], null), "a delete");
    }

    private static void NodesThatStopTogetherKeepTheirKeys(TransactionScript s)
    {
        var key = KeysOf(s, s.B)[0];
        foreach (var node in s.World.Nodes) node.Process!.Run(() => _ = node.Host!.PrepareToStopAsync());
        s.Until("all are stopping", () => s.A.Host!.Owners.Yielding == s.World.Voters);
        Expect((s.B.Id, true), Put(s, key, 1), "a first write");
    }

    private static void AWholeShareRaisesTheLevel(TransactionScript s)
    {
        Expect((s.A.Id, false), Put(s, KeysOf(s, s.A)[0], 1), "a first write below the level");
        var whole = new Request.PrepareShare(1, new(999, s.A.Id, 1, 0), s.World.Voters) { CoversApplications = true };
        s.Do(s.B, host => host.Replica.HandleAsync(whole, host.Cluster.Terms.ConfigurationEpoch));
        Expect(FeatureLevel.ApplicationShares, s.B.Disk.Content.Level, "the level after the promise");
    }
}
