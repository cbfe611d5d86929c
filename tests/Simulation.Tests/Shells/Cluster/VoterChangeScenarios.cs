using OrleansKv.Consensus;
using OrleansKv.Replication;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Reconfiguring;
using OrleansKv.Storage;

namespace OrleansKv.Simulation.Shells;

/// <summary>
/// What random trouble finds too rarely, or catch-up usually hides, of the rules by which voters are changed (R71 to
/// R78). Each scenario passes with the rules as they are; the negative controls name those that they fail.
/// </summary>
internal static class VoterChangeScenarios
{
    public static readonly IReadOnlyDictionary<string, (int Voters, Action<Stage> Play)> All =
        new Dictionary<string, (int, Action<Stage>)>
        {
            ["rivals"] = (5, stage => Rivals(stage, Rivalry.OverValue)),
            ["rivals-erased"] = (5, stage => Rivals(stage, Rivalry.Erased)),
            ["rivals-share"] = (5, stage => Rivals(stage, Rivalry.UnderShareTerm)),
            ["without-catch-up"] = (3, WithoutCatchUp),
            ["both-sets"] = (3, BothSets),
            ["erase-then-cancel"] = (3, EraseThenCancel),
            ["old-copy-after-cancel"] = (3, OldCopyAfterCancel),
            ["old-copy-before-cancel"] = (3, OldCopyBeforeCancel),
            ["old-copy-of-new-disk"] = (3, OldCopyOfNewDisk),
            ["used-disk"] = (3, UsedDisk),
            ["late-cancel"] = (3, LateCancel),
            ["new-voters-die"] = (1, NewVotersDie),
            ["restart-after-long-step"] = (1, RestartAfterLongStep),
            ["unfinished-decision"] = (5, UnfinishedDecision),
            ["unlisted"] = (3, Unlisted),
            ["one-of-two"] = (2, OneOfTwo),
            ["dead-before-upgrade"] = (3, DeadBeforeUpgrade),
            ["begun-by-release"] = (3, BegunByRelease),
            ["busy-nodes-leave"] = (3, BusyNodesLeave),
            ["changes-behind-copy"] = (1, FillScenarios.ChangesBehindTheCopy),
            ["recent-key-copied"] = (3, FillScenarios.RecentKeyIsCopied),
            ["same-keys"] = (3, FillScenarios.SameKeysUnderOtherBallots),
            ["equal-digests"] = (3, FillScenarios.EqualDigests),
            ["recent-key-handed-over"] = (3, FillScenarios.RecentKeyIsHandedOver),
            ["old-key-handed-over"] = (3, FillScenarios.OldKeyIsHandedOver),
            ["among-older-nodes"] = (3, UpgradeScenarios.AmongOlderNodes),
            ["rolling-update-undone"] = (3, UpgradeScenarios.RollingUpdateIsUndone),
            ["late-disk"] = (5, UpgradeScenarios.LateDisk),
            ["outdated-older-disk"] = (3, UpgradeScenarios.OutdatedOlderDisk),
            ["entered-alone"] = (3, UpgradeScenarios.EnteredAlone),
            ["upgrade-during-change"] = (1, UpgradeScenarios.DuringAChange),
            ["upgrade-one-of-two"] = (2, UpgradeScenarios.OneOfTwo),
            ["cleared-copy"] = (3, RecoveryScenarios.ClientsOfClearedCopy),
            ["cleared-copy-stops"] = (3, RecoveryScenarios.ClearedCopyStops),
            ["copy-of-whole-cluster"] = (3, RecoveryScenarios.CopyOfWholeCluster),
            ["copy-with-other-voters"] = (3, RecoveryScenarios.CopyWithOtherVoters),
            ["copy-of-replaced-disk"] = (3, RecoveryScenarios.CopyOfReplacedDisk),
            ["two-copies"] = (3, RecoveryScenarios.TwoCopiesBesideOneVoter),
            ["disk-of-test-cluster"] = (5, RecoveryScenarios.DiskAddedInTestCluster),
            ["stale-majority"] = (3, RecoveryScenarios.StaleMajority),
            ["one-new-voter-left"] = (3, RecoveryScenarios.OneNewVoterIsLeft),
            ["removed-nodes-return"] = (3, RecoveryScenarios.RemovedNodesReturn),
            ["restored-machine"] = (3, RecoveryScenarios.MachineIsRestoredWithItsClusterFile),
            ["outdated-voter"] = (5, RecoveryScenarios.OldDiskMeetsOutdatedVoter),
            ["old-disk-greets"] = (3, RecoveryScenarios.OldDiskGreetsAgain),
            ["removed-nodes-object"] = (3, RecoveryScenarios.RemovedNodesObject),
            ["dead-node-listed"] = (3, stage => RecoveryScenarios.DeadNodeStaysListed(stage, false)),
            ["dead-node-listed-restart"] = (3, stage => RecoveryScenarios.DeadNodeStaysListed(stage, true)),
            ["new-voter-dies"] = (3, stage => RecoveryScenarios.NewVoterDies(stage, false)),
            ["new-voter-dies-restart"] = (3, stage => RecoveryScenarios.NewVoterDies(stage, true)),
            ["old-copy-beside-empty-disk"] = (3, RecoveryScenarios.OldCopyBesideEmptyDisk),
            ["last-voter-dies"] = (3, RecoveryScenarios.LastVoterDiesAtTheEnd),
            ["test-disk"] = (2, stage => ObjectionScenarios.OneStartOnTestDisk(stage, false, false)),
            ["test-disk-restart"] = (2, stage => ObjectionScenarios.OneStartOnTestDisk(stage, false, true)),
            ["test-disks-restart"] = (2, stage => ObjectionScenarios.OneStartOnTestDisk(stage, true, true)),
            ["test-disk-of-three"] = (3, stage => ObjectionScenarios.OneStartOnTestDisk(stage, false, false)),
            ["test-disk-of-three-restart"] = (3, stage => ObjectionScenarios.OneStartOnTestDisk(stage, false, true)),
            ["test-disk-tried-first"] = (2, ObjectionScenarios.TestDiskIsTriedFirst),
            ["test-disk-greets"] = (3, ObjectionScenarios.TestDiskGreetsAnIsolatedVoter),
            ["removed-in-test-cluster"] = (3, ObjectionScenarios.TestClusterHasRemovedARunningVoter),
            ["objector-stops"] = (3, ObjectionScenarios.OnlyObjectorStops),
            ["old-survivor"] = (2, stage => ObjectionScenarios.OldCopyMeetsNewDisk(stage, FeatureLevel.Latest, false)),
            ["old-survivor-restart"] =
                (2, stage => ObjectionScenarios.OldCopyMeetsNewDisk(stage, FeatureLevel.Latest, true)),
            ["old-survivor-of-older-release"] =
                (2, stage => ObjectionScenarios.OldCopyMeetsNewDisk(stage, FeatureLevel.Oldest - 1, true)),
            ["old-survivor-votes"] = (2, ObjectionScenarios.ObjectionToAVotingCopy),
            ["replaced-survivor"] = (2, ObjectionScenarios.ReplacedDiskComesBack),
            ["damaged-disk-objects"] = (2, ObjectionScenarios.DamagedDiskObjects),
            ["empty-disk-objects"] = (2, ObjectionScenarios.EmptyDiskRemembersACopy),
        };

