using OrleansKv.Consensus;
using OrleansKv.Storage;

namespace OrleansKv.Simulation.Shells;

/// <summary>
/// What operators do after a fault: old disks come back, and the documented procedures must finish (rules R41 and R172
/// to R174). <see cref="VoterChangeScenarios"/> runs them.
/// </summary>
internal static class RecoveryScenarios
{
    /// <summary>Long enough for several rounds of hellos and catch-up.</summary>
    private const int SeveralRounds = 2000;

    /// <summary>A copy of A is cleared in a test cluster, and then serves clients.</summary>
    public static void ClientsOfClearedCopy(Stage stage)
    {
        var (key, other) = (stage.World.Keys[0], stage.World.Keys[1]);
        var copy = StartInPlaceOfA(stage, CopiesOf(stage, "A")[0]);
        foreach (var consistency in new[] { Consistency.Linearizable, Consistency.Local, Consistency.Settled })
            if (stage.Ask('A', host => host.Store.GetAsync(key, consistency, default).AsTask()) is var read
                && !Attempt.ValueOf(1).Equals((read as ReadResult.Found)?.Value))
                throw new Violation(key, $"a {consistency} read at the copy ends as {read}");
        var listed = stage.Ask('A', host => host.Store.ListAsync(new("", null, 10), default).AsTask());
        if (listed.Keys.Count != 1) throw new Violation(key, $"the copy lists {listed.Keys.Count} keys");
        var put = stage.Ask('A', host => host.Store.ChangeAsync(other, stage.World.NewPut(), default).AsTask());
        if (put is not Outcome.Committed) throw new Violation(other, $"a put at the copy ends as {put}");
        copy.Process!.Run(() => DivergedCopies.ReadAsOlderRelease(copy.Host!, key));
        ExpectUnharmed(stage, "BC");
    }

    /// <summary>A clean stop announces the node's status, with its clear epoch, under the name of a voter.</summary>
    public static void ClearedCopyStops(Stage stage)
    {
        stage.World.StartCopy(stage['A'], CopiesOf(stage, "A")[0]);
        var copy = stage.World.Copies[0];
        stage.Until("the copy has no vote", () => copy.Host!.NoVoteReason is not null);
        stage.Pass(SeveralRounds);
        stage.World.WithoutPongs = stage['A']; // or its next pong would replace the announcement
        copy.Process!.Run(() => _ = copy.Host!.PrepareToStopAsync());
        ExpectUnharmed(stage, "ABC");
    }

    /// <summary>The copy of A remembers starts of B and C that never happened here.</summary>
    public static void CopyOfWholeCluster(Stage stage)
    {
        StartInPlaceOfA(stage, CopiesOf(stage, "ABC")[0]);
        ExpectUnharmed(stage, "BC");
        stage.Crash("BC");
        stage.Start("BC");
        ExpectUnharmed(stage, "BC");
    }

    /// <summary>The test cluster has removed C. Its copy of A must not tell the real nodes so.</summary>
    public static void CopyWithOtherVoters(Stage stage)
    {
        var copy = CopiesOf(stage, "AB", shrinks: true)[0];
        stage.Crash("A");
        stage['A'].Disk.SetAsideFor(copy);
        stage.Start("A");
        ExpectUnharmed(stage, "BC");
        stage.Crash("B");
        stage.Pass(SeveralRounds);
        stage.Start("B");
        ExpectUnharmed(stage, "BC");
    }

    /// <summary>
    /// The disk of A is replaced after it was copied, so no voter remembers enough to contradict the copy. The copy is
    /// the first node that B meets after a restart.
    /// </summary>
    public static void CopyOfReplacedDisk(Stage stage)
    {
        var copy = CopiesOf(stage, "AB", shrinks: true)[0];
        copy.Commit(new() { Configuration = copy.Configuration! with { ConfigurationEpoch = 5 } });
        ReplaceA(stage);
        stage.Crash("ABC");
        stage['A'].Disk.SetAsideFor(copy);
        stage.Start("AB");
        stage.Pass(SeveralRounds);
        stage.Start("C");
        ExpectUnharmed(stage, "BC");
    }

