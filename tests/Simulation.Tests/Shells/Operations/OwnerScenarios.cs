using OrleansKv.Consensus;
using static OrleansKv.Simulation.Shells.TransactionScript;

namespace OrleansKv.Simulation.Shells;

/// <summary>Which node proposes for a key, and which answers its gets (rules R110 and R123).</summary>
internal static class OwnerScenarios
{
    public static readonly Dictionary<string, Action<TransactionScript>> All = new Action<TransactionScript>[]
    {
        AVerdictAloneMovesAKey, ANodeWithoutItsSiloFollowsItsPeers, WithoutAnySiloAllVotersOwnKeys,
        AnUnreachableOwnerIsSkipped, TheFirstReadIsAnsweredByTheGrain, AGrainComparesItsValueWithItsReplica,
        AGetOfAKeyThatIsBeingWrittenTakesOneRound, InAFloodTheThirdReadIsAnsweredByTheGrain,
    }.ToDictionary(scenario => scenario.Method.Name);

    /// <returns>Null if the scenario ends as it must.</returns>
    public static string? CheckTheme(int seed, string name) =>
        Play(TransactionScript.Plan with { Seed = seed }, All[name]);

    private static Key KeyOf(TransactionScript s, ShellNode owner) =>
        Enumerable.Range(0, 99).Select(i => Key.From($"key{i}")).First(key => s.World.OwnerOf(key) == owner);

    /// <returns>The node that proposed a put at A.</returns>
    private static NodeId Proposer(TransactionScript s, Key key)
    {
        s.Put(key, 1);
        s.Pass(20);
        return s.A.Disk.Content.Read(key)!.Accepted.Node;
    }

    private static void Declare(TransactionScript s, NodeSet dead)
    {
        foreach (var node in s.World.Nodes) node.Silo!.Dead = dead;
    }

    private static void AVerdictAloneMovesAKey(TransactionScript s)
    {
        var key = KeyOf(s, s.B);
        Expect(s.B.Id, Proposer(s, key), "the proposer");
        Declare(s, NodeSet.Of(s.B.Id));
        Expect(false, Proposer(s, key) == s.B.Id, "a dead silo's node proposes");
        Declare(s, default);
        Expect(s.B.Id, Proposer(s, key), "the proposer after the silo has joined again");
    }

    private static void ANodeWithoutItsSiloFollowsItsPeers(TransactionScript s)
    {
        var key = KeyOf(s, s.A);
        Expect(s.A.Id, Proposer(s, key), "the proposer");
        Declare(s, NodeSet.Of(s.A.Id));
        s.A.Host!.Proposers.Detach(s.A.Silo!);
        s.Pass(Suspicion);
        Expect(s.B.Host!.Owners.OwnerOf(key), Proposer(s, key), "the proposer of a put at the node without a silo");
    }

    private static void WithoutAnySiloAllVotersOwnKeys(TransactionScript s)
    {
        var key = KeyOf(s, s.B);
        foreach (var node in s.World.Nodes) node.Host!.Proposers.Detach(node.Silo!);
        s.Pass(Suspicion);
        foreach (var node in s.World.Nodes) Expect(s.B.Id, node.Host!.Owners.OwnerOf(key), $"the owner at {node.Id}");
        s.Put(key, 7);
        Expect("7", s.Get(key), "the value");
    }

    private static void AnUnreachableOwnerIsSkipped(TransactionScript s)
    {
        var key = KeyOf(s, s.B);
        s.B.Crash();
        s.Until("A has noticed", () => s.A.Host!.Owners.OwnerOf(key) != s.B.Id);
        Expect(s.World.Voters, s.A.Host!.Owners.Eligible, "the owners without a verdict");
        Expect(s.A.Host.Owners.OwnerOf(key), Proposer(s, key), "the proposer");
    }

    private static void TheFirstReadIsAnsweredByTheGrain(TransactionScript s)
    {
        foreach (var owner in new[] { s.A, s.B })
        {
            var (key, before) = (KeyOf(s, owner), GrainGets(s.A));
            s.Deliver(new Request.Accept(key, 1, new(999, s.C.Id, 1, 1), new(1, 5, Attempt.ValueOf(3), 0, 0, [])));
            Expect(("3", before + 1), (s.Get(key), GrainGets(s.A)), "the first read");
        }
    }

    /// <summary>Empties a node's budget just as it has earned an activation, so that the next is 10 ms away.</summary>
    private static void UseUpActivations(TransactionScript s, ShellNode node)
    {
        var budget = node.Host!.Proposers.Activations;
        while (budget.TryTake()) continue;
        while (!budget.TryTake()) s.Pass(1);
    }

    private static void InAFloodTheThirdReadIsAnsweredByTheGrain(TransactionScript s)
    {
        foreach (var owner in new[] { s.A, s.B })
        {
            var (key, before) = (KeyOf(s, owner), GrainGets(s.A));
            s.Deliver(new Request.Accept(key, 1, new(999, s.C.Id, 1, 1), new(1, 5, Attempt.ValueOf(3), 0, 0, [])));
            foreach (var (read, isActive) in new[] { (1, false), (2, true) })
            {
                UseUpActivations(s, owner);
                Expect("3", s.Get(key), $"read {read}");
                s.Pass(10);
                Expect((isActive, before), (owner.Host!.Proposers.Cache.Contains(key), GrainGets(s.A)), $"read {read}");
            }
            Expect(("3", before + 1), (s.Get(key), GrainGets(s.A)), "the third read");
        }
    }

    /// <summary>A has missed the second value, so it agrees with what B's grain holds.</summary>
    private static void AGrainComparesItsValueWithItsReplica(TransactionScript s)
    {
        var key = KeyOf(s, s.B);
        s.World.HidesChanges = true;
        s.Put(key, 0);
        s.Put(key, 1);
        s.Pass(20);
        Expect("1", s.Get(key), "the first value");
        var second = new Entry(1, 9, Attempt.ValueOf(2), 0, 9, []);
        s.Deliver(new Request.Accept(key, 1, new(999, s.C.Id, 1, 1), second), s.B, s.C);
        Expect("2", s.Get(key), "the value that another proposer has written");
    }

    private static void AGetOfAKeyThatIsBeingWrittenTakesOneRound(TransactionScript s)
    {
        foreach (var key in new[] { KeyOf(s, s.A), KeyOf(s, s.B) })
        {
            s.Put(key, 0);
            var (rounds, byGrain) = (Rounds(s), GrainGets(s.A));
            var puts = Enumerable.Range(1, 200).Select(value => s.BeginPut(key, value)).ToList();
            for (var i = 0; i < 10; i++) s.Get(key);
            Expect((rounds + 10, byGrain + 10), (Rounds(s), GrainGets(s.A)), "the rounds of ten gets, and their path");
            puts.ForEach(put => put());
        }
    }

    private static long GrainGets(ShellNode node) => node.Host!.Services.Rounds.ReadGets().First().Value;

    /// <summary>The reads and confirms of all nodes.</summary>
    private static long Rounds(TransactionScript s) => s.World.Nodes
        .SelectMany(node => node.Host!.Services.Rounds.Read())
        .Where(count => count.Tags[0].Value is "read" or "confirm").Sum(count => count.Value);
}
