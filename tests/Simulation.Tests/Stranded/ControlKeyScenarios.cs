using OrleansKv.Consensus;
using OrleansKv.Engine;
using OrleansKv.Replication;
using OrleansKv.Replication.Peers;
using OrleansKv.Simulation.Shells;
using static OrleansKv.Simulation.Shells.TransactionScript;

namespace OrleansKv.Simulation.Stranded;

/// <summary>Stranded clears, tokens, history policies and changes of the voters (rules R163 to R167).</summary>
internal static class ControlKeyScenarios
{
    public static readonly (int Voters, Action<Stage> Play)[] All =
    [
        (3, AClearThatOneNodeInstalledIsFinished), (3, AClearThatOneNodeAcceptedNeverHappens),
        (3, AClearAfterManyOthersNeverHappens), (5, AClearThatAMinorityAcceptedIsDecided),
        (3, TheEvidenceOfAClearIsNotErased), (3, AClearDoesNotOutlastItsWitnesses), (3, AStoredTargetNeverExpires),
        (3, AStrandedTokenNeverWorks), (3, ATokenOfAnOlderReleaseNeverWorks), (3, ARevokedTokenStaysRevoked),
        (3, APolicyThatWasSetAgainStays), (3, AStrandedPolicyNeverHolds), (3, AStrandedExchangeNeverBegins),
        (3, ACanceledExchangeStaysCanceled), (3, AVoterThatWasAddedAgainStays), (2, AStrandedAdditionBlocksNoNewDisk),
        (3, ASlowPolicyLosesToALaterOne), (3, APausedNodeDropsItsCommands), (1, ARestartFinishesAClearFirst),
        (3, AClearThatAListingShowedIsFinal), (3, ARefusalDoesNotHideAProposal), (3, APauseDoesNotHideAProposal),
        (3, AnUnansweredReplacementIsUnknown), (3, AReadyNodeDelaysAPutUntilItsClearIsFinished),
    ];

    private static readonly Key X = Key.From("k0");
    private static readonly Caller Admin = HistoryScenarios.Admin;

    private static void AClearThatOneNodeInstalledIsFinished(Stage stage)
    {
        stage.Write('B', X, 1);
        stage.Strand(ClearAsync, sent => sent is Request.InstallEpoch, () => stage['A'].Disk.Content.State.Epoch > 1);
        ALaterPutSurvives(stage);
        Expect(2, stage['B'].Disk.Content.State.Epoch, "the clear epoch");
    }

    private static void AClearThatOneNodeAcceptedNeverHappens(Stage stage)
    {
        stage.World.PreventsReconciling = true;
        stage.Strand(ControlKeys.ClearTarget, ClearAsync);
        ALaterPutSurvives(stage);
    }

    /// <summary>An ordinary proposer would now hold its term, and begin a new one with the identity.</summary>
    private static void AClearAfterManyOthersNeverHappens(Stage stage)
    {
        for (var i = 0; i < Limits.AppliedChanges + 2; i++)
            Expect(true, stage.Ask('A', ClearAsync) is Outcome.Committed, "a clear succeeds");
        AClearThatOneNodeAcceptedNeverHappens(stage);
    }

    /// <summary>B is the only survivor that has promised, and its accepted entry hides the promise.</summary>
    private static void AClearThatAMinorityAcceptedIsDecided(Stage stage)
    {
        var key = ControlKeys.ClearTarget;
        var term = new Ballot(1000, stage['A'].Id, 1, 0);
        stage.World.HidesChanges = true;
        stage.Deliver(new Request.Prepare(key, 0, term), "ABE");
        stage.Deliver(new Request.Accept(key, 0, term.Next(), new(0, 1, Value.FromJson(2), 0, 0, [])), "AB");
        stage.Crash("AE");
        ALaterPutSurvives(stage);
    }

