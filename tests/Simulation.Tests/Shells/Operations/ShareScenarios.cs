using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using static OrleansKv.Simulation.Shells.TransactionScript;

namespace OrleansKv.Simulation.Shells;

/// <summary>Share terms at whole hosts without key grains (rules R56, R110 and R127).</summary>
internal static class ShareScenarios
{
    public static readonly Dictionary<string, Action<TransactionScript>> All = new Action<TransactionScript>[]
    {
        AnApplicationsKeyNeedsNoPrepare, AnApplicationsKeyOutlastsAClear, AnErasedKeyBeginsAboveItsTombstone,
        AGuestTakesOverWithItsSecondWrite, NodesThatStopTogetherKeepTheirKeys,
        AKeyWithAValueNeedsNoPrepareAfterARestart, AnOwnerBuildsOnAWriteThatItMissed, ALateAcceptIsRefusedByTheOwner,
        ARivalForOneKeyLeavesTheShareTerm, ASealRenewsTheShareTerm, AClaimOfABusyKeyBeginsWithTheIdentity,
        ABusyKeyKeepsItsTermBetweenClaims, AReleaseSharesTheNextCommit, AProposerClaimsTheNextShareTerm,
        AClearedRowIsOverwrittenAfterTheCopy, BulkWorkWaitsForTheNextShareTerm,
    }.ToDictionary(scenario => scenario.Method.Name);

    /// <returns>Null if the scenario ends as it must.</returns>
    public static string? CheckTheme(int seed, string name) => Play(
        TransactionScript.Plan with
        {
            Seed = seed,
            HasGrains = false,
            ActsLarge = name != nameof(AClearedRowIsOverwrittenAfterTheCopy), // a sweep leaves no cleared row
            Timing = TransactionScript.Plan.Timing with { Grace = 2000 },
        },
        All[name]);