    private enum Rivalry
    {
        OverValue,
        Erased,
        UnderShareTerm,
    }

    /// <returns>Null when every promise was kept, else what a reader needs to see why not.</returns>
    public static string? CheckTheme(int seed, string name)
    {
        var operation = name == "restart-after-long-step" ? 8000 : 1500; // also limits a step of the handover
        var plan = new ShellPlan(seed)
        {
            Voters = All[name].Voters,
            Spares = All[name].Voters == 2 ? 0 : 3,
            Keys = 3,
            HasSystemKey = true,
            Timing = new(operation, Round: 300, Ping: 50, Suspicion: 400, CatchUp: 100, Grace: 1000),
        };
        var world = new ShellWorld(plan, null);
        using var processor = new Processor();
        world.Loop.Processor = processor;
        try
        {
            All[name].Play(new(world));
            return null;
        }
        catch (Violation violation)
        {
            return $"scenario {name}, after {world.Now} ms: {violation.Message}";
        }
        finally
        {
            foreach (var node in world.Nodes.Concat(world.Copies)) node.Process?.Kill();
        }
    }

    /// <summary>The time that a step of the handover takes does not count as an absence of the new voters.</summary>
    private static void RestartAfterLongStep(Stage stage)
    {
        const int LongerThanPatience = 5000;
        stage.Write('A', Key.From("k"), 1);
        stage.Begin('A', new(Add: Stage.Set("B")));
        stage.Until("A hands over", () => stage['A'].Host!.Voters is { Filling.IsEmpty: true, Progress: not null });
        stage['B'].Disk.ReadTime = 2 * LongerThanPatience;
        stage.Pass(LongerThanPatience);
        stage.Crash("B");
        stage['B'].Disk.ReadTime = 0;
        stage.Pass(1000);
        stage.Start("B");
        stage.UntilVoters("AB");
    }

