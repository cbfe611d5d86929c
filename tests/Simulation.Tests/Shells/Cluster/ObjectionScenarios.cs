using OrleansKv.Storage;

namespace OrleansKv.Simulation.Shells;

/// <summary>
/// A node without a majority meets a disk that claims to know better: one from a test cluster, or a real one while the
/// node runs on an old copy (rules R186 and R187). <see cref="VoterChangeScenarios"/> runs them.
/// </summary>
internal static class ObjectionScenarios
{
    /// <summary>Milliseconds after which a node counts as isolated, and has forgotten an objection in memory.</summary>
    private const int AWhile = 6000;

    /// <summary>
    /// B is started once on a disk of a test cluster, which may have replaced the disk of A too. A third voter is down.
    /// </summary>
    public static void OneStartOnTestDisk(Stage stage, bool replacesAll, bool restartsA)
    {
        var key = stage.World.Keys[0];
        var disk = DivergedCopies.ReplacedInTestCluster(stage.World, stage['B'], replacesAll);
        stage.Write('A', key, 1);
        stage.Crash(stage.World.Plan.Voters == 2 ? "B" : "BC");
        StartBOn(stage, disk);
        if (restartsA) Restart(stage, "A");
        stage.Pass(AWhile);
        stage.Crash("B");
        stage['B'].Disk.PutBack();
        stage.Start("B");
        stage.Expect('B', key, 1);
        if (stage.World.Plan.Voters > 2) return;

        // The real disk has refuted the objection, so A may replace it when it is lost.
        stage.Pass(AWhile);
        stage.Crash("B");
        Restart(stage, "A");
        ReplaceDisk(stage, 'B');
        stage.Expect('B', key, 1);
    }

    /// <summary>B loses its disk while A runs. The operator tries a test cluster's disk before an empty one.</summary>
    public static void TestDiskIsTriedFirst(Stage stage)
    {
        var disk = DivergedCopies.ReplacedInTestCluster(stage.World, stage['B'], replacesAll: false);
        stage.Write('A', stage.World.Keys[0], 1);
        stage.Pass(AWhile);
        stage.Crash("B");
        StartBOn(stage, disk);
        stage.Pass(AWhile);
        stage.Crash("B");
        stage['B'].Disk.PutBack();
        ReplaceDisk(stage, 'B');
        stage.Expect('B', stage.World.Keys[0], 1);
    }

    /// <summary>An empty B has met a copy of A, and so contradicts the real A, which must still replace it.</summary>
    public static void EmptyDiskRemembersACopy(Stage stage)
    {
        var copy = stage['A'].Disk.Content.Copy();
        stage.Write('A', stage.World.Keys[0], 1);
        stage['B'].LoseDisk();
        StartAOn(stage, copy);
        stage.Start("B");
        stage.Pass(AWhile);
        stage.Crash("A");
        stage['A'].Disk.PutBack();
        stage.Start("A");
        stage.Pass(AWhile);
        ReplaceDisk(stage, 'B');
        stage.Expect('B', stage.World.Keys[0], 1);
    }

    /// <summary>The only witness against an old copy of A is a disk that has since been damaged.</summary>
    public static void DamagedDiskObjects(Stage stage)
    {
        var copy = stage['A'].Disk.Content.Copy();
        ReplaceDisk(stage, 'B');
        stage.Write('A', stage.World.Keys[0], 1);
        stage.Crash("B");
        stage['B'].Disk.Content.Commit(new() { Loss = "it is damaged" });
        StartAOn(stage, copy);
        stage.Start("B");
        ExpectRefusal(stage, restartsA: false);
    }

    /// <summary>
    /// A test cluster of B and C has removed A, and replaced the disk of B. That disk is started while C is down.
    /// </summary>
    public static void TestClusterHasRemovedARunningVoter(Stage stage)
    {
        var (key, b) = (stage.World.Keys[0], stage['B']);
        var disk = new MemoryStore(b.Id, stage.World.NewGuid(), stage.World.NewStart());
        var disks = new Dictionary<NodeId, Guid> { [b.Id] = disk.Identity.DiskId };
        disk.Commit(new() { Configuration = stage.Cluster.Begin(Stage.Set("BC"), disks).Finish() });
        stage.Write('A', key, 1);
        stage.Crash("BC");
        b.Disk.SetAsideFor(disk);
        stage.Start("B");
        stage.Pass(AWhile);
        stage.Start("C");
        stage.Expect('A', key, 1);
    }

    /// <summary>A is started on a test cluster's copy, and reaches only B, which objects and then stops.</summary>
    public static void OnlyObjectorStops(Stage stage)
    {
        var copies = DivergedCopies.Diverge(stage.World, [stage['A'], stage['B']], shrinks: false);
        stage.Write('A', stage.World.Keys[0], 1);
        stage.Pass(AWhile);
        stage.Crash("C");
        StartAOn(stage, copies[0]);
        stage.Crash("B");
        stage.Pass(AWhile);
        if (stage['A'].Host!.Services.Role.HasVote)
            throw new Violation(null, "a copy that no peer has confirmed votes");
    }

