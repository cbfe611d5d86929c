using OrleansKv.Consensus;
using OrleansKv.Replication.CatchUp;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Deletion;
using OrleansKv.Replication.Reconfiguring;
using OrleansKv.Replication.Replicas;
using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong readings of the rules by which voters are changed (R71 to R78); simulated as whole hosts.</summary>
internal static class VoterChangeMutants
{
    private const string BothSets = "Old.HasMajority(yes) && New.HasMajority(yes)";

    public static IEnumerable<Mutant> All => [.. OfQuorums, .. OfDecisions, .. OfSeals, .. OfHandovers, .. OfCopies];

    private static IEnumerable<Mutant> OfQuorums =>
    [
        In("both-sets", "the old voters decide alone", new(typeof(Quorum), "IsMet", BothSets, "Old.HasMajority(yes)")),
        In("both-sets", "the new voters decide alone", new(typeof(Quorum), "IsMet", BothSets, "New.HasMajority(yes)")),
        In("both-sets", "a majority of all old and new voters decides", new(
            typeof(Quorum), "IsMet", BothSets, "new VoterSet(Old.Names | New.Names, Old.Replaced).HasMajority(yes)")),
        In("both-sets", "a new disk counts among the old voters by its name", new(
            typeof(VoterSet), "Counted", "Names - Replaced", "Names")),
    ];

    private static IEnumerable<Mutant> OfDecisions =>
    [
        In("unfinished-decision", "a voter decides about the next configuration alone", new(
            typeof(Succession), "DecideAsync", "OldVotersOf(quorum)",
            "CountedBy(Quorum.Of(NodeSet.Of(replicas.Self), quorum.ConfigurationEpoch))")),
        In("unfinished-decision", "a successor is adopted before it is chosen", new(
            typeof(Succession), "DecideAsync", "if (proposed.Entry?.Value is not { } value)",
            "if ((proposed.Entry ?? replica.Store.Read(KeyOf(current))?.Entry)?.Value is not { } value)")),
        In("used-disk", "one key decides about all configurations", new(
            typeof(Succession), "DecideAsync", "KeyOf(current)", "KeyOf(current with { ConfigurationEpoch = 1 })")),
        In("new-voters-die", "the new voters are asked about the next configuration too", new(
            typeof(Succession), "DecideAsync", "OldVotersOf(", "CountedBy(")),
        In("used-disk", "a removed disk is added again as it is", new(
            typeof(Voters), "LoseVote", "_loss = reason;", "")),
        In("late-cancel", "a new disk is only asked whether it is empty", new(
            typeof(VoterChanges), "BeginAsync", "await InviteAsync(mine, next)", "default(string)")),
    ];

    private static IEnumerable<Mutant> OfSeals =>
    [
        In("rivals", "a handover seals nothing", new(
            typeof(Acceptor), "OnSeal", "Ballot.Max(state.Seal, m.Ballot)", "state.Seal")),
        In("rivals", "a seal is promised for absent keys only", new(
            typeof(Acceptor), "Promised", "Ballot.Max(row?.Promised ?? state.Floor.Ballot, state.Seal)",
            "row?.Promised ?? Ballot.Max(state.Floor.Ballot, state.Seal)")),
        In("rivals", "a seal leaves out promises", new(
            typeof(HandoverScan), "Highest", "[rows.Ballot,",
            "[store.Changes(0, 1000).Select(changed => changed.Accepted).Max(),")),
        In("rivals-erased", "a seal leaves out floors", new(
            typeof(HandoverScan), "Highest", "state.Floor.Ballot,", "")),
        In("rivals-share", "a seal leaves out share promises", new(
            typeof(HandoverScan), "Highest", "state.Shares.Highest,", "")),
    ];

    private static IEnumerable<Mutant> OfHandovers =>
    [
        In("without-catch-up", "a handover skips deleted keys", new(
            typeof(HandoverScan), "VisitAccepted", "!head.Accepted.IsNone",
            "store.Read(head.Key)?.Entry?.Value != null")),
        In("without-catch-up", "a handover skips system keys", new(
            typeof(HandoverScan), "VisitAccepted", "!head.Accepted.IsNone",
            "!head.Accepted.IsNone && !head.Key.IsSystem")),
        In("without-catch-up", "a handover carries no revision floor", new(
            typeof(Acceptor), "OnSeal", "row, m.Revision)", "row, 0)")),
        In("without-catch-up", "the old voters alone prove a key", new(
            typeof(Handover), "IsProven", "_quorum.IsMet(holders)", "_quorum.Old.HasMajority(holders)")),
        In("without-catch-up", "a handover resumes where an earlier one has stopped", new(
            typeof(VoterChangeDriver), "Restart", "= (mine, null, null,", "= (mine, _handover, null,")),
        In("busy-nodes-leave", "nodes are removed while changes of their clients are open", new(
            typeof(VoterChangeDriver), "HandOverAsync", "if (!_isDrained)", "if (_isDrained)")),
        In("erase-then-cancel", "tombstones are erased while the voters are changed", new(
            typeof(TombstoneEraser), "CanErase", "!quorum.IsJoint &&", "")),
        In("old-copy-after-cancel", "the record of a new disk overwrites that of the disk that it replaces", new(
            typeof(SeenDisks), "AdmitAsync", "admitted.Replaced = FindReplaced(peer, disk);", "")),
        In("old-copy-before-cancel", "a disk that is being replaced is not checked", new(
            typeof(Voters), "MarkLost", "_loss is not null", "NoVoteReason is not null")),
        In("old-copy-of-new-disk", "the record of a replaced disk outlasts the change", new(
            typeof(SeenDisks), "AddAllTo", "entry.Replaced = FindReplaced(entry.Node, entry.Disk);", "")),
        In("unlisted", "a removed node is believed", new(
            typeof(Voters), "MeetAsync", "if (hasMajority && !Listed", "if (!hasMajority && !Listed")),
    ];

    /// <summary>Rules R75 and R117.</summary>
    private static IEnumerable<Mutant> OfCopies =>
    [
        In("changes-behind-copy", "a copy in key order covers the changes up to its end", new(
            typeof(SortedCopy), "RunAsync", "_began ??=", "_began =")),
        In("changes-behind-copy", "a copy in key order skips deleted keys", new(
            typeof(HandoverScan), "Copy", "!row.Accepted.IsNone", "store.Read(row.Key)?.Entry?.Value != null")),
        In("recent-key-copied", "a copy skips the keys in which censuses differ", new(
            typeof(SortedCopy), "RunAsync", "fetch(differing,", "fetch([],")),
        In("same-keys", "a digest leaves out the ballots", new(
            typeof(HandoverScan), "Heads", "EntryCodec.Write(bytes, head.Accepted);", "")),
        In("same-keys", "one digest proves a range", new(
            typeof(Handover), "CompareAsync", "answers.All(", "answers.Any(")),
        In("equal-digests", "digests are compared without a seal", new(
            typeof(Handover), "CompareAsync", "PageRows, seal)", "PageRows)")),
        In("recent-key-handed-over", "a handover skips the keys in which censuses differ", new(
            typeof(Handover), "CompareCensusesAsync", "keys.Chunk(", "keys.Take(0).Chunk(")),
        In("old-key-handed-over", "a comparison ignores the replicas whose censuses do not match", new(
            typeof(CensusComparison), "FindDifferencesAsync", "found.All(", "found.Any(")),
    ];

    private static Mutant In(string scenario, string name, Edit edit) =>
        new(name, 1, edit) { Check = typeof(VoterChangeScenarios).FullName!, Theme = scenario };
}