    /// <summary>A removed node could not find out what became of a change, so none is open at its removal.</summary>
    private static void BusyNodesLeave(Stage stage)
    {
        var ends = new List<(Key Key, Outcome Result)>();
        stage.Pass(1000);
        foreach (var name in "AABBCC") stage[name].Process!.Run(() => _ = WriteAsync(stage[name].Host!));
        stage.ChangeTo('A', "DEF");
        stage.Until("all clients are sent elsewhere", () => ends.Count == 6);
        if (ends.Find(end => end.Result is not Outcome.NotApplied) is (var doubtful, { } result))
            throw new Violation(doubtful, $"a write ends as {result}");

        async Task WriteAsync(ReplicaHost host)
        {
            for (var value = 1; ; value++)
            {
                var (key, id) = (Key.From($"{host.Self}{value}"), stage.World.NewId());
                var written = await host.Store.ChangeAsync(key, Change.Set(id, Attempt.ValueOf(value)), default);
                if (written is Outcome.Committed) continue;
                ends.Add((key, written));
                return;
            }
        }
    }

    /// <summary>
    /// A holds an unfinished write, and B a later one that was not made from it. Both are away while the other three
    /// are exchanged. Then A's is copied and read, and B comes back (rule R74).
    /// </summary>
    private static void Rivals(Stage stage, Rivalry how)
    {
        var key = Enumerable.Range(0, 100).Select(i => Key.From($"r{i}"))
            .First(key => stage.World.OwnerOf(key) == stage['B']);
        if (how == Rivalry.OverValue) stage.Write('E', key, 1);
        stage.Pass(1000);
        var before = stage['E'].Disk.Content.Read(key)?.Entry ?? Entry.Unwritten(1, 0);
        var (first, second) = (new Ballot(1000, stage['A'].Id, 1, 0), new Ballot(2000, stage['B'].Id, 1, 0));
        stage.Deliver(new Request.Prepare(key, 1, first), "CDA");
        stage.Deliver(Accept(first, 2), "A");
        stage.Crash("A");
        if (how == Rivalry.UnderShareTerm)
        {
            stage.Deliver(new Request.PrepareShare(1, second, Stage.Set("ABCDE")), "CDB");
            second = second.TermOfKey(1);
        }
        else stage.Deliver(new Request.Prepare(key, 1, second), "CDB");
        stage.Deliver(Accept(second, 3), "B");
        stage.Crash("B");
        stage.World.HoldsHandovers = true;
        stage.Begin('E', VoterChange.To(Stage.Set("ABFGH")));
        stage.Until("all know it", () => "CD".All(name => stage[name].Disk.Content.Configuration!.IsJoint));
        if (how == Rivalry.Erased) stage.Deliver(new Request.Erase(key, 1, Ballot.None), "CD");
        stage.World.HoldsHandovers = false;
        stage.UntilVoters("ABFGH");
        stage.Start("A");
        stage.Pass(2000);
        var read = stage.Read('F', key);
        stage.Start("B");
        stage.Pass(2000);
        if (stage.Read('B', key) is var later && read is ReadResult.Found { Revision: var revision }
            && later is ReadResult.Found found && found.Revision == revision && later != read)
            throw new Violation(key, $"{read} was read, and then {later}");

        Request.Accept Accept(Ballot term, int value)
        {
            var write = new Proposal(Change.Set(stage.World.NewId(), Attempt.ValueOf(value)), long.MaxValue);
            return new(key, 1, term.Next(), Batch.Apply(before, [write]).Entry);
        }
    }

