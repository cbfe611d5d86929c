using OrleansKv.Consensus;
using OrleansKv.Replication.CatchUp;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Deletion;
using OrleansKv.Replication.Keys;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Retries;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong readings in the product's own shells; simulated as whole hosts.</summary>
internal static class ReplicationMutants
{
    public static IReadOnlyList<Mutant> All { get; } =
    [
        .. Written.Concat(DiskMutants.All).Concat(ClockMutants.All)
            .Concat(SystemKeyMutants.OfHosts).Concat(ListingMutants.All).Concat(FenceMutants.OfHosts)
            .Concat(TransactionMutants.BySeeds)
            .Concat(SnapshotMutants.All)
            .Select(mutant => mutant with { Check = typeof(Shells.ShellRun).FullName! }),
        .. BulkMutants.All,
        .. FloorMutants.All, .. ShareMutants.OfHosts, .. DigestMutants.All, .. UpgradeMutants.All,
        .. TransactionMutants.ByScenarios, .. DiskMutants.ByScenarios,
        .. VoterChangeMutants.All, .. RecoveryMutants.All,
        .. RetryMutants.All,
        .. GroupMutants.All,
        .. SnapshotListingMutants.All,
        .. StrandedMutants.All, .. FailedWriteMutants.All,
        .. HistoryMutants.All, .. RestoreMutants.All,
        .. SlownessMutants.All,
        .. GrainMutants.All,
        .. FleetMutants.All,
        .. WatchMutants.All,
        .. AgingMutants.All,
        .. ModelMutants.All,
        Rare("a condition fails on an overdue value that its batch removes", "ACreateMeetsAnOverdueValue",
            new(typeof(Batch), "Decide", "new Outcome.Overdue()", "new Outcome.ConditionFailed(Entry.Revision)")),
        Rare("a reader's clock expires a value by itself", "AReadMeetsAnOverdueValue", new(
            typeof(KeyOperations), "ResultOrExpireAsync", "return await ExpireAsync(key, entry, deadline) switch",
            "return (await Task.FromResult<Outcome>(new Outcome.Committed(0, false))) switch")),
        Rare("the age of a retry has no slack", "ARetryIsSlow",
            new(typeof(RetryDates), "WithSentAfter", "+ AgeSlack", "")),
        Rare("a repeat whose id is not found is applied", "ARetryIsSlow",
            new(typeof(Batch), "Decide", "attempt.MayBeDroppedBy(Entry)", "Entry.Since < 0")),
        Rare("the time of a dropped id is forgotten", "ARetryIsSlow",
            new(typeof(Batch), "Remember", "Math.Max(sinceTime, dropped)", "before.SinceTime")),
        Rare("catch-up moves on though a record was not fetched", "AFetchIsInterrupted",
            new(typeof(PeerCatchUp), "FetchAsync", "refused is null) return false;", "refused is null) return true;")),
        Rare("catch-up moves on though a key was not repaired", "ARepairIsInterrupted",
            new(typeof(PeerCatchUp), "FetchAsync", "if (fetched.Contains(false)) return false;", "")),
        Rare("catch-up asks for system keys in the epoch of the replica", "ARepairIsInterrupted",
            new(typeof(PeerCatchUp), "FetchAsync", "ClearEpochs.Of(key, epoch)", "epoch")),
        Rare("a clear that was missed is not delivered", "AClearIsMissed",
            new(typeof(PeerCatchUp), "InstallAsync", "epoch <= terms.Epoch", "epoch > 0")),
        Rare("a clear, repeated, installs one epoch more", "AClearIsRepeated",
            new(typeof(Clearing), "RunAsync", "InstallEpoch(target)", "InstallEpoch(target++)")),
        Rare("catch-up moves on before it looks", "CatchUpIsInterrupted", new(
            typeof(PeerCatchUp), "PullAsync", "if (asked is not PeerReply.Changes page) return false;",
            "await AdvanceAsync(until); if (asked is not PeerReply.Changes page) return false;")),
        Rare("the last change of a replaced disk counts for the new one", "ANewDiskIsSlowToReport",
            new(typeof(CatchUpService), "StatusOf", "&& status.LastChange <= shown.Seen", "")),
    ];

    private static Mutant Rare(string name, string scenario, Edit edit) =>
        new(name, 1, edit) { Check = typeof(Shells.RareScenarios).FullName!, Theme = scenario };

    public static IEnumerable<Mutant> Written =>
    [
        new("a host answers before its sync", 50, new Edit(
            typeof(Replication.Replicas.Replica), "CommitBatch",
            """
            if (!batch.IsEmpty) Commit(batch);
            foreach (var (work, reply) in _replies) work.Receiver.Receive(Node, reply);
            """,
            """
            foreach (var (work, reply) in _replies) work.Receiver.Receive(Node, reply);
            if (!batch.IsEmpty) Commit(batch);
            """)),
        new("a clear or a listing asks one replica", 200, new Edit(
            typeof(Majority), "AskEachAsync", "new Tally(quorum)",
            "new Tally(Quorum.Of(NodeSet.Of(replicas.Self), 0))")),
        new("a quorum read believes one replica", 50, new Edit(
            typeof(Replication.Reads.QuorumRead), "QuorumRead", "_tally = new(_quorum);",
            "_tally = new(Quorum.Of(NodeSet.Of(replicas.Self), 0));")),
        new("a replica says that it has what its reader has, whatever it has", 50, new Edit(
            typeof(Replication.Replicas.Replica), "TryAnswerFromMemory",
            "&& _store.IsKnownToHold(read.Key, known, request.Epoch)",
            "")),
        new("a row is overwritten unread although a higher ballot was promised", 200, new Edit(
            typeof(Register), "IsOverwritable", "Promised == Accepted && ", "")),
        new("a lost disk votes", 500,
            new Edit(typeof(Formation), "Join", "if (other.HasMember(self, diskId))", "if (other.Find(self) != null)"),
            new Edit(
                typeof(Voters), "IsMine",
                "voter.Node == _options.Node && voter.DiskId == _replica.Store.Identity.DiskId",
                "voter.Node == _options.Node")),
        new("a lookup takes another request for this one", 500, new Edit(
            typeof(Batch), "Decide", "&& change.IsRequestOf(same)", ""))
        {
            Theme = "impostors",
        },
        new("a change knows no deadline", 50, new Edit(
            typeof(KeyOperations), "ChangeAsync", "ProposeAsync(key, attempt, deadline)",
            "ProposeAsync(key, attempt, new(deadline.Milliseconds + 3000))")),
        new("a promise reports the floor only for an absent key", 200, new Edit(
            typeof(Acceptor), "OnPrepare", "Math.Max(row?.Entry?.HighestRevision ?? 0, state.Floor.Revision)",
            "row?.Entry?.Revision ?? state.Floor.Revision"))
        {
            Theme = "floors",
        },
        new("a proposer's timer is armed once", 50, new Edit(
            typeof(KeyProposer), "OnTimer", "_timerAt = long.MaxValue;", "")),
    ];
}
