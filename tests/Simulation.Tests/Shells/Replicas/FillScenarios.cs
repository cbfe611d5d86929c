using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Simulation.Shells;

/// <summary>The <see cref="VoterChangeScenarios"/> of copies and digests in key order (rules R75 and R117).</summary>
internal static class FillScenarios
{
    /// <summary>
    /// B is killed in the middle of its copy. While it passes the keys again, A alone stores some that it has passed.
    /// Catch-up brings all to B, without the help of a handover.
    /// </summary>
    public static void ChangesBehindTheCopy(Stage stage)
    {
        var keys = Enumerable.Range(100, 80).Select(i => Key.From($"m{i}")).ToList();
        keys.ForEach(key => stage.Write('A', key, 1));
        stage.World.HoldsHandovers = true;
        stage.Write('A', keys[7], null);
        stage.Begin('A', VoterChange.To(Stage.Set("AB")));
        stage.Until("B has most keys", () => stage['B'].Disk.Content.Count >= 60);
        stage.Crash("B");
        stage.Start("B");
        var (source, term) = (stage['A'].Disk.Content, new Ballot(1_000_000, stage['A'].Id, 1, 0));
        stage.Until("B is back", () => stage['B'].Host!.CatchUp.For(stage['A'].Id) is not null);
        while (stage['B'].Disk.Content.Progress(stage['A'].Id, source.Identity.DiskId) == 0)
        {
            keys.Add(Key.From($"a{9999 - keys.Count}"));
            var write = new Proposal(Change.Set(stage.World.NewId(), Attempt.ValueOf(2)), long.MaxValue);
            var entry = Batch.Apply(Entry.Unwritten(1, 0), [write]).Entry;
            stage.Deliver(new Request.Accept(keys[^1], 1, term.Next(), entry), "A");
            stage.Pass(5);
        }
        stage.Until(
            "B has every entry",
            () => keys.All(key => stage['B'].Disk.Content.Read(key)?.Accepted == source.Read(key)!.Accepted));
    }

    /// <summary>
    /// D is filled from A and B, and then meets C, which alone has a recent entry. D fetches it without a scan (R160).
    /// </summary>
    public static void RecentKeyIsCopied(Stage stage)
    {
        var key = Key.From("recent");
        FillForCensuses(stage);
        stage.World.HoldsHandovers = true;
        stage.World.Cut(stage['C'].Id, stage['D'].Id);
        stage.Begin('A', VoterChange.To(Stage.Set("ABCD")));
        stage.Until("D has copied A and B", () => HasCopied('A') && HasCopied('B'));
        stage.Pass(1000);
        WriteOnlyTo(stage, "C", key, 2);
        stage.World.Loses = ScansRows;
        stage.World.Heal();
        stage.Until("D has copied C without a scan", () => HasCopied('C'));
        if (stage['D'].Disk.Content.Read(key)?.Entry is null) throw new Violation(key, "D has skipped an entry of C");

        bool HasCopied(char peer) => stage['D'].Disk.Content.Progress(stage[peer].Id, stage[peer].Disk.Id) > 0;
    }

    /// <summary>A has missed a write, and becomes the only voter.</summary>
    public static void SameKeysUnderOtherBallots(Stage stage)
    {
        var key = stage.World.Keys[0];
        stage.Write('B', key, 1);
        stage.Pass(1000);
        stage.World.HidesChanges = true;
        stage.Crash("A");
        stage.Write('B', key, 2);
        stage.Start("A");
        stage.Pass(1000);
        stage.ChangeTo('B', "A");
        stage.Expect('A', key, 2);
    }

    /// <summary>A has missed a recent write, and becomes the only voter without a scan (rule R161).</summary>
    public static void RecentKeyIsHandedOver(Stage stage)
    {
        var key = Key.From("recent");
        FillForCensuses(stage);
        WriteOnlyTo(stage, "BC", key, 2);
        stage.World.Loses = ScansRows;
        stage.ChangeTo('B', "A");
        stage.Expect('A', key, 2);
    }

    /// <summary>
    /// A has missed a write that is older than the window of changes, and becomes the only voter. Its own census
    /// matches its snapshot, but those of B and C do not (rule R161).
    /// </summary>
    public static void OldKeyIsHandedOver(Stage stage)
    {
        var key = Key.From("old");
        FillForCensuses(stage);
        WriteOnlyTo(stage, "BC", key, 2);
        for (var i = 0; i < 20; i++) stage.Write('B', Key.From($"n{i}"), 1);
        stage.Pass(200);
        if (stage['A'].Disk.Content.Read(key)?.Entry is not null) throw new Violation(key, "A has not missed the key");
        stage.ChangeTo('B', "A");
        stage.Expect('A', key, 2);
    }

    /// <summary>A handover that meets no difference still carries the floor of the revisions.</summary>
    public static void EqualDigests(Stage stage)
    {
        var key = stage.World.Keys[0];
        for (var value = 1; value <= 5; value++) stage.Write('B', key, value);
        var revision = stage.Write('B', key, null);
        stage.Until("it is erased", () => "ABC".All(name => stage[name].Disk.Content.Read(key) is null));
        stage.ChangeTo('A', "DEF");
        if (stage.Write('D', key, 1) <= revision) throw new Violation(key, "a revision is used again");
    }

    /// <summary>Stores enough keys for censuses to be predicted from the last 16 changes (rule R160).</summary>
    private static void FillForCensuses(Stage stage)
    {
        stage.World.KnowsCensuses = true;
        for (var i = 0; i < 260; i++) stage.Write('B', Key.From($"m{i}"), 1);
        stage.Pass(1000);
        foreach (var node in stage.World.Nodes)
        {
            node.Host!.Driver.PageRows = 16;
            node.Host.CatchUp.PageRows = 16;
        }
    }

    /// <summary>Stores the first value of a key at some replicas, and lets the others' catch-up pass it by.</summary>
    private static void WriteOnlyTo(Stage stage, string names, Key key, int value)
    {
        var term = new Ballot(1_000_000, stage[names[0]].Id, 1, 0);
        var write = new Proposal(Change.Set(stage.World.NewId(), Attempt.ValueOf(value)), long.MaxValue);
        var entry = Batch.Apply(Entry.Unwritten(1, 0), [write]).Entry;
        stage.World.HidesChanges = true;
        stage.Deliver(new Request.Prepare(key, 1, term), names);
        stage.Deliver(new Request.Accept(key, 1, term.Next(), entry), names);
        stage.Pass(1000);
        stage.World.HidesChanges = false;
    }

    private static bool ScansRows(PeerRequest request) =>
        request is PeerRequest.Heads { MayCoverAll: false } or PeerRequest.Copy or PeerRequest.HandOver;
}