    private static void TheEvidenceOfAClearIsNotErased(Stage stage)
    {
        stage.World.PreventsReconciling = true;
        stage.Strand(ControlKeys.ClearTarget, ClearAsync);
        var erase = new Request.Erase(ControlKeys.ClearTarget, ClearEpochs.OfSystemKeys, Ballot.None);
        foreach (var name in "BC")
            stage.Ask(name, host => host.Replica.HandleCopyAsync(erase, stage.Cluster.ConfigurationEpoch));
        ALaterPutSurvives(stage);
    }

    /// <summary>Only A and C have promised, and C is removed before it has settled the key.</summary>
    private static void AClearDoesNotOutlastItsWitnesses(Stage stage)
    {
        stage.World.PreventsReconciling = true;
        var key = ControlKeys.ClearTarget;
        var term = new Ballot(1000, stage['A'].Id, 1, 0);
        stage.World.AddNodes(1);
        stage.Pass(1000);
        stage.World.Loses = sent => sent is PeerRequest.Protocol(Request.Prepare prepare) && prepare.Key == key;
        stage.Deliver(new Request.Prepare(key, 0, term), "AC");
        stage.Deliver(new Request.Accept(key, 0, term.Next(), new(0, 1, Value.FromJson(2), 0, 0, [])), "A");
        stage.Crash("A");
        stage.ChangeTo('B', "ABD");
        stage.Crash("C");
        stage.Pass(10); // the requests in flight arrive, and are lost
        stage.World.Loses = null;
        stage.Pass(Stranding.AWhile);
        stage.Write('B', X, 2);
        stage.Crash("D"); // so that every majority includes A's entry
        stage.Return();
        stage.Expect('B', X, 2);
    }

    /// <summary>The listing asks A, which alone has installed the clear, and B, which has missed the key.</summary>
    private static void AClearThatAListingShowedIsFinal(Stage stage)
    {
        stage.World.HidesChanges = true;
        stage.Crash("B");
        stage.Write('A', X, 1);
        stage.Crash("C");
        stage.Start("B");
        stage.Pass(1000);
        stage.Until("A reaches B", () => stage['A'].Host!.Replicas.ReachesMajority);
        stage.World.Loses = sent => sent is not
            (PeerRequest.Ping or PeerRequest.Page or PeerRequest.Rows or PeerRequest.Protocol(Request.InstallEpoch));
        stage.World.WithoutPongs = stage['A']; // they would tell B the clear epoch
        stage.Deliver(new Request.InstallEpoch(2), "A");
        stage.Deliver(new Request.Erase(X, 2, stage['A'].Disk.Content.Read(X)!.Accepted), "A");
        Expect(1, stage['B'].Disk.Content.State.Epoch, "the clear epoch of B before the listing");
        var listing = stage.Ask('A', host => host.Store.ListAsync(new("", null, 9), default).AsTask());
        Expect(null, listing.Error, "the error of the listing");
        Expect(0, listing.Keys.Count, "the listed keys");
        stage.Crash("A");
        stage.Pass(10); // the requests in flight arrive, and are lost
        stage.World.Loses = null;
        stage.Start("C");
        stage.Expect('C', X, null);
    }

    /// <summary>Releases 0.9 and 1.0 stored the target with an expiry of ten seconds.</summary>
    private static void AStoredTargetNeverExpires(Stage stage)
    {
        var term = new Ballot(1000, stage['A'].Id, 1, 0);
        var stored = new Entry(0, 1, Value.FromJson(2), stage.World.EarliestClock + 10_000, 0, []);
        stage.Deliver(new Request.Prepare(ControlKeys.ClearTarget, 0, term), "ABC");
        stage.Deliver(new Request.Accept(ControlKeys.ClearTarget, 0, term.Next(), stored), "ABC");
        stage.Pass(15_000);
        var target = stage.World.Chosen(ControlKeys.ClearTarget);
        Expect(true, target?.IsOverdue(stage.World.EarliestClock), "the target is kept, and overdue");
    }

