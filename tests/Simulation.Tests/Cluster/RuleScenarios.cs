using OrleansKv.Consensus;

namespace OrleansKv.Simulation;

/// <summary>States of the protocol that fewer than one seed in a thousand reaches.</summary>
internal static class RuleScenarios
{
    private static readonly NodeId A = new(1);
    private static readonly NodeId B = new(2);
    private static readonly NodeId C = new(3);
    private static readonly NodeSet Voters = NodeSet.First(3);
    private static readonly Ballot OldBallot = new(1, B, 1, 1);
    private static readonly Entry OldEntry = new(1, 9, Attempt.ValueOf(1), 0, 9, []);
    private static readonly ReplicaState Cleared = ReplicaState.Initial with { Epoch = 2 };
    private static readonly Key KeyOfA =
        SimulatedWorld.KeysOf(20, withSystemKey: false).First(key => Rendezvous.Owner(key.Text, [A, B, C]) == A);

    private static readonly Dictionary<string, Func<string?>> All = new Func<string?>[]
    {
        AClearedKeyIsClaimed, AKeyThatAPeerErasedIsClaimed, AnAnswerOmitsAnOlderEntry, AnAcceptArrivesAfterAClear,
        AProposerRestarts,
    }.ToDictionary(scenario => scenario.Method.Name);

    /// <returns>Null if the scenario ends as it must.</returns>
    public static string? CheckTheme(int _, string name) => All[name]();

    private static string? AClearedKeyIsClaimed() => Claim(new Register(OldBallot, OldBallot, OldEntry), peersFloor: 0);

    private static string? AKeyThatAPeerErasedIsClaimed() => Claim(null, peersFloor: OldEntry.Revision);

    /// <summary>A begins the key without a prepare, and must not use its old revisions again (rule R14).</summary>
    private static string? Claim(Register? row, long peersFloor)
    {
        var terms = new CountedTerms { Epoch = Cleared.Epoch };
        var share = new ShareTerm(new(terms.Epoch, terms.NewTerm(), Voters), 1, peersFloor);
        var revision = share.TryClaim(KeyOfA, terms)!.PromiseOf(row, Cleared)!.Revision;
        return revision >= OldEntry.Revision ? null : $"a key that had {OldEntry.Revision} continues from {revision}";
    }

    /// <summary>C omits the entry that the reader has from A. A newer one from B arrives in between.</summary>
    private static string? AnAnswerOmitsAnOlderEntry()
    {
        var tally = new ReadTally(Quorum.Of(Voters, 1));
        tally.Add(A, new Reply.ReadAnswer(OldBallot, OldEntry));
        tally.Add(B, new Reply.ReadAnswer(OldBallot.Next(), OldEntry with { Revision = 10 }));
        tally.Add(C, new Reply.ReadAnswer(OldBallot, null));
        return tally.Entry == OldEntry ? null : "a read misses the entry that a majority holds";
    }

    /// <summary>The write would be acknowledged after the clear, and no read would find it (rule R22).</summary>
    private static string? AnAcceptArrivesAfterAClear()
    {
        var step = Acceptor.On(Cleared, null, new Request.Accept(KeyOfA, OldEntry.Epoch, OldBallot, OldEntry));
        return step.Reply is Reply.StaleEpoch ? null : $"an accept of a cleared epoch is answered with {step.Reply}";
    }

    /// <summary>The node has stored nothing of its first term, so only its boot number tells the two apart.</summary>
    private static string? AProposerRestarts()
    {
        var node = new World(new(1), null).Node(A);
        node.Start();
        var first = node.Life!.NewTerm();
        node.Crash();
        node.Start();
        return node.Life!.NewTerm() == first ? $"two proposers use the term {first}" : null;
    }
}