    /// <summary>Copies of A and B replace the real folders. They must not serve, nor take the vote of C.</summary>
    public static void TwoCopiesBesideOneVoter(Stage stage)
    {
        var copies = CopiesOf(stage, "ABC");
        stage.Crash("AB");
        stage['A'].Disk.SetAsideFor(copies[0]);
        stage['B'].Disk.SetAsideFor(copies[1]);
        stage.Start("AB");
        stage.Pass(SeveralRounds);
        if (stage['A'].Host!.Status is not { Ready: false, ProblemCode: "disk-unconfirmed" })
            throw new Violation(null, $"the copy says: {stage['A'].Host!.Status.Problem ?? "ready"}");
        stage.Crash("AB");
        stage['A'].Disk.PutBack();
        stage.Start("A");
        ExpectUnharmed(stage, "AC");
    }

    /// <summary>
    /// A test cluster of A, B and C has replaced the disk of D, and that new disk is started in place of the real one.
    /// No voter has ever seen it. Then A, which was copied, and E, which was not, are restarted.
    /// </summary>
    public static void DiskAddedInTestCluster(Stage stage)
    {
        var (copyOfA, d) = (CopiesOf(stage, "ABC")[0].Identity, stage['D']);
        var added = new MemoryStore(d.Id, stage.World.NewGuid(), stage.World.NewStart());
        var disks = new Dictionary<NodeId, Guid> { [d.Id] = added.Identity.DiskId };
        var batch = new StoreBatch { Configuration = stage.Cluster.Begin(stage.Cluster.Current, disks).Finish() };
        batch.Peers.Add(new(copyOfA.Node, copyOfA.DiskId, copyOfA.Boot, copyOfA.Starts.Current.Id, 0));
        added.Commit(batch);
        DivergedCopies.ClearAlone(added);
        stage.Crash("D");
        d.Disk.SetAsideFor(added);
        stage.Start("D");
        ExpectUnharmed(stage, "ABCE");
        stage.Crash("AE");
        stage.Start("AE");
        ExpectUnharmed(stage, "BCE");
        if (stage.Cluster.ConfigurationEpoch > 1) throw new Violation(null, "the test cluster's voters are adopted");
        stage.Crash("D");
        ExpectUnharmed(stage, "ABCE");
    }

    /// <summary>
    /// A is restored from an old copy, and serves beside C, which was removed while it was down. The real voters are
    /// out of reach at first.
    /// </summary>
    public static void StaleMajority(Stage stage)
    {
        var copy = stage['A'].Disk.Content.Copy();
        stage.Crash("C");
        stage.ChangeTo('A', "ADE");
        stage.Pass(SeveralRounds);
        stage.Crash("ABDEF");
        stage['A'].Disk.PutInPlace(copy);
        stage.Start("AC");
        stage.Until("they serve", () => stage['A'].Host!.IsReady && stage['C'].Host!.IsReady);
        stage.Start("DE");
        stage.Until("the copy loses its vote", () => stage['A'].Disk.Content.Loss is not null);
    }

    /// <summary>
    /// A and C were removed one after the other while they were down. They are a majority of the voters that they know,
    /// and must not serve although only one of the new voters answers.
    /// </summary>
    public static void RemovedNodesReturn(Stage stage)
    {
        stage.Crash("C");
        stage.ChangeTo('A', "ABD");
        stage.Crash("A");
        var first = stage['C'].Disk.Content.Configuration;
        stage['A'].Disk.Content.Commit(new() { Configuration = first }); // as if it had missed the first change too
        stage.Pass(50); // B uses a configuration only a moment after its disk has it
        stage.ChangeTo('B', "BDE");
        stage.Crash("BEF");
        stage.Start("AC");
        stage.Until("both know of their removal", () => "AC".All(name => stage[name].Host switch
        {
            { IsReady: true } => throw new Violation(null, $"{name} serves"),
            var host => host!.IsRemoved,
        }));
    }

    /// <summary>
    /// The machine of A is restored from before D and E were added, so it has no address for them. C was down all that
    /// time. Only the hellos that D and E send show A that it is outdated.
    /// </summary>
    public static void MachineIsRestoredWithItsClusterFile(Stage stage)
    {
        stage.Crash("C");
        stage.Pass(SeveralRounds);
        stage.Write('A', stage.World.Keys[1], 1);
        var copy = stage['A'].Disk.Content.Copy();
        stage.ChangeTo('A', "ABCDE");
        stage.Write('A', stage.World.Keys[0], 1);
        stage.Crash("BF");
        stage['A'].GoBackward(copy);
        stage['A'].Unlisted = stage['C'].Unlisted = Stage.Set("DEF");
        stage.Start("AC");
        if (stage.World.Loop.Run(5 * SeveralRounds, () => stage['A'].Host!.IsReady))
            throw new Violation(null, "the old copy serves");
    }