    /// <summary>
    /// The handover alone carries values, deletions, system keys and revisions, from the first key each time. A is away
    /// with old values, and is a majority together with any new disk (rules R75 and R76).
    /// </summary>
    private static void WithoutCatchUp(Stage stage)
    {
        var (kept, deleted, erased, own) =
            (stage.World.Keys[0], stage.World.Keys[1], stage.World.Keys[2], stage.World.Keys[3]);
        foreach (var key in stage.World.Keys) stage.Write('B', key, 1);
        var revision = stage.Write('B', erased, null);
        stage.Until("it is erased", () => "ABC".All(name => stage[name].Disk.Content.Read(erased) is null));
        stage.Crash("A");
        stage.World.HidesChanges = true;
        stage.ChangeTo('B', "ABCD");
        stage.Write('B', kept, 2);
        stage.Write('B', deleted, null);
        stage.Write('B', own, 2);
        stage.ChangeTo('B', "AEF");
        if (stage.Write('E', erased, 2) <= revision) throw new Violation(erased, "a revision is used again");
        stage.Crash("F");
        stage.Start("A");
        stage.Expect('A', kept, 2);
        stage.Expect('A', deleted, null);
        stage.Expect('A', own, 2);
    }

    /// <summary>
    /// Neither set decides alone, nor does a majority of their union, nor a new disk by its name (R71).
    /// </summary>
    private static void BothSets(Stage stage)
    {
        var key = stage.World.Keys[0];
        stage.Write('A', key, 1);
        stage.World.HoldsHandovers = true;
        stage.Begin('A', VoterChange.To(Stage.Set("CDE")));
        stage.Write('A', key, 2);
        ExpectNoQuorum('A', away: "DE");
        ExpectNoQuorum('C', away: "AB");
        stage.Cancel('A');
        stage.UntilVoters("ABC");
        stage['C'].LoseDisk();
        stage.Start("C");
        stage.Begin('A', new(Replace: Stage.Set("C")));
        ExpectNoQuorum('A', away: "B");

        void ExpectNoQuorum(char at, string away)
        {
            stage.Pass(1000);
            stage.Crash(away);
            if (stage.Ask(at, host => host.Operations.Keys.GetAsync(key, host.Clock.Deadline))
                is ReadResult.Found)
                throw new Violation(key, $"{at} reads without {away}");
            stage.Start(away);
            stage.Expect(at, key, 2);
        }
    }

    /// <summary>
    /// C misses a delete, is being replaced, and gets its vote back when that is canceled (rule R28).
    /// </summary>
    private static void EraseThenCancel(Stage stage)
    {
        var key = stage.World.Keys[0];
        stage.Write('A', key, 1);
        stage.Pass(500);
        stage['C'].LoseDisk();
        stage.Start("C");
        stage.World.HoldsHandovers = true;
        stage.Begin('A', new(Replace: Stage.Set("C")));
        stage.Write('A', key, null);
        stage.Pass(8000);
        stage.Cancel('A');
        stage.Crash("C");
        stage['C'].Disk.PutBack();
        stage.Start("C");
        stage.UntilVoters("ABC");
        stage.Crash("B");
        stage.Expect('C', key, null);
    }

    /// <summary>The peers still know the disk that a cancel brings back, even after a restart (rule R170).</summary>
    private static void OldCopyAfterCancel(Stage stage)
    {
        var copy = BeginToReplaceC(stage);
        stage.Crash("AB");
        stage.Start("AB");
        stage.Write('A', stage.World.Keys[0], 2);
        stage.Cancel('A');
        ExpectNoVote(stage, copy);
    }

    /// <summary>The copy must not be waiting, with its check behind it, when a cancel comes (rule R170).</summary>
    private static void OldCopyBeforeCancel(Stage stage) => ExpectNoVote(stage, BeginToReplaceC(stage));

    /// <summary>What the peers saw of the new disk is stored when the replacement ends (rule R170).</summary>
    private static void OldCopyOfNewDisk(Stage stage)
    {
        BeginToReplaceC(stage);
        var copy = OutdatedCopyOfC(stage);
        stage.World.HoldsHandovers = false;
        stage.UntilVoters("ABC");
        stage.Crash("ABC");
        stage.Start("AB");
        ExpectNoVote(stage, copy);
    }

