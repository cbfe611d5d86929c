using OrleansKv.Consensus;
using OrleansKv.Replication;
using OrleansKv.Replication.CatchUp;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Peers;
using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation.Mutants;

/// <summary>
/// Wrong readings of the rules about old disks and operators' procedures (R41, R172 to R174, R186 and R187).
/// </summary>
internal static class RecoveryMutants
{
    private static readonly Edit AnswersAnyRead = new(
        typeof(NonVoterRequests), "IsAllowed", "read.Epoch <= clearEpoch", "read is not null");

    private static readonly Edit ReadsInOwnEpoch = new(
        typeof(Replication.Reads.QuorumReader), "Create",
        "role.HasVote ? terms.Epoch : ReplicaState.Initial.Epoch", "terms.Epoch");

    private static readonly Edit BelievesCopies = new(
        typeof(HelloJudge), "TrustIn", "if (met.Contradiction(hello) is not null)", "if (hello is null)");

    private static readonly Edit ConfirmsAlone = new(
        typeof(MetPeers), "IsConfirmed", "return configuration", "return true || configuration");

    private static readonly Edit AwaitsUnlistedNewVoters = new(
        typeof(VoteCheck), "Update", "(listed | configuration.Current)", "(listed | configuration.ToQuorum().Members)");

    private static readonly Edit IgnoresObjection = new(
        typeof(Reconfiguration), "Plan", "is { } objection", "is { Length: 0 } objection");

    public static IEnumerable<Mutant> All =>
        [.. BySeeds, .. OfRequests, .. OfHellos, .. OfDoubtfulPeers, .. OfObjections, .. OfProcedures];

    /// <summary>Random runs of the operators find the bugs of release 0.9.</summary>
    private static IEnumerable<Mutant> BySeeds =>
    [
        InTheme("copied-folders", "a read at a cleared copy clears the cluster", AnswersAnyRead, ReadsInOwnEpoch),
        InTheme("old-disks", "a read at a replaced disk spreads its stranded clear", AnswersAnyRead, ReadsInOwnEpoch),
        InTheme("copied-folders", "a copy takes the vote of a healthy disk", BelievesCopies),
        InTheme("mixed-up-folders", "an old copy replaces the disk that has objected to it", IgnoresObjection),
        InTheme("shrinking", "removed nodes are stopped while the voters need them", ConfirmsAlone),
        InTheme("shrinking", "no message says how to end the wait for a dead node", new Edit(
            typeof(VoteCheck), "Explain", "advice?.Unlist ??", "advice?.Unlist ?? \"wait\" ??")),
    ];

    private static IEnumerable<Mutant> OfRequests =>
    [
        In("cleared-copy", "a voter adopts the clear epoch of an older release's read", AnswersAnyRead),
        In("cleared-copy", "a key's grain adopts the clear epoch of a non-voter's read", new(
            typeof(NonVoterRequests), "IsAllowed", "get.Read.Epoch <= clearEpoch", "get is not null")),
        In("cleared-copy", "a non-voter answers a local read from its own rows", new(
            typeof(NodeStore), "ReadLocalAsync", "_role.IsNonVoter &&", "_role.IsOutside &&")),
        In("cleared-copy-stops", "a non-voter announces its status under the name of a voter",
            new(typeof(NonVoterRequests), "IsAllowed", "_ => false", "_ => request is PeerRequest.News"),
            new Edit(typeof(CatchUpService), "StatusOf", "status.HasVote ?", "status.Epoch > 0 ?")),
        In("outdated-voter", "catch-up installs the clear epoch of a peer that does not vote yet", new(
            typeof(CatchUpService), "StatusOf", "status.HasVote ?", "status.Epoch > 0 ?")),
        In("outdated-voter", "a node reads in its own clear epoch before it votes", ReadsInOwnEpoch),
    ];