    /// <summary>C has missed a change, and only one of the new voters is left to tell it.</summary>
    public static void OneNewVoterIsLeft(Stage stage)
    {
        stage.Write('A', stage.World.Keys[0], 1);
        stage.Crash("C");
        stage.ChangeTo('A', "CDE");
        stage.Crash("ABEF");
        stage.Pass(100); // earlier hellos are no longer on their way
        stage.Start("C");
        ExpectUnharmed(stage, "CD");
    }

    /// <summary>
    /// E is cut off while the disk of A is replaced, and still takes the old one for a voter. That disk has a stranded
    /// clear, and reaches only E, so it cannot learn that it has no vote.
    /// </summary>
    public static void OldDiskMeetsOutdatedVoter(Stage stage)
    {
        stage.Write('A', stage.World.Keys[0], 1);
        stage.Pass(SeveralRounds);
        foreach (var other in "ABCDFGH") stage.World.Cut(stage['E'].Id, stage[other].Id);
        stage['A'].LoseDisk();
        var old = stage['A'].Disk.Former!;
        stage.Start("A");
        stage.Begin('B', new(Replace: Stage.Set("A")));
        stage.Until("A has its vote", () => stage['A'].HasStoredItsVote);
        stage.Crash("A");
        DivergedCopies.ClearAlone(old);
        stage['A'].Disk.SetAsideFor(old);
        stage.World.Heal();
        foreach (var other in "BCDFGH")
            foreach (var away in "AE")
                stage.World.Cut(stage[away].Id, stage[other].Id);
        stage.Start("A");
        stage.Pass(SeveralRounds);
        stage.Ask('A', host => host.Store.GetAsync(stage.World.Keys[0], Consistency.Linearizable, default).AsTask());
        stage.World.Heal();
        ExpectUnharmed(stage, "BCDE");
    }

    /// <summary>An old disk that keeps greeting from another address must not break the streams to the voter.</summary>
    public static void OldDiskGreetsAgain(Stage stage)
    {
        stage.Write('A', stage.World.Keys[0], 1);
        var hello = stage['A'].Host!.Local.Hello;
        ReplaceA(stage);
        stage.Pass(SeveralRounds);
        var state = stage.Ask('B', async host =>
        {
            await host.Local.MeetAsync(hello, isAnswer: false);
            return host.Status.Nodes[0].State;
        });
        if (state != "up") throw new Violation(null, $"B reports A as '{state}'");
    }

    /// <summary>The only voter is restored from an old copy. Only the removed nodes can report that.</summary>
    public static void RemovedNodesObject(Stage stage)
    {
        var copy = stage['A'].Disk.Content.Copy();
        stage.Write('A', stage.World.Keys[0], 1);
        stage.ChangeTo('A', "A");
        stage.Pass(SeveralRounds);
        stage['A'].GoBackward(copy);
        stage.Start("A");
        stage.Until("the copy loses its vote", () => stage['A'].Disk.Content.Loss is not null);
    }

    /// <summary>C is removed while it is dead, and stays in the cluster file. Then B loses its disk.</summary>
    public static void DeadNodeStaysListed(Stage stage, bool restartsSurvivor)
    {
        RemoveDeadC(stage);
        ReplaceBByTheMessages(stage, "C", restartsSurvivor);
    }

    /// <summary>B loses its disk during a change whose new voter is dead.</summary>
    public static void NewVoterDies(Stage stage, bool restartsSurvivor)
    {
        RemoveDeadC(stage);
        Unlist(stage, Stage.Set("C"));
        stage.World.HoldsHandovers = true;
        stage.Begin('A', new(Add: Stage.Set("D")));
        stage['D'].StopForGood();
        ReplaceBByTheMessages(stage, "D", restartsSurvivor);
    }

    /// <summary>An old copy of A beside an empty B must wait for the nodes that were added since.</summary>
    public static void OldCopyBesideEmptyDisk(Stage stage)
    {
        stage.ChangeTo('A', "AB");
        var copy = stage['A'].Disk.Content.Copy();
        stage.ChangeTo('A', "ABDEF");
        stage.Write('A', stage.World.Keys[0], 1);
        stage.Crash("ACDEF");
        stage['A'].GoBackward(copy);
        stage['B'].LoseDisk();
        stage.Start("AB");
        if (stage.TryBegin('A', new(Replace: Stage.Set("B"))) is null)
            throw new Violation(null, "an old copy replaces the other disk");
        stage.Start("DEF");
        stage.Until("the copy loses its vote", () => stage['A'].Disk.Content.Loss is not null);
    }