    /// <returns>An outdated copy of the old disk.</returns>
    private static MemoryStore BeginToReplaceC(Stage stage)
    {
        var copy = OutdatedCopyOfC(stage);
        var c = stage['C'];
        c.LoseDisk();
        c.Start();
        stage.World.HoldsHandovers = true;
        stage.Begin('A', new(Replace: Stage.Set("C")));
        stage.Until("the new disk is met", () => "AB".All(name => stage[name].Host!.Seen.Of(c.Id)?.Disk == c.Disk.Id));
        return copy;
    }

    private static MemoryStore OutdatedCopyOfC(Stage stage)
    {
        var copy = stage['C'].Disk.Content.Copy();
        stage.Write('C', stage.World.Keys[0], 1);
        stage.Pass(500);
        return copy;
    }

    private static void ExpectNoVote(Stage stage, MemoryStore copy)
    {
        stage['C'].GoBackward(copy);
        stage.Pass(100); // earlier hellos are no longer on their way
        stage.Start("C");
        stage.Until("the copy loses its vote", () => stage['C'].Disk.Content.Loss is not null);
    }

    /// <summary>A removed disk holds a value whose tombstone has been erased since (rule R73).</summary>
    private static void UsedDisk(Stage stage)
    {
        stage.World.PreventsReconciling = true;
        var key = stage.World.Keys[0];
        stage.Write('A', key, 1);
        stage.ChangeTo('A', "AB");
        stage.Write('A', key, null);
        stage.Until("it is erased", () => "AB".All(name => stage[name].Disk.Content.Read(key) is null));
        if (stage.TryBegin('A', new(Add: Stage.Set("C"))) is not null)
        {
            stage['C'].LoseDisk();
            stage.Start("C");
        }
        stage.ChangeTo('A', "ABC");
        stage.Crash("B");
        stage.Expect('C', key, null);
    }

    /// <summary>
    /// D is still in a change that was canceled, and that named E too. E is found empty for the next change, and then
    /// meets only D: it must not go back to that change, in which it could copy D's old values (rule R73).
    /// </summary>
    private static void LateCancel(Stage stage)
    {
        stage.World.HoldsHandovers = true;
        BeginWithoutE("ABCDE");
        stage.Until("D votes", () => stage['D'].Host!.IsReady);
        foreach (var other in "ABCEF") stage.World.Cut(stage['D'].Id, stage[other].Id);
        stage.Cancel('A');
        stage.UntilVoters("ABC");
        stage.Start("E");
        BeginWithoutE("ABCE");
        stage.World.Heal();
        foreach (var other in "ABCF")
            foreach (var away in "DE")
                stage.World.Cut(stage[away].Id, stage[other].Id);
        stage.Start("E");
        stage.Pass(2000);
        if (stage['E'].Disk.Content.Configuration?.ConfigurationEpoch == 2)
            throw new Violation(null, "E has joined a change that was canceled");

        void BeginWithoutE(string target)
        {
            var (change, patience) = (VoterChange.To(Stage.Set(target)), TimeSpan.FromSeconds(5));
            stage['A'].Process!.Run(() => _ = stage['A'].Host!.ChangeVotersAsync(change, patience));
            stage.Until("the change begins", () => stage.Cluster.IsJoint);
            stage.Crash("E");
        }
    }

    /// <summary>The old voter cancels by itself, also after a restart (rules R72 and R76).</summary>
    private static void NewVotersDie(Stage stage)
    {
        var key = stage.World.Keys[0];
        stage.World.HoldsHandovers = true;
        stage.Begin('A', VoterChange.To(Stage.Set("ABC")));
        stage.Write('A', key, 1);
        stage.Crash("ABC");
        stage.Start("A");
        stage.UntilVoters("A");
        stage.Expect('A', key, 1);
    }