    private static void ARestartFinishesAClearFirst(Stage stage)
    {
        stage.Strand(ControlKeys.ClearTarget, ClearAsync);
        Expect(1, stage['A'].Disk.Content.State.Epoch, "the clear epoch at the crash");
        stage.Start("A");
        var put = Change.Set(stage.World.NewId(), Attempt.ValueOf(2));
        var result = stage.Ask('A', host => host.Store.ChangeAsync(X, put, default).AsTask());
        stage.Pass(Stranding.AWhile);
        stage.Expect('A', X, result is Outcome.Committed ? 2 : null);
        result = stage.Ask('A', host => host.Store.ChangeAsync(X, put, default).AsTask());
        Expect(true, result is Outcome.Committed, $"a put after the clear ends as {result}");
    }

    /// <summary>A majority has installed the clear, but C has only its target when all nodes crash.</summary>
    private static void AReadyNodeDelaysAPutUntilItsClearIsFinished(Stage stage)
    {
        var key = ControlKeys.ClearTarget;
        var term = new Ballot(1000, stage['A'].Id, 1, 0);
        stage.World.HidesChanges = true;
        stage.Deliver(new Request.Prepare(key, 0, term), "ABC");
        stage.Deliver(new Request.Accept(key, 0, term.Next(), new(0, 1, Value.FromJson(2), 0, 0, [])), "ABC");
        stage.Deliver(new Request.InstallEpoch(2), "AB");
        stage.Crash("ABC");
        stage.World.HidesChanges = false;
        stage.Start("ABC");
        stage.Until("C is ready", () => stage['C'].Host!.IsReady);
        var put = Change.Set(stage.World.NewId(), Attempt.ValueOf(2));
        var result = stage.Ask('C', host => host.Store.ChangeAsync(X, put, default).AsTask());
        Expect(true, result is Outcome.Committed, $"a put at a ready node ends as {result}");
        stage.Pass(Stranding.AWhile);
        stage.Expect('A', X, 2);
    }

    /// <summary>The commands have waited in A's sockets, or between their own steps, while A was paused.</summary>
    private static void APausedNodeDropsItsCommands(Stage stage)
    {
        stage.Pass(1000);
        stage['A'].Process!.Pause(6000);
        stage.Pass(7000);
        var table = new TokenTable([]).ToValue()!;
        var written = stage.Ask('A', host => host.SystemKeys.CompareAndSetAsync(TokenTable.Name, table, null, default));
        Expect(true, written is Outcome.NotApplied, $"a write of the tokens ends as {written}");
        Expect(false, stage.Ask('A', host => CreateTokenAsync(host, "late")) is Outcome.Committed, "a token");
        Expect(true, stage.Ask('A', host => KeepAsync(host, 1)) is Outcome.NotApplied, "a policy is refused");
        Expect(true, stage.TryBegin('A', VoterChange.To(Stage.Set("AB"))) is not null, "a removal is refused");
    }

    /// <summary>An edit that also keeps more first scans its keys, which takes longer than its client waits.</summary>
    private static void ASlowPolicyLosesToALaterOne(Stage stage)
    {
        var old = Enumerable.Range(0, 10).Select(i => new HistoryPolicy($"p{i}/", 20, TimeSpan.FromHours(1))).ToList();
        stage.Ask('B', host => SetAsync(host, old));
        stage.World.DelaysReply = sent => sent is PeerRequest.Protocol or PeerRequest.Ping ? 0 : 200;
        Task? slow = null;
        var edited = old.Select(policy => new HistoryPolicy(policy.Prefix, 2, null));
        stage['A'].Process!.Run(() => slow = SetAsync(stage['A'].Host!, edited));
        stage.Pass(1600);
        Expect(false, slow!.IsCompleted, "the slow edit has ended");
        Expect(true, stage.Ask('B', host => SetAsync(host, old)) is Outcome.Committed, "the policies are reset");
        stage.Until("the slow edit ends", () => slow.IsCompleted);
        Expect(20, stage.Ask('B', host => host.Store.Histories.ReadPoliciesAsync(default))?.Policies[0].Count, "count");

        static Task<Outcome> SetAsync(ReplicaHost host, IEnumerable<HistoryPolicy> policies) =>
            host.Store.Histories.EditPoliciesAsync(_ => PolicyTable.Of(policies), default);
    }