    /// <summary>A dies just after it has sent the accept that ends the removal of B and C (rule R174).</summary>
    public static void LastVoterDiesAtTheEnd(Stage stage)
    {
        var key = stage.World.Keys[0];
        stage.Write('A', key, 1);
        stage.Begin('A', new(Remove: Stage.Set("BC")));
        stage.Until("A ends the change", () => ShrinkingOperator.IsEnding(stage.World));
        stage.Crash("A");
        stage.Until("B and C know of their removal", () => "BC".All(name => stage[name].Host!.IsRemoved));
        stage.Pass(SeveralRounds);
        if (ShrinkingOperator.MayDismiss(stage.World, Stage.Set("A")))
            throw new Violation(null, "B and C may be stopped, although A is still in the change");
        if (!stage['B'].Host!.Status.Problem!.Contains("keep B running", StringComparison.Ordinal))
            throw new Violation(null, $"B says: {stage['B'].Host!.Status.Problem}");
        stage.Start("A");
        stage.Until("B may be stopped", () => stage['B'].Host!.Status.VotersConfirmed == true);
        stage.Crash("ABC");
        stage.Start("A");
        stage.Expect('A', key, 1);
    }

    /// <summary>Copies folders for a test cluster, and then writes the first key, so that they are outdated.</summary>
    private static MemoryStore[] CopiesOf(Stage stage, string names, bool shrinks = false)
    {
        var copies = DivergedCopies.Diverge(stage.World, [.. names.Select(name => stage[name])], shrinks);
        stage.Write('A', stage.World.Keys[0], 1);
        stage.Pass(SeveralRounds);
        return copies;
    }

    private static ShellNode StartInPlaceOfA(Stage stage, MemoryStore copy)
    {
        stage.Crash("A");
        stage['A'].Disk.SetAsideFor(copy);
        stage.Start("A");
        stage.Until("the copy loses its vote", () => stage['A'].Disk.Content.Loss is not null);
        stage.Pass(SeveralRounds);
        return stage['A'];
    }

    private static void ReplaceA(Stage stage)
    {
        stage['A'].LoseDisk();
        stage.Start("A");
        stage.Begin('B', new(Replace: Stage.Set("A")));
        stage.UntilVoters("ABC");
    }

    private static void ExpectUnharmed(Stage stage, string voters)
    {
        stage.Pass(SeveralRounds);
        foreach (var name in voters) stage.Expect(name, stage.World.Keys[0], 1);
    }

    /// <summary>Restarts the running nodes with a shorter cluster file.</summary>
    private static void Unlist(Stage stage, NodeSet gone)
    {
        var running = stage.World.Nodes.Where(node => node.Process is not null).ToList();
        running.ForEach(node => node.Crash());
        stage.Pass(100); // an empty node stops if a late hello shows it another list of nodes
        ShrinkingOperator.Unlist(stage.World, gone);
        running.ForEach(node => node.Start());
    }

    private static void RemoveDeadC(Stage stage)
    {
        stage.Write('A', stage.World.Keys[0], 1);
        stage['C'].StopForGood();
        stage.ChangeTo('A', "AB");
    }

    private static void ReplaceBByTheMessages(Stage stage, string gone, bool restartsSurvivor)
    {
        stage['B'].LoseDisk();
        if (restartsSurvivor) stage.Crash("A");
        stage.Start(restartsSurvivor ? "AB" : "B");
        stage.Pass(SeveralRounds);
        string?[] messages =
        [
            stage.TryBegin('A', new(Replace: Stage.Set("B"))), stage.TryBegin('B', new(Replace: Stage.Set("B"))),
            stage['B'].Host!.Status.Problem, stage[restartsSurvivor ? 'A' : 'B'].Host!.Status.Problem,
        ];
        foreach (var message in messages)
            if (ShrinkingOperator.ToUnlist(message) != Stage.Set(gone))
                throw new Violation(null, $"a message does not say to remove {gone} from the file: {message}");
        Unlist(stage, Stage.Set(gone));
        stage.Begin('B', new(Replace: Stage.Set("B")));
        stage.World.HoldsHandovers = false;
        stage.UntilVoters("AB");
        stage.Expect('B', stage.World.Keys[0], 1);
    }
}