    /// <summary>A alone has accepted a successor, and the others choose another one meanwhile (rule R72).</summary>
    private static void UnfinishedDecision(Stage stage)
    {
        foreach (var other in "BCDEFGH") stage.World.Cut(stage['A'].Id, stage[other].Id);
        var (key, ballot) = (Succession.KeyOf(stage.Cluster), new Ballot(1, stage['A'].Id, 1, 1));
        var next = Succession.Encode(stage.Cluster.Begin(Stage.Set("ABC"), new Dictionary<NodeId, Guid>()));
        stage.Deliver(new Request.Accept(key, 0, ballot, new(0, 1, next, 0, 0, [])), "A");
        stage.Pass(2000);
        stage.Crash("A");
        stage.ChangeTo('E', "CDE");
        stage.World.Heal();
        stage.Start("A");
        stage.Until("A knows that it was removed", () => stage['A'].Host!.IsRemoved);
    }

    /// <summary>
    /// A voter that is in touch with a majority does not believe a removed node that is not listed, even if that node
    /// claims to have become the only voter.
    /// </summary>
    private static void Unlisted(Stage stage)
    {
        stage.ChangeTo('A', "AB");
        stage.Crash("A");
        stage['A'].Unlisted = Stage.Set("C");
        stage.Start("A");
        stage.Pass(2000);
        var (hello, known) = (stage['C'].Host!.Local.Hello, stage['A'].Host!.Local.Hello.Configuration!);
        var later = known with { ConfigurationEpoch = known.ConfigurationEpoch + 1, Voters = [known.Voters[1]] };
        var added = new Voter(hello.Node, stage.World.NewGuid()) { Joined = later.ConfigurationEpoch };
        var claimed = later with { Voters = [added] };
        var alone = hello with { DiskId = added.DiskId, IsLost = false, Configuration = claimed };
        var after = stage.Ask('A', async host =>
        {
            await host.Local.MeetAsync(hello with { Configuration = later }, isAnswer: false);
            await host.Local.MeetAsync(alone, isAnswer: false);
            return host.Local.Hello.Configuration;
        });
        if (!known.Equals(after)) throw new Violation(stage.World.Keys[0], "A has taken its voters from C");
    }

    /// <summary>
    /// A dead node stops neither an upgrade nor its own removal. It learns of that, and remembers it.
    /// </summary>
    private static void DeadBeforeUpgrade(Stage stage)
    {
        var key = stage.World.Keys[0];
        stage.Crash("C");
        stage.Write('A', key, 1);
        UpgradeScenarios.Upgrade(stage, "AB");
        stage.ChangeTo('A', "AB");
        UpgradeScenarios.Upgrade(stage, "C");
        stage.Until("C has stored its removal", () => stage['C'].Disk.Content.Loss is not null);
        stage.Crash("ABC");
        stage.Start("C");
        var local = stage.Ask('C', host => host.Store.GetAsync(key, Consistency.Local, default).AsTask());
        if (!stage['C'].Host!.IsRemoved || local is not ReadResult.Unavailable)
            throw new Violation(key, $"a removed node reads {local}");
    }

    /// <summary>
    /// A release has begun to replace the disk of C, and all nodes are upgraded before that has ended.
    /// </summary>
    private static void BegunByRelease(Stage stage)
    {
        var key = stage.World.Keys[0];
        stage.Write('A', key, 1);
        stage.Crash("AB");
        stage['C'].LoseDisk();
        var (first, c) = (stage.Cluster, stage['C']);
        var joining = first.Begin(first.Current, new Dictionary<NodeId, Guid> { [c.Id] = c.Disk.Id }) with
        {
            Voters = first.Voters.SetItem(2, new(c.Id, Guid.Empty)),
            IsLegacyReplacement = true,
        };
        stage['B'].Disk.Write(new() { Configuration = joining }, null);
        stage['B'].Disk.Sync();
        UpgradeScenarios.Upgrade(stage, "ABC");
        stage.UntilVoters("ABC");
        stage.Crash("A");
        stage.Expect('C', key, 1);
    }

    /// <summary>One of two voters is left, and replaces the disk of the other, also after a restart.</summary>
    private static void OneOfTwo(Stage stage)
    {
        var key = stage.World.Keys[0];
        stage.Write('B', key, 1);
        stage['B'].LoseDisk();
        stage.Crash("A");
        stage.Start("AB");
        stage.Begin('B', new(Replace: Stage.Set("B")));
        stage.UntilVoters("AB");
        stage.Expect('B', key, 1);
    }
}
