using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Simulation.Shells;

/// <summary>When a disk of an older release enters today's feature level, and what it does before (R146).</summary>
internal static class UpgradeScenarios
{
    private const int OldLevel = 4;

    /// <summary>Milliseconds in which a node would have entered the level many times over.</summary>
    private const int AWhile = 4000;

    /// <summary>One node is upgraded among older ones, which keep serving until the second one is.</summary>
    public static void AmongOlderNodes(Stage stage)
    {
        var key = Begin(stage, "ABC");
        Upgrade(stage, "A");
        ExpectWaiting(stage, 'A', ProblemCodes.OlderNodes);
        stage.Write('B', key, 2);
        Upgrade(stage, "B");
        stage.Expect('A', key, 2);
        stage.Until("A reports C", () => stage['A'].Host!.Status.ProblemCode == ProblemCodes.OlderNodes);
        stage.Write('A', key, 3);
        Upgrade(stage, "C");
        stage.Until("C serves", () => stage['C'].Host!.IsReady);
        stage.Crash("A");
        stage.Expect('C', key, 3);
    }

    /// <summary>
    /// B runs 0.6 and still serves C, which is older and would ignore what level 5 has added. So B does not count.
    /// </summary>
    public static void ThreeReleases(Stage stage)
    {
        var key = Begin(stage, "ABC");
        Restart(stage, "B", Release.PreviousAtLevel4);
        stage.Crash("C");
        Upgrade(stage, "A");
        ExpectWaiting(stage, 'A', ProblemCodes.NoMajority);
        Restart(stage, "C", Release.Older);
        ExpectWaiting(stage, 'A', ProblemCodes.OlderNodes);
        stage.Write('C', key, 2);
        Restart(stage, "C", Release.PreviousAtLevel4);
        stage.Expect('A', key, 2);
    }

    /// <summary>A majority of 0.6 would answer a node without a vote, which must not ask it.</summary>
    public static void WaitsBesideAMajority(Stage stage)
    {
        Begin(stage, "ABCDE");
        Restart(stage, "BCD", Release.PreviousAtLevel4);
        stage.Crash("E");
        Upgrade(stage, "A");
        ExpectWaiting(stage, 'A', ProblemCodes.NoMajority);
    }

    /// <summary>A was down when B entered level 5 under 0.6, and C is gone for good.</summary>
    public static void BesideThePreviousRelease(Stage stage)
    {
        var key = Begin(stage, "ABC");
        stage.Crash("C");
        Restart(stage, "B", Release.Previous);
        Upgrade(stage, "A");
        stage.Expect('A', key, 1);
    }

    /// <summary>A has entered the level, but B was rolled back before it did. A is down, and nothing worse.</summary>
    public static void EnteredAlone(Stage stage)
    {
        var key = Begin(stage, "ABC");
        Restart(stage, "A", Release.Today);
        foreach (var release in new[] { Release.Older, Release.PreviousAtLevel4 })
        {
            Restart(stage, "B", release);
            stage.Write('C', key, 2);
            stage.Pass(AWhile);
            if (stage['A'].Host!.Status is not { Ready: false, ProblemCode: ProblemCodes.OlderNodes })
                throw new Violation(null, "A serves while an older release commits, or does not name it");
        }
        Upgrade(stage, "B");
        stage.Expect('A', key, 2);
    }

    /// <summary>The only old voter waits for the new ones while they run, and cancels when they are gone.</summary>
    public static void DuringAChange(Stage stage)
    {
        var key = Begin(stage, "ABCD");
        stage.World.Loses = request => request is PeerRequest.Highest or PeerRequest.Heads { Seal: not null };
        stage.Begin('A', VoterChange.To(Stage.Set("ABC")));
        stage.Until("all know of the change", () => "BC".All(name => stage[name].Host!.Cluster.Node.HasVote));
        Upgrade(stage, "A");
        ExpectWaiting(stage, 'A', ProblemCodes.OlderNodes);
        stage.Crash("BC");
        stage.UntilVoters("A");
        stage.Expect('A', key, 1);
    }

    /// <summary>One of two disks is lost, and the older release has left an empty store in its place.</summary>
    public static void OneOfTwo(Stage stage)
    {
        var key = Begin(stage, "AB");
        Upgrade(stage, "A");
        ExpectWaiting(stage, 'A', ProblemCodes.OlderNodes);
        stage['B'].LoseDisk();
        Upgrade(stage, "B");
        stage.Begin('B', new(Replace: Stage.Set("B")));
        stage.UntilVoters("AB");
        stage.Expect('B', key, 1);
    }

    /// <summary>Starts today's release on the disks of an older one.</summary>
    public static void Upgrade(Stage stage, string names) => Restart(stage, names, Release.Today, OldLevel);

    /// <returns>A key that the older release has set to 1.</returns>
    private static Key Begin(Stage stage, string names)
    {
        Restart(stage, names, Release.Older);
        stage.Write('A', stage.World.Keys[0], 1);
        return stage.World.Keys[0];
    }

    private static void Restart(Stage stage, string names, Release release, int level = FeatureLevel.Latest)
    {
        foreach (var node in names.Select(name => stage[name]))
        {
            if (node.Process is not null) node.Crash();
            node.Release = release;
            node.Disk.Content.Level = level;
        }
        stage.Start(names);
        stage.Pass(1000);
    }

    private static void ExpectWaiting(Stage stage, char name, string code)
    {
        var (key, disk) = (stage.World.Keys[0], stage[name].Disk.Content);
        stage.Pass(AWhile);
        if (disk.Level != OldLevel) throw new Violation(null, $"the older release cannot open the disk of {name}");
        if (stage[name].Host!.Cluster.Node.HasVote) throw new Violation(null, $"{name} votes with an older disk");
        if (stage[name].Host!.Status is var status && status.ProblemCode != code)
            throw new Violation(null, $"{name} reports that {status.Problem}");
        foreach (var consistency in Enum.GetValues<Consistency>())
            if (stage.Ask(name, host => host.Store.GetAsync(key, consistency, default).AsTask())
                is not ReadResult.Unavailable and var read)
                throw new Violation(key, $"{name} reads {read} with an older disk");
        var change = Change.Delete(stage.World.NewId());
        if (stage.Ask(name, host => host.Store.ChangeAsync(key, change, default).AsTask())
            is not WriteResult.NotApplied and var written)
            throw new Violation(key, $"a write at {name} ends as {written}");
    }
}