    /// <summary>A test cluster without a copy of A has added D, which greets A from its own address.</summary>
    public static void TestDiskGreetsAnIsolatedVoter(Stage stage)
    {
        var (key, d) = (stage.World.Keys[0], stage['D']);
        var disk = new MemoryStore(d.Id, stage.World.NewGuid(), stage.World.NewStart());
        var disks = new Dictionary<NodeId, Guid> { [d.Id] = disk.Identity.DiskId };
        disk.Commit(new() { Configuration = stage.Cluster.Begin(Stage.Set("ABCD"), disks).Finish() });
        stage.Write('A', key, 1);
        stage.Crash("BCD");
        stage.World.StartCopy(d, disk);
        stage.Pass(AWhile);
        if (stage.Cluster.ConfigurationEpoch > 1) throw new Violation(null, "the test cluster's voters are adopted");
        stage.Start("B");
        stage.Expect('A', key, 1);
    }

    /// <summary>A is put back from before the disk of B was replaced. Then B is emptied.</summary>
    /// <param name="level">The feature level of the copy, which may be from before an upgrade.</param>
    public static void OldCopyMeetsNewDisk(Stage stage, int level, bool restartsA)
    {
        var copy = stage['A'].Disk.Content.Copy();
        copy.Level = level;
        ReplaceDisk(stage, 'B');
        stage.Write('A', stage.World.Keys[0], 1);
        StartAOn(stage, copy);
        ExpectThatAReplacesNothing(stage, restartsA);
    }

    /// <summary>The old copy already votes beside an empty B when the real disk of B shows up for a moment.</summary>
    public static void ObjectionToAVotingCopy(Stage stage)
    {
        var copy = stage['A'].Disk.Content.Copy();
        ReplaceDisk(stage, 'B');
        stage.Write('A', stage.World.Keys[0], 1);
        stage['B'].LoseDisk();
        stage.Start("B");
        StartAOn(stage, copy);
        stage.Crash("B");
        stage['B'].Disk.PutBack();
        stage.Start("B");
        ExpectThatAReplacesNothing(stage, restartsA: false);
    }

    /// <summary>The disk that A had before its replacement is put back. It learns that from B, and restarts.</summary>
    public static void ReplacedDiskComesBack(Stage stage)
    {
        ReplaceDisk(stage, 'A');
        var replaced = stage['A'].Disk.Former!;
        stage.Write('A', stage.World.Keys[0], 1);
        StartAOn(stage, replaced);
        ExpectThatAReplacesNothing(stage, restartsA: true);
    }

    /// <summary>Expects a refusal, and that nothing is lost once the real folders are back.</summary>
    private static void ExpectThatAReplacesNothing(Stage stage, bool restartsA)
    {
        ExpectRefusal(stage, restartsA);
        stage.Crash("AB");
        foreach (var name in "AB") stage[name].Disk.PutBack();
        stage.Start("AB");
        stage.Expect('A', stage.World.Keys[0], 1);
    }

    private static void ExpectRefusal(Stage stage, bool restartsA)
    {
        stage.Pass(AWhile);
        stage['B'].LoseDisk();
        if (restartsA) Restart(stage, "A");
        stage.Start("B");
        stage.Pass(AWhile);
        foreach (var at in "AB")
            if (stage.TryBegin(at, new(Replace: Stage.Set("B"))) is var refusal
                && refusal?.Contains("A may be outdated", StringComparison.Ordinal) != true)
                throw new Violation(null, $"an outdated disk answers a replacement with: {refusal ?? "it has begun"}");
    }

    /// <summary>Starts B, which is down, once A counts as isolated.</summary>
    private static void StartBOn(Stage stage, MemoryStore disk)
    {
        stage.Pass(AWhile);
        stage['B'].Disk.SetAsideFor(disk);
        DivergedCopies.GreetBeforeOpening(stage.World, disk);
        stage.Start("B");
    }

    private static void StartAOn(Stage stage, MemoryStore disk)
    {
        stage.Crash("A");
        stage['A'].Disk.SetAsideFor(disk);
        stage.Start("A");
        stage.Pass(AWhile);
    }

    private static void ReplaceDisk(Stage stage, char name)
    {
        stage[name].LoseDisk();
        stage.Start($"{name}");
        stage.Begin(name, new(Replace: Stage.Set($"{name}")));
        stage.UntilVoters("AB");
    }

    private static void Restart(Stage stage, string names)
    {
        stage.Crash(names);
        stage.Start(names);
    }
}
