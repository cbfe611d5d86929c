using OrleansKv.Consensus;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Routing;
using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong readings of who owns a key, and of what its grain may answer (rules R110 and R123).</summary>
internal static class GrainMutants
{
    /// <summary>The proposer remembers what it had chosen before its last accept, and offers that.</summary>
    private static readonly Edit[] OffersTheOneBefore =
    [
        new(typeof(Proposer), "_queries", "_queries;", "_queries; private ChosenEntry? _before;"),
        new(typeof(Proposer), "Accept", "_chosen = null;", "_before = new(_ballot, _chosen); _chosen = null;"),
        new(typeof(Proposer), "Offer", "entry) : null;", "entry) : isCurrent ? _before : null;"),
    ];

    private static readonly Edit DoesNotWait =
        new(typeof(Proposer), "AwaitChosen", "_phase == Phase.Accepting", "_round < 0");

    private static readonly Edit IgnoresPromises =
        new(typeof(ReadTally), "JudgeOffer", "promised.Term <= ballot.Term", "promised.Seq >= 0");

    private static readonly Edit TrustsItsValue = new(
        typeof(ActiveKey), "Answer", "if (reply is Reply.ReadAnswer seen)",
        "if (_held.Entry is not null && _chosen is null) reply = _held; else if (reply is Reply.ReadAnswer seen)");

    public static IEnumerable<Mutant> All =>
    [
        Read("a grain does not wait for its accept", "TheGrainAwaitsItsAccept", [DoesNotWait, .. OffersTheOneBefore]),
        Read("a grain answers after a lost accept", "ALostAcceptGivesNoAnswer", OffersTheOneBefore),
        Read("a grain answers with what it has adopted", "APreparedTermGivesNoAnswer", DoesNotWait,
            new(typeof(Proposer), "Offer", "_chosen is", "(_chosen ?? _accepting?.Entry) is")),
        Read("a grain answers under a claim", "AClaimedTermGivesNoAnswer",
            new Edit(typeof(Proposer), "Offer", "_chosen is", "(_chosen ?? _adopted.Entry) is")),
        Read("a grain's answer needs no promises", "AHigherPromiseVoidsTheAnswer", IgnoresPromises),
        Read("the promise of a grain's own replica is ignored", "TheOwnersPromiseCountsToo",
            new Edit(typeof(ReadTally), "JudgeOffer", "<= ballot.Term", "<= ballot.Term || from == ballot.Node")),
        Read("two promises confirm a grain among five voters", "FiveVotersNeedThreePromises",
            new Edit(typeof(ReadTally), "JudgeOffer", "quorum.IsMet(confirming)", "confirming.Count >= 2")),
        Read("the old voters alone confirm a grain", "AJointConfigurationNeedsBothMajorities",
            new Edit(
                typeof(ReadTally), "JudgeOffer", "quorum.IsMet(confirming)", "quorum.Old.HasMajority(confirming)")),
        Read("a grain answers by a term of another configuration", "ATermOfAnotherConfigurationGivesNoAnswer",
            new Edit(typeof(Proposer), "Offer", "&& _configuration == query.ConfigurationEpoch", "")),
        Read("a grain answers by a term of another clear epoch", "AClearVoidsTheAnswer",
            new Edit(typeof(Proposer), "Offer", "_epoch == query.Epoch &&", "")),
        Read("a grain's answer comes first, and a floor is no promise", "AFloorIsAPromise",
            new(typeof(ReadTally), "JudgeOffer", "Verdict == ReadVerdict.Chosen ||", ""),
            new(typeof(Acceptor), "OnRead", "Promised(state, row, m.Key)", "row?.Promised ?? Ballot.None")),
        Owner("a grain answers with the value that it saw earlier", "AGrainComparesItsValueWithItsReplica",
            TrustsItsValue),
        Owner("a grain never offers its term", "AGetOfAKeyThatIsBeingWrittenTakesOneRound",
            new(typeof(Proposer), "Offer", "_epoch == query.Epoch", "_epoch < 0")),
        Owner("the membership names no owner", "AVerdictAloneMovesAKey",
            new(typeof(KeyOwners), "Eligible", "(voters & silos)", "voters")),
        Owner("a node without its silo keeps its keys", "ANodeWithoutItsSiloFollowsItsPeers",
            new(typeof(KeyOwners), "ActiveSilos", "return silos;", "return default;")),
        Owner("only a node with a silo can own keys", "WithoutAnySiloAllVotersOwnKeys",
            new(typeof(KeyOwners), "Eligible", "withSilos : voters", "withSilos : default")),
        Seeded("among random gets, a grain's answer needs no promises", IgnoresPromises),
        Seeded("among random gets, a grain answers with the value that it saw earlier", TrustsItsValue),
    ];

    private static Mutant Read(string name, string scenario, params Edit[] edits) =>
        new(name, 1, edits) { Check = typeof(GrainReadScenarios).FullName!, Theme = scenario };

    private static Mutant Owner(string name, string scenario, Edit edit) =>
        new(name, 1, edit) { Check = typeof(OwnerScenarios).FullName!, Theme = scenario };

    private static Mutant Seeded(string name, params Edit[] edits) =>
        new(name, 300, edits) { Check = typeof(ShellRun).FullName!, Theme = "grains" };
}