    private static void ALaterPutSurvives(Stage stage)
    {
        stage.Pass(Stranding.AWhile);
        stage.Write('B', X, 2);
        stage.Return();
        stage.Expect('B', X, 2);
    }

    private static void AStrandedTokenNeverWorks(Stage stage)
    {
        for (var i = 0; i < Limits.AppliedChanges + 2; i++)
            Expect(true, stage.Ask('A', host => CreateTokenAsync(host, $"t{i}")) is Outcome.Committed, "created");
        stage.Strand(ControlKeys.Tokens, host => CreateTokenAsync(host, "stranded"));
        stage.Pass(Stranding.AWhile);
        stage.Return();
        ExpectNoToken(stage);
    }

    /// <summary>Release 0.8 holds the term of the key, so the survivors have no promise when they upgrade.</summary>
    private static void ATokenOfAnOlderReleaseNeverWorks(Stage stage)
    {
        stage.World.PreventsReconciling = true;
        stage.Ask('A', host => CreateTokenAsync(host, "first"));
        stage.Pass(1000);
        stage.Crash("BC");
        var row = stage['A'].Disk.Content.Read(ControlKeys.Tokens)!;
        var table = new TokenTable([new("stranded", TokenTable.HashOf("stranded"), Role.Admin, [], default)]).ToValue();
        var next = Batch.Apply(row.Entry!, [new(Change.Set(stage.World.NewId(), table!), 0)]).Entry;
        stage.Deliver(new Request.Accept(ControlKeys.Tokens, 0, row.Accepted.Next(), next), "A");
        stage.Crash("A");
        stage.Start("BC");
        stage.Pass(Stranding.AWhile);
        stage.Return();
        ExpectNoToken(stage);
    }

    private static void ARevokedTokenStaysRevoked(Stage stage)
    {
        stage.Strand(ControlKeys.Tokens, host => CreateTokenAsync(host, "stranded"));
        var revoked = stage.Ask('B', host => EngineOf(host).Access.RevokeAsync(Admin, "stranded", default).AsTask());
        Expect(true, revoked.Refusal is Refusal.NoSuchToken, "there is no such token");
        ReturnInPlaceOfC(stage);
        ExpectNoToken(stage);
    }

    private static void APolicyThatWasSetAgainStays(Stage stage) => NarrowAPolicy(stage, () =>
    {
        Expect(true, stage.Ask('B', host => KeepAsync(host, 20)) is Outcome.Committed, "the policy is set again");
        ReturnInPlaceOfC(stage);
    });

    private static void AStrandedPolicyNeverHolds(Stage stage) => NarrowAPolicy(stage, () =>
    {
        stage.Pass(Stranding.AWhile);
        stage.Return();
    });

    private static void NarrowAPolicy(Stage stage, Action afterward)
    {
        stage.Ask('A', host => KeepAsync(host, 20));
        for (var value = 0; value < 10; value++) stage.Write('B', X, value);
        stage.Pass(6000); // no edit has to wait for the leases of older policies
        stage.Strand(PolicyTable.Key, host => KeepAsync(host, 1));
        afterward();
        Expect(10, stage.Ask('B', host => host.Store.Histories.ReadAsync(X, default))?.Revisions.Count, "revisions");
    }

    private static void AStrandedExchangeNeverBegins(Stage stage)
    {
        StrandAChange(stage, "ABD");
        stage.Pass(Stranding.AWhile);
        stage.Return();
        Expect(1, stage.Cluster.ConfigurationEpoch, "the configuration");
    }

    private static void ACanceledExchangeStaysCanceled(Stage stage)
    {
        StrandAChange(stage, "ABD");
        stage.Cancel('B');
        ReturnInPlaceOfC(stage);
        Expect(1, stage.Cluster.ConfigurationEpoch, "the configuration");
    }

