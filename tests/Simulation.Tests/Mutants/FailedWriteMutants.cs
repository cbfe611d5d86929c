using OrleansKv.Consensus;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.ShareTerms;
using OrleansKv.Replication.Snapshots;
using OrleansKv.Replication.Stranded;
using OrleansKv.Simulation.Shells;
using OrleansKv.Simulation.Stranded;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong ways to decide the unfinished writes of an absent node (rules R190 to R193).</summary>
internal static class FailedWriteMutants
{
    public static IEnumerable<Mutant> All => [.. LosingWrites, .. RevivingWrites];

    /// <summary>Each of these drops an entry that was chosen.</summary>
    private static IEnumerable<Mutant> LosingWrites =>
    [
        new("a reconciled replica rules out entries above its seal", 300,
            new Edit(typeof(ReportedEntry), "RulesOut", " && other.Accepted < Reconciled", ""))
        {
            Check = typeof(ShellRun).FullName!,
            IsJudgedByClients = true,
        },
        Wrong("a replica is reconciled without a copy", "WritesThatOneSurvivorMissedAreKept",
            new(typeof(Reconciler), "SealAndCopyAsync", "!await copy.AwaitCopyAsync(cancellation)", "copy is null")),
        Wrong("a replica is reconciled without a peer's seal", "ASealThatNoPeerStoredRulesOutNothing",
            new(typeof(Reconciler), "SealAndCopyAsync", "if (!await ConfirmsAsync(peer, seal, quorum)) return false;",
                "")),
        Wrong("a replica is reconciled with a minority", "ASealThatNoPeerStoredRulesOutNothing",
            new(typeof(Reconciler), "TryReconcileAsync", "copied[i]", "copied.Length > i")),
        Wrong("a replica is reconciled with a peer that was cleared", "AnUnfinishedClearHidesNoWrite",
            new(typeof(Reconciler), "SealAndCopyAsync", "new Request.InstallEpoch(seal.Epoch)",
                "new Request.AskEpoch()")),
        Wrong("a lost row rules out the copy of a replica that is reconciled as far", "ALostRowRulesOutNothing",
            new(typeof(ReportedEntry), "RulesOut", " && other.Reconciled < Reconciled", "")),
        Wrong("the first majority rules out an entry", "ALostRowIsKeptWhenAPeerHasJustReturned",
            new(typeof(Proposer), "AwaitAllVoters", "_tally.IsComplete", "_tally.IsWon")),
        Wrong("an entry on a majority is ruled out", "ALostRowIsKeptWhenOnlyItsReplicaIsReconciled",
            new(typeof(AdoptedEntry), "AddVote", "_best = default;", "_best = _best with { };")),
        Wrong("a rejection helps to rule out an entry", "ALostRowIsKeptWhenTheLastVoterRejects",
            new(typeof(Proposer), "AwaitAllVoters", "if (_isContested) Lost(now); else", "")),
    ];

    /// <summary>Each of these lets a failed write take effect long afterward.</summary>
    private static IEnumerable<Mutant> RevivingWrites =>
    [
        Wrong("no voter is ever absent", "ALateAcceptIsRefused",
            new(typeof(AbsentVoters), "Find", "quorum.Members - reached", "reached - reached")),
        Wrong("the survivors end only share terms", "AWriteUnderTheTermOfOneKeyStaysFailed",
            new(typeof(PreparedTerms), "Note", "Note(prepare.Ballot);", "Note(prepare.Ballot with { Counter = 1 });")),
        Wrong("the survivors forget their promises in a restart", "PromisesFromBeforeARestartAreSealed",
            new(typeof(Reconciler), "SealAbove", "_promisedBeforeStart?.Counter ?? 0", "0")),
        Wrong("a promise does not say how far its replica is reconciled", "OneSurvivorRulesOutAFailedWrite",
            new(typeof(Acceptor), "OnPrepare", "Reconciled = state.Reconciled", "Reconciled = Ballot.None")),
        Wrong("ruling out an entry needs every voter", "AHungVoterDoesNotKeepAFailedWriteUndecided",
            new(typeof(Proposer), "Tick", "else if (IsRulingOut) Won(now);", "")),
        Wrong("ruling out an entry waits for a whole round", "AHungVoterDoesNotKeepAFailedWriteUndecided",
            new(typeof(Proposer), "AwaitAllVoters", "timing.MaxBackOff / 4", "timing.RoundTimeout")),
        Wrong("a backup takes a failed write", "ABackupLeavesOutAFailedWrite",
            new(typeof(SnapshotMerge), "Newest", "pages[i].Reconciled", "Ballot.None")),
        Wrong("a share term is used with a failed write in its rows",
            "ANodeThatCannotReconcileDoesNotBuildOnAFailedWrite",
            new(typeof(SharePreparer), "TryPrepareAsync", "point?.Reconciled", "Ballot.None")),
        Wrong("a returning replica is reconciled with its failed writes", "AClaimDoesNotBuildOnAFailedWrite",
            new(typeof(StrandedRows), "RepairAsync", "reconciled <= own", "reconciled >= own")),
        Wrong("a voter that is heard is never absent", "ANodeThatIsHeardButNotReachedIsSealedOnce",
            new(typeof(AbsentVoters), "Find", "silent : quorum.Members", "silent : silent")),
        Wrong("the survivors end only the terms of the absent voter", "AWriteThatOnlyAnAbsentPeerStoredStaysFailed",
            new(typeof(AbsentVoters), "Find", "silent : quorum.Members", "silent : _unreached")),
    ];

    private static Mutant Wrong(string name, string scenario, Edit edit) =>
        new(name, 1, edit) { Check = typeof(StrandedScenarios).FullName!, Theme = scenario };
}
