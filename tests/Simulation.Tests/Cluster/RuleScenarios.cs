using OrleansKv.Consensus;

namespace OrleansKv.Simulation;

/// <summary>States of the protocol that a thousand seeds may miss.</summary>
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
        AProposerRestarts, ADiskIsLostWhileAnotherJoins, AReplicaCrashesAfterARead, AValueIsRenewedDuringARead,
    }.ToDictionary(scenario => scenario.Method.Name);

    /// <returns>Null if the scenario ends as it must.</returns>
    public static string? CheckTheme(int _, string name)
    {
        try
        {
            return All[name]();
        }
        catch (Violation broken)
        {
            return broken.Message;
        }
    }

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

    /// <summary>
    /// A is slow to store the new cluster, and B loses its disk meanwhile. A must not help C and the new disk to form a
    /// second cluster (rule R35).
    /// </summary>
    private static string? ADiskIsLostWhileAnotherJoins()
    {
        const long Step = 1000;
        var world = new World(new(1) { IsFounding = true, SlowDisk = A.Number, SlowSync = 100 * Step }, null);

        // C announces the cluster first, and never hears B announce it.
        world.Cut(A, B);
        foreach (var node in world.Nodes) node.Start();
        world.Run(Step, () => false);
        world.Heal();
        world.Cut(B, C);
        world.Run(Step, () => false);

        world.Node(B).Crash();
        world.LoseDisk(world.Node(B));
        world.Heal();
        world.Node(B).Start();
        var isFormed = world.Run(200 * Step, () => world.Node(A).Life!.Voters.HasVote && world.Configuration != null);
        return isFormed ? null : "no cluster is formed";
    }

    /// <summary>The reader has seen a key as cleared, so a crash must not bring it back (rule R22).</summary>
    private static string? AReplicaCrashesAfterARead()
    {
        var world = new World(new(1), null);
        var node = world.Node(A);
        node.Start();
        node.Life!.Replica.Handle(new Request.Read(KeyOfA, Cleared.Epoch, Ballot.None), _ => node.Crash());
        world.Run(1000, () => node.Life is null);
        node.Start();
        return node.Disk.State.Epoch == Cleared.Epoch ? null : "a replica forgets an epoch in which it has answered";
    }

    /// <summary>The read finds an overdue value, but its delete arrives after the renewal.</summary>
    private static string? AValueIsRenewedDuringARead()
    {
        var world = new World(new(1) { Voters = 1 }, null);
        var node = world.Node(A);
        node.Start();
        Accept(OldBallot, OldEntry with { ExpiresAt = 1 });
        world.Run(1000, () => false);

        ReadResult? read = null;
        new SimulatedStore(world, node.Life!).Get(KeyOfA, world.Now + 1000, result => read = result);
        Accept(OldBallot.Next(), OldEntry with { Revision = 10 });
        world.Run(1000, () => read is not null);
        return read is ReadResult.Found ? null : $"a key that was never deleted is read as {read}";

        void Accept(Ballot ballot, Entry entry)
        {
            world.Chosen.Proposed(KeyOfA, ballot, Ballot.None, entry);
            node.Life!.Replica.Handle(new Request.Accept(KeyOfA, entry.Epoch, ballot, entry), _ => { });
        }
    }
}