    private static void AVoterThatWasAddedAgainStays(Stage stage)
    {
        StrandAChange(stage, "ABD");
        stage.Start("A");
        stage.World.Loses = sent => sent is PeerRequest.Protocol(Request.Prepare { Ballot.Node.Number: 1 });
        stage.World.HidesChanges = true;
        var isDone = stage.Ask('B', host => host.ChangeVotersAsync(new(Add: Stage.Set("C")))).IsDone;
        stage.Crash("C");
        stage.World.Loses = null;
        stage.World.HidesChanges = false;
        stage.Pass(Stranding.AWhile);
        Expect(isDone, stage.Cluster.ConfigurationEpoch == 1, "the voters are unchanged");
    }

    private static void AStrandedAdditionBlocksNoNewDisk(Stage stage)
    {
        stage.Write('B', X, 1);
        StrandAChange(stage, "ABC");
        stage['B'].LoseDisk();
        stage.Start("AB");
        stage.Begin('A', new(Replace: Stage.Set("B")));
        stage.UntilVoters("AB");
        stage.Expect('B', X, 1);
    }

    private static void ARefusalDoesNotHideAProposal(Stage stage) => InterruptAProposal(stage, () => stage.Crash("D"));

    private static void APauseDoesNotHideAProposal(Stage stage) =>
        InterruptAProposal(stage, () => stage['A'].Process!.Pause(6000));

    private static void InterruptAProposal(Stage stage, Action interrupt)
    {
        stage.World.AddNodes(1);
        stage.Pass(1000);
        var key = ControlKeys.SuccessorOf(stage.Cluster);
        stage.World.HidesChanges = true;
        stage.World.Loses = sent => sent is PeerRequest.Protocol(Request.Accept);
        Task<VoterChangeResult>? adding = null;
        stage['A'].Process!.Run(
            () => adding = stage['A'].Host!.ChangeVotersAsync(new(Add: Stage.Set("D")), TimeSpan.FromSeconds(8)));
        stage.Until("A has stored the change", () => stage['A'].Disk.Content.Read(key)?.Entry?.Value is not null);
        interrupt();
        ExpectUnknown(stage.Ask('B', _ => adding!).Refusal);
    }

    private static void AnUnansweredReplacementIsUnknown(Stage stage)
    {
        stage['B'].LoseDisk();
        stage.Start("B");
        stage.Pass(1000);
        stage.World.Loses = sent => sent is PeerRequest.ChangeVoters;
        ExpectUnknown(stage.TryBegin('B', new(Replace: Stage.Set("B"))));
    }

    private static void ExpectUnknown(string? answer) =>
        Expect(true, answer?.Contains("may still take effect"), $"'{answer}' is an unknown outcome");

    private static void StrandAChange(Stage stage, string voters)
    {
        stage.World.AddNodes(1);
        stage.Pass(1000);
        stage.Strand(
            ControlKeys.SuccessorOf(stage.Cluster),
            host => host.ChangeVotersAsync(VoterChange.To(Stage.Set(voters)), TimeSpan.FromSeconds(5)));
    }

    /// <summary>Leaves the survivors no time to settle in the background: the next majority includes A.</summary>
    private static void ReturnInPlaceOfC(Stage stage)
    {
        stage.Crash("C");
        stage.Return();
    }

    private static void ExpectNoToken(Stage stage)
    {
        var found = stage.Ask('A', host => EngineOf(host).Access.FindAsync("stranded").AsTask());
        Expect(true, found.Refusal is Refusal.WrongToken, "the stranded token is refused");
    }

    private static Task<Outcome> ClearAsync(ReplicaHost host) => host.Store.ClearAsync(0, default).AsTask();

    private static async Task<Outcome> CreateTokenAsync(ReplicaHost host, string name) =>
        (await EngineOf(host).Access.CreateAsync(Admin, new(name, TokenTable.HashOf(name), Role.Admin), default)).Value;

    private static async Task<Outcome> KeepAsync(ReplicaHost host, int count) =>
        (await EngineOf(host).SetPolicyAsync(Admin, new("", count, null), default)).Value;

    private static StoreEngine EngineOf(ReplicaHost host) =>
        new(host.Store, host.Watches, host.Ids, new(), host.StoreTime, host.SystemKeys);
}