    private static IEnumerable<Mutant> OfHellos =>
    [
        In("copy-with-other-voters", "the configuration of a contradicted copy is adopted", BelievesCopies),
        In("copy-of-whole-cluster", "a copy never believes the voters that it contradicts", new(
            typeof(HelloJudge), "Judge", "&& IsOutvoted(theirs)", "&& mine is null")),
        In("two-copies", "a running voter gives its vote to a majority of copies", new(
            typeof(HelloJudge), "Judge", "&& isStarting", "")),
        In("two-copies", "a node starts to vote although a doubtful peer objects", new(
            typeof(VoteCheck), "Update", "_isDisputed = dispute is not null;", "_isDisputed = false;")),
        In("disk-of-test-cluster", "one voter of a later configuration is trusted", new(
            typeof(HelloJudge), "TrustIn", "mine.Voters.Length == 1", "mine.Voters.Length > 0")),
        In("disk-of-test-cluster", "a node that has just started counts as isolated", new(
            typeof(HelloJudge), "IsIsolated", ">= IsolationSuspicions *", ">= 0 *")),
        In("stale-majority", "a majority of a later configuration is not trusted", new(
            typeof(HelloJudge), "TrustIn", "|| theirs.ToQuorum().IsMet(met.HoldersOf(theirs))", "")),
        In("one-new-voter-left", "an isolated node never follows a single new voter", new(
            typeof(HelloJudge), "Judge", "&& IsIsolated", "&& mine is null")),
        In("removed-nodes-return", "a node votes although a new voter has a configuration without it", new(
            typeof(HelloJudge), "ObjectionIn", "return dropsThisDisk ?", "return mine is null ?")),
        In("copy-of-replaced-disk", "a configuration with a dropped disk is believed", new(
            typeof(ClusterConfiguration), "MayDescendFrom", "voter.Joined > earlier.ConfigurationEpoch",
            "voter.Joined > 0")),
        In("old-disk-greets", "an old disk displaces the voter of its name", new(
            typeof(Voters), "MeetAsync", "isAnswer || IsMember(theirs) ||", "theirs is not null ||")),
        In("removed-nodes-object", "an old copy ignores the nodes that were removed since", new(
            typeof(HelloJudge), "TrustIn", "mine is null || isMember", "mine is null || (isMember && !hello.IsLost)")),
        In("restored-machine", "only the objections in answers count", new(
            typeof(Voters), "MeetAsync", "if (verdict.Objection is", "if (isAnswer && verdict.Objection is")),
    ];

    private static IEnumerable<Mutant> OfDoubtfulPeers =>
    [
        In("test-disk-of-three", "a doubtful configuration is adopted from a hello that is no answer", new(
            typeof(HelloJudge), "Judge", "isAnswer && IsIsolated", "IsIsolated")),
        In("test-disks-restart", "one of two voters adopts a doubtful configuration", new(
            typeof(HelloJudge), "Judge", "&& mine is not { IsJoint: false, Voters.Length: 2 }", "")),
        In("removed-in-test-cluster", "a doubtful peer removes a running voter", new(
            typeof(HelloJudge), "Judge", "&& (isStarting || objection is null)", "")),
        In("objector-stops", "an objection that has expired confirms the disk", new(
            typeof(Voters), "MeetAsync", "if (verdict is { Objection: null }) ", "")),
    ];

    private static IEnumerable<Mutant> OfObjections =>
    [
        In("old-survivor", "a survivor replaces the other disk despite an objection", IgnoresObjection),
        In("old-survivor-restart", "a restart forgets an objection", new(
            typeof(StandingObjection), "StoreAsync", "_text ?? \"\"", "\"\"")),
        In("old-survivor-of-older-release", "the disk of an older release never stores an objection", new(
            typeof(Voters), "MeetAsync", "AwaitsUpgrade && isAnswer", "AwaitsUpgrade && IsServing")),
        In("replaced-survivor", "a replaced disk forgets that it was replaced", new(
            typeof(HelloJudge), "LastingObjection", "Trust.Full => true", "Trust.Full => false")),
        In("damaged-disk-objects", "the objection of a damaged voter is ignored", new(
            typeof(HelloJudge), "LastingObjection", "theirs.IsLost && IsLaterVoter(theirs, mine)", "false")),
        In("empty-disk-objects", "the objection of an empty disk forbids its replacement", new(
            typeof(HelloJudge), "LastingObjection", "theirs.IsLost && IsLaterVoter(theirs, mine)", "true")),
        In("test-disk-tried-first", "a voter that has served stores a doubtful objection", new(
            typeof(HelloJudge), "LastingObjection", "_ when isServing => false,", "")),
        In("test-disk-restart", "a majority does not refute an objection", new(
            typeof(Voters), "MarkServing", "_objection.Text = null;", "")),
        In("test-disk-restart", "an objection revokes the vote", new(
            typeof(Voters), "MeetAsync", "_objection.Text ??= $\"{theirs.Node} {lasting}\"",
            "MarkLost(theirs.Node, lasting)")),
    ];

    private static IEnumerable<Mutant> OfProcedures =>
    [
        In("old-copy-beside-empty-disk", "a start waits only for the names of the voters", new(
            typeof(VoteCheck), "Update", "(listed | configuration.Current)", "configuration.Current")),
        In("new-voter-dies-restart", "a start waits for a new voter that is not listed", AwaitsUnlistedNewVoters),
        In("last-voter-dies", "a removed node confirms its own removal", ConfirmsAlone),
    ];

    private static Mutant In(string scenario, string name, Edit edit, params Edit[] more) =>
        new(name, 1, [edit, .. more]) { Check = typeof(VoterChangeScenarios).FullName!, Theme = scenario };

    private static Mutant InTheme(string theme, string name, params Edit[] edits) =>
        new(name, 100, edits) { Check = typeof(ShellRun).FullName!, Theme = theme, IsJudgedByClients = true };
}