    /// <summary>Waits for the share terms.</summary>
    private static Key[] KeysOf(TransactionScript s, ShellNode owner)
    {
        s.Until("all have share terms", () =>
            s.World.Nodes.Select(node => node.Host!.Services).All(
                node => node.OwnShare.Term?.IsValid(node.Terms) == true));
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
        return (accepted.Node, accepted.IsClaimed);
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

    /// <summary>A restore seals the replicas, which the owner notices only when it claims a key.</summary>
    private static void BulkWorkWaitsForTheNextShareTerm(TransactionScript s)
    {
        (Key, Change)[] puts = [.. KeysOf(s, s.A).Take(3).Select(key => (key, s.World.NewPut()))];
        s.Do(s.B, host => host.Store.RaiseFloorAsync(5000, "", null, default).AsTask());
        Expect(0, CommitInBulk(), "the changes that meet the seal");
        Expect(puts.Length, CommitInBulk(), "the changes of the next round");

        int CommitInBulk() => s.Do(s.A, host => host.Store.ChangeManyAsync(puts, host.Arrive()).AsTask())
            .Count(outcome => outcome is Outcome.Committed);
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

    private static void AKeyWithAValueNeedsNoPrepareAfterARestart(TransactionScript s)
    {
        var key = KeysOf(s, s.B)[0];
        s.Deliver(Written(s, key, new(999, s.A.Id, 1, 1)));
        s.Pass(300); // all have examined it
        Restart(s, s.B);
        KeysOf(s, s.B);
        Expect((s.B.Id, true), Put(s, key, 2), "the first write after a restart");
        Expect(("2", 8), (s.Get(key), s.Chosen(key).Revision), "its value and revision");
    }

    /// <summary>
    /// The write is chosen just before the peers promise, and catch-up is slow to fetch it.
    /// </summary>
    private static void AnOwnerBuildsOnAWriteThatItMissed(TransactionScript s)
    {
        var (key, owner) = (KeysOf(s, s.B)[0], s.B.Host!.Services);
        s.World.DelaysReply = request => request is PeerRequest.Entries ? 150 : 0;
        s.Deliver(Written(s, key, owner.OwnShare.Term!.Request.Ballot.TermOfKey(99).Next()), s.A, s.C);
        owner.OwnShare.Term = null;
        s.Until("B has a new share term", () => owner.OwnShare.Term is not null);
        Expect(8, s.Put(key, 2), "the next revision");
    }

    /// <summary>
    /// A has missed revision 7, which a clear hides from its copy of B. Before B erases that row, a write of C that no
    /// other replica gets overwrites it. So B's floor never covers the revision (rule R58).
    /// </summary>
    private static void AClearedRowIsOverwrittenAfterTheCopy(TransactionScript s)
    {
        s.World.PreventsReconciling = true;
        var key = Enumerable.Range(0, 99).Select(i => Key.From($"c{i}")).First(one => s.World.OwnerOf(one) == s.A);
        var owner = s.A.Host!.Services;
        s.Put(s.X, 1);
        s.Clear();
        s.Until("B erases, which it does once a second", () => s.B.Disk.Content.Read(s.X) is null);
        s.Pass(400);

        var rival = new Ballot(9999, s.C.Id, 1, 0);
        s.World.HidesChanges = true;
        s.World.DelaysReply = request => request is PeerRequest.Changes { Limit: Limits.PageKeys } ? 700 : 0;
        s.Deliver(Written(s, key, new(999, s.C.Id, 1, 1), epoch: 2), s.B, s.C);
        s.Deliver(new Request.Prepare(key, 3, rival), s.C);
        s.C.Crash();
        s.Deliver(new Request.InstallEpoch(3), s.A, s.B);
        s.Pass(300);
        s.Deliver(new Request.Prepare(key, 3, rival), s.B);
        s.Deliver(Written(s, key, rival.Next(), epoch: 3, revision: 8), s.B);
        s.World.HidesChanges = false;
        s.Until("A has a share term", () => owner.OwnShare.Term?.Request.Epoch == 3);

        s.BeginPut(key, 2);
        s.Until("A has the key", () => s.A.Disk.Content.Read(key)?.Entry is not null);
        s.B.Crash();
        s.C.Start();
        s.Until("C has the key", () => s.C.Disk.Content.Read(key)?.Entry?.Epoch == 3);
        Expect(true, s.Read(key) is ReadResult.Found { Revision: > 7 }, "the revision has grown");
    }

    /// <summary>With C, which has not promised the term, the owner's replica would be a majority.</summary>
    private static void ALateAcceptIsRefusedByTheOwner(TransactionScript s)
    {
        var key = KeysOf(s, s.B)[0];
        Put(s, key, 1);
        var late = Written(s, key, s.B.Disk.Content.Read(key)!.Accepted.Next());
        s.B.Host!.Services.OwnShare.Term = null;
        KeysOf(s, s.B);
        s.Deliver(late, s.B);
        Expect(false, s.B.Disk.Content.Read(key)!.Accepted == late.Ballot, "it is stored");
    }

    private static void ARivalForOneKeyLeavesTheShareTerm(TransactionScript s)
    {
        var (keys, share) = (KeysOf(s, s.B), s.B.Host!.Services.OwnShare.Term);
        s.Deliver(new Request.Prepare(keys[0], ClearEpochs.OfSystemKeys, new(999, s.C.Id, 1, 0)), s.A, s.C);
        var put = Change.Set(s.World.NewId(), Attempt.ValueOf(1));
        s.Do(s.B, host => host.Store.ChangeAsync(keys[0], put, default).AsTask());
        s.Pass(500);
        Expect(true, s.A.Disk.Content.Read(keys[0])!.Accepted.Counter > 999, "the key was prepared");
        Expect(share, s.B.Host.Services.OwnShare.Term, "the share term");
        Expect((s.B.Id, true), Put(s, keys[1], 1), "the write of another key");
    }

    private static void ASealRenewsTheShareTerm(TransactionScript s)
    {
        var keys = KeysOf(s, s.B);
        s.Deliver(new Request.Seal(1, new Ballot(999, s.C.Id, 1, 0).Seal(), 0), s.A, s.C);
        Expect((s.B.Id, false), Put(s, keys[0], 1), "a write below the seal");
        s.Until("B has a higher share term", () => s.B.Host!.Services.OwnShare.Term?.Request.Ballot.Counter > 999);
        Expect((s.B.Id, true), Put(s, keys[1], 1), "the write of another key");
    }

    /// <summary>Replicas keep dropped ids only within a term (rule R70).</summary>
    private static void AClaimOfABusyKeyBeginsWithTheIdentity(TransactionScript s)
    {
        var key = KeysOf(s, s.A)[0];
        for (var i = 0; i < 2 * Limits.AppliedChanges; i++) s.Put(key, i);
        Restart(s, s.A);
        KeysOf(s, s.A);
        Expect((s.A.Id, true), Put(s, key, 1), "the first write after a restart");
        var accepted = s.A.Disk.Content.Read(key)!.Accepted;
        Expect(2, accepted.Seq - accepted.Term.Seq, "its accepts");
    }

    /// <summary>A change of a large batch keeps no proposer.</summary>
    private static void ABusyKeyKeepsItsTermBetweenClaims(TransactionScript s)
    {
        var key = KeysOf(s, s.A)[0];
        var ballots = Enumerable.Range(0, 2 * Limits.AppliedChanges).Select(i =>
        {
            var put = Change.Set(s.World.NewId(), Attempt.ValueOf(i)) with { Options = ChangeOptions.Bulk };
            s.Do(s.A, host => host.Store.ChangeAsync(key, put, default).AsTask());
            s.Pass(5);
            return s.A.Disk.Content.Read(key)!.Accepted;
        }).ToArray();
        Expect((true, false), (ballots[^1].IsClaimed, ballots[0].Term == ballots[1].Term), "claims of a quiet key");
        Expect(ballots[^2].Next(), ballots[^1], "the ballot of a busy key");
    }

    /// <summary>
    /// The owner's proposer stays in memory, while another node changes the key and the term is renewed.
    /// </summary>
    private static void AProposerClaimsTheNextShareTerm(TransactionScript s)
    {
        var key = KeysOf(s, s.A)[0];
        s.Put(key, 1);
        var rival = Change.Set(s.World.NewId(), Attempt.ValueOf(2));
        s.Do(s.B, host => host.Operations.Keys.ChangeAsync(key, rival, host.Clock.Deadline));
        s.Pass(20);
        s.A.Host!.Services.OwnShare.Term = null;
        s.Until("the term is renewed", () => s.A.Host.Services.OwnShare.Term is not null);
        Expect((s.A.Id, true), Put(s, key, 3), "the next write");
        Expect(3, s.Chosen(key).Revision, "its revision");
    }

    /// <summary>Rule R128. The release is stored without another request too.</summary>
    private static void AReleaseSharesTheNextCommit(TransactionScript s)
    {
        var held = s.Lock(s.Open(), s.X);
        s.Pass(20);
        var (release, commits) = (s.A.Disk.Content.Read(s.X)!.Accepted.Next(), s.A.Host!.Replica.CommitsBegun);
        var accept = new Request.Accept(s.X, 1, release, held with { Lock = null }) { CanWait = true };
        var stored = s.Begin(s.A, host => host.Replica.HandleCopyAsync(accept, host.Services.Terms.ConfigurationEpoch));
        s.Pass(1);
        Expect(commits, s.A.Host.Replica.CommitsBegun, "the commits after a millisecond");
        Expect(Reply.Acceptance.Instance, stored(), "the answer");
    }

    private static Request.Accept Written(
        TransactionScript s, Key key, Ballot ballot, long epoch = ClearEpochs.OfSystemKeys, long revision = 7)
    {
        var change = new AppliedChange(s.World.NewId(), revision, true, 0);
        return new(key, epoch, ballot, new(epoch, revision, Attempt.ValueOf(1), 0, revision - 1, [change]));
    }

    private static void Restart(TransactionScript s, ShellNode node)
    {
        node.Crash();
        s.Start(node);
    }
}
