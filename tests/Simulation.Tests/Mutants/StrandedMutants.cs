using OrleansKv.Consensus;
using OrleansKv.Engine;
using OrleansKv.Replication;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Deletion;
using OrleansKv.Replication.Expiry;
using OrleansKv.Replication.Histories;
using OrleansKv.Replication.Keys;
using OrleansKv.Replication.Listing;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Reconfiguring;
using OrleansKv.Replication.Routing;
using OrleansKv.Replication.Stranded;
using OrleansKv.Replication.Transactions;
using OrleansKv.Simulation.Stranded;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong ways to treat a write that only an absent node has stored (rules R25, and R162 to R168).</summary>
internal static class StrandedMutants
{
    private const string SameExpiry = "Entry.ExpiresAt != expiry.Overdue.Milliseconds";

    public static IEnumerable<Mutant> All =>
    [
        Wrong("an expiry deletes the revision of a local row", "AStrandedExpiryLeavesALaterPut",
            new(typeof(KeyMaintenance), "ExpireAsync", "if (await clockWait.UntilKnownAsync", """
                if (!overdue.IsNone)
                    return await keys.ChangeAsync(key, Change.Delete(expiry.Id, overdue.Milliseconds), deadline);
                if (await clockWait.UntilKnownAsync
                """),
            new(typeof(Expirer), "ExpireAsync", "new(overdue.ExpiresAt)",
                "new(((ReadResult.Found)overdue.ToLocalAnswer()).Revision)")),
        Wrong("an expiry deletes any value that expires", "AStrandedExpiryLeavesANewLease",
            new Edit(typeof(Batch), "Expire", SameExpiry, "Entry.ExpiresAt == 0")),
        Wrong("local sizes refuse a transaction", "OutdatedSizesRefuseNothing", new Edit(
            typeof(TransactionSizeCheck), "RefusalAsync", "await ConfirmAsync(plan, deadline)", "size.Refusal")),
        Wrong("a tombstone and an erased row are equal", "ADeleteThatAReadShowedIsFinal", new Edit(
            typeof(ReadTally), "Count", "_answers.Add((from, answer.Accepted, entry));",
            """
            if (entry is { IsTombstone: true }) answer = answer with { Accepted = Ballot.None };
            _answers.Add((from, answer.Accepted, entry));
            """)),
        Wrong("a settled read is a plain read", "ASettledNewKeyNeverReturns",
            new Edit(typeof(NodeStore), "GetAsync", "_parts.SettledReads", "_parts.Reads")),
        Wrong("a settled read leaves a transaction open", "ASettledTransactionNeverReturns",
            new Edit(typeof(SettledReads), "GetAsync", "is { } held &&", "is { Span: < 0 } held &&")),

        Wrong("a clear is installed without being chosen", "AClearThatOneNodeInstalledIsFinished", new Edit(
            typeof(Clearing), "RunAsync", "await ChooseAsync(next, deadline)", "(next, default(Outcome))")),
        Wrong("the survivors do not install a chosen clear", "AClearThatOneNodeInstalledIsFinished", new Edit(
            typeof(ControlKeySettler), "CheckAsync", "_clearTarget > terms.Epoch", "_clearTarget < 0")),
        Wrong("a listing shows a clear that no majority knows", "AClearThatAListingShowedIsFinal",
            new Edit(typeof(QuorumScan), "AskAsync", "pages.All(page => page.Epoch == epoch) ||", "epoch >= 0 ||")),
        Wrong("a bare promise is not settled", "AClearThatOneNodeAcceptedNeverHappens",
            new Edit(typeof(ControlKeySettler), "SettleAsync", "row is null ||", "row?.Entry is null ||")),
        Wrong("an unproven entry is not settled", "AClearThatAMinorityAcceptedIsDecided", new Edit(
            typeof(ControlKeySettler), "SettleAsync", "!watched.WasOpen",
            "!watched.WasOpen || promised == row.Accepted")),
        Wrong("a control key is changed under a held term", "AClearAfterManyOthersNeverHappens",
            new Edit(typeof(Proposer), "Begin", "_isControlKey ||", "")),
        Wrong("a term of a control key begins with the identity", "AStrandedTokenNeverWorks",
            new Edit(typeof(Proposer), "KeepingIds", "!_isControlKey &&", "")),
        Wrong("an open promise of a control key is erased", "TheEvidenceOfAClearIsNotErased",
            new Edit(typeof(Acceptor), "OnErase", "held.Promised > held.Accepted", "held.Promised < held.Accepted")),
        Wrong("new voters settle nothing", "AClearDoesNotOutlastItsWitnesses",
            new Edit(typeof(ControlKeySettler), "Watch", "ConfigurationEpoch: > 1", "ConfigurationEpoch: < 0")),
        Wrong("a start settles nothing", "ATokenOfAnOlderReleaseNeverWorks",
            new Edit(typeof(ControlKeySettler), "Watch", "|| replica.TryReadLocal(key) is not null", "")),
        Wrong("the target of a clear expires", "AStoredTargetNeverExpires",
            new Edit(typeof(Expirer), "NeedsActionAt", "key == ControlKeys.ClearTarget", "now < 0")),

        Wrong("a read shows that there is no such token", "ARevokedTokenStaysRevoked",
            new Edit(typeof(AccessControl), "ChangeAsync", "settles: true", "settles: false")),
        Wrong("a read shows that a policy is set already", "APolicyThatWasSetAgainStays",
            new Edit(typeof(PolicyEdits), "WriteAsync", "if (changesNothing && table.Version == 0)",
                "if (changesNothing) return new Outcome.Committed(table.Version, false); if (changesNothing)")),
        Wrong("a slow edit overwrites a later one", "ASlowPolicyLosesToALaterOne",
            new Edit(typeof(PolicyEdits), "WriteAsync", "|| clock.IsPast(firstDeadline)", "")),
        Wrong("a change of the voters begins after a pause", "APausedNodeDropsItsCommands",
            new Edit(typeof(VoterChanges), "RunAsync", "pauses.HasResumed", "since < 0")),
        Wrong("a control key is changed after a pause", "APausedNodeDropsItsCommands", new Edit(
            typeof(ProposalGate), "RefusalOf", "pauses.HasResumed", "call.Deadline < 0")),
        Wrong("a node serves before it has finished its clear", "ARestartFinishesAClearFirst",
            new Edit(typeof(BackgroundWork), "BackgroundWork", "_settler.CheckForInterruptedClear();", "")),
        Wrong("a ready node rejects a put while it finishes its clear", "AReadyNodeDelaysAPutUntilItsClearIsFinished",
            new Edit(typeof(ChangeGate), "WaitForClearAsync", "while (MustFinishClear", "while (!MustFinishClear")),
        Wrong("a cancel succeeds without a write", "ACanceledExchangeStaysCanceled", new Edit(
            typeof(VoterChanges), "CancelAsync", "await ConfirmUnchangedAsync(mine)", "new(mine.Current, true)")),
        Wrong("an existing voter is added without a write", "AVoterThatWasAddedAgainStays",
            new Edit(typeof(VoterChanges), "BeginAsync", "await ConfirmUnchangedAsync(mine)", "result")),
        Wrong("one of two voters cannot cancel a change", "AStrandedAdditionBlocksNoNewDisk",
            new Edit(typeof(Reconfiguration), "PlanDuringChange", "|| isStuck", "")),
    ];

    private static Mutant Wrong(string name, string scenario, params Edit[] edits) =>
        new(name, 1, edits) { Check = typeof(StrandedScenarios).FullName!, Theme = scenario };
}
