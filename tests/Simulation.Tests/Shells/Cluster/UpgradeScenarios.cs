using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Simulation.Shells;

/// <summary>When a disk of an older release enters today's feature level, and what it does before (R146).</summary>
internal static class UpgradeScenarios
{
    private const int OldLevel = FeatureLevel.Oldest - 1;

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

    /// <summary>The first node of a rolling update goes back to the older release, and serves there again.</summary>
    public static void RollingUpdateIsUndone(Stage stage)
    {
        var key = Begin(stage, "ABC");
        Upgrade(stage, "A");
        stage.Write('B', key, 2);
        ExpectWaiting(stage, 'A', ProblemCodes.OlderNodes);
        stage.Crash("C");
        ExpectWaiting(stage, 'A', ProblemCodes.NoMajority);
        Restart(stage, "A", isOlder: true);
        stage.Expect('A', key, 2);
    }

    /// <summary>A returns when only one upgraded node is up. Its older disk must not copy that node's rows.</summary>
    public static void LateDisk(Stage stage)
    {
        var key = Begin(stage, "ABCDE");
        stage.Crash("ABCDE");
        Upgrade(stage, "BCD");
        stage.Write('B', key, 2);
        stage.Crash("CD");
        var before = stage['A'].Disk.Content.LastChange;
        Upgrade(stage, "A");
        ExpectWaiting(stage, 'A', ProblemCodes.NoMajority);
        if (stage['A'].Disk.Content.LastChange != before) throw new Violation(key, "an older disk stores new rows");
        Upgrade(stage, "E");
        stage.Expect('A', key, 2);
    }

    /// <summary>A copy from before the upgrade is put back. It has no vote, but its node serves its clients.</summary>
    public static void OutdatedOlderDisk(Stage stage)
    {
        var key = Begin(stage, "ABC");
        var copy = stage['A'].Disk.Content.Copy();
        Upgrade(stage, "ABC");
        stage.Write('A', key, 2);
        stage['A'].GoBackward(copy);
        Upgrade(stage, "A");
        stage.Pass(AWhile);
        var read = stage.Ask('A', host => host.Store.GetAsync(key, Consistency.Linearizable, default).AsTask());
        if (stage['A'].Host!.NoVoteReason is null || !Attempt.ValueOf(2).Equals((read as ReadResult.Found)?.Value))
            throw new Violation(key, $"the copy reads {read}, and reports that {stage['A'].Host!.Status.Problem}");
    }

    /// <summary>A has entered the level, but B was rolled back before it did. A is down, and nothing worse.</summary>
    public static void EnteredAlone(Stage stage)
    {
        var key = Begin(stage, "ABC");
        Restart(stage, "A", isOlder: false);
        stage.Write('C', key, 2);
        stage.Pass(AWhile);
        if (stage['A'].Host!.Status is not { Ready: false, ProblemCode: ProblemCodes.OlderNodes })
            throw new Violation(null, "A serves while an older release commits, or does not name it");
        Upgrade(stage, "B");
        stage.Expect('A', key, 2);
    }

    /// <summary>The only old voter waits for the new ones while they run, and cancels when they are gone.</summary>
    public static void DuringAChange(Stage stage)
    {
        var key = Begin(stage, "ABCD");
        stage.World.Loses = request => request is PeerRequest.Highest or PeerRequest.Heads { Seal: not null };
        stage.Begin('A', VoterChange.To(Stage.Set("ABC")));
        stage.Until("all know of the change", () => "BC".All(name => stage[name].Host!.Services.Role.HasVote));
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
    public static void Upgrade(Stage stage, string names) => Restart(stage, names, isOlder: false, OldLevel);

    /// <returns>A key that the older release has set to 1.</returns>
    private static Key Begin(Stage stage, string names)
    {
        Restart(stage, names, isOlder: true);
        stage.Write('A', stage.World.Keys[0], 1);
        return stage.World.Keys[0];
    }

    private static void Restart(Stage stage, string names, bool isOlder, int level = FeatureLevel.Latest)
    {
        foreach (var node in names.Select(name => stage[name]))
        {
            if (node.Process is not null) node.Crash();
            node.IsOlder = isOlder;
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
        if (stage[name].Host!.Services.Role.HasVote) throw new Violation(null, $"{name} votes with an older disk");
        if (stage[name].Host!.Status is var status && status.ProblemCode != code)
            throw new Violation(null, $"{name} reports that {status.Problem}");
        foreach (var consistency in Enum.GetValues<Consistency>())
            if (stage.Ask(name, host => host.Store.GetAsync(key, consistency, default).AsTask())
                is not ReadResult.Unavailable and var read)
                throw new Violation(key, $"{name} reads {read} with an older disk");
        var change = Change.Delete(stage.World.NewId());
        if (stage.Ask(name, host => host.Store.ChangeAsync(key, change, default).AsTask())
            is not Outcome.NotApplied and var written)
            throw new Violation(key, $"a write at {name} ends as {written}");
    }
}
