using OrleansKv.Consensus;

namespace OrleansKv.Simulation;

/// <summary>
/// The conditions of rule R123, one scenario each, on a proposer and acceptors whose messages are delivered by hand.
/// The grain is at A. Its answer counts together with those of the replicas that a scenario names.
/// </summary>
internal sealed class GrainReadScenarios : ITermSource
{
    public static readonly Dictionary<string, Action<GrainReadScenarios>> All = new Action<GrainReadScenarios>[]
    {
        TheGrainAwaitsItsAccept, ALostAcceptGivesNoAnswer, APreparedTermGivesNoAnswer, AClaimedTermGivesNoAnswer,
        AHigherPromiseVoidsTheAnswer, TheOwnersPromiseCountsToo, FiveVotersNeedThreePromises,
        AJointConfigurationNeedsBothMajorities, ATermOfAnotherConfigurationGivesNoAnswer, AClearVoidsTheAnswer,
        AFloorIsAPromise,
    }.ToDictionary(scenario => scenario.Method.Name);

    private const string NoProof = "no proof";

    private static readonly Key Key = Key.From("k");

    private readonly TermAllocator _terms = new(new(1), () => 1);
    private readonly Dictionary<char, (ReplicaState State, Register? Row)> _disks = [];
    private readonly List<ChosenEntry?> _offers = [];
    private readonly Proposer _grain;
    private Effect.Broadcast? _sent;
    private ulong _ids;

    private GrainReadScenarios() => _grain = new(Key, this, new(1), ProposerTiming.Default);

    public long Epoch { get; private set; } = 1;

    public Quorum Quorum { get; private set; } = Quorum.Of(NodeSet.First(3), 1);

    /// <returns>Null if the scenario ends as it must.</returns>
    public static string? CheckTheme(int seed, string name)
    {
        try
        {
            All[name](new());
            return null;
        }
        catch (Violation broken)
        {
            return $"{name} ({seed}): {broken.Message}";
        }
    }

    public Ballot NewTerm() => _terms.NewTerm();

    public void Observe(Ballot ballot) => _terms.Observe(ballot);

    /// <summary>B and C may have shown 2 to another get.</summary>
    private static void TheGrainAwaitsItsAccept(GrainReadScenarios s)
    {
        s.Write(1, "ABC");
        s.Submit(2);
        var replies = s.Store("BC");
        s.Ask();
        s.Expect(NoProof, "AB");
        replies();
        s.Expect("2", "AB");
    }

    private static void ALostAcceptGivesNoAnswer(GrainReadScenarios s)
    {
        s.Write(1, "ABC");
        s.Submit(2);
        s.Store("BC");
        s.Ask();
        s._grain.Tick(ProposerTiming.Default.RoundTimeout);
        s.Expect(NoProof, "AB");
    }

    /// <summary>The adopted entry is on one replica, and a later term may never see it.</summary>
    private static void APreparedTermGivesNoAnswer(GrainReadScenarios s)
    {
        s.Accept(1, new(1, new(2), 1, 1), "A");
        s.Submit(null);
        s.Store("AB")();
        s.Ask();
        s.Expect(NoProof, "AB");
    }

    private static void AClaimedTermGivesNoAnswer(GrainReadScenarios s)
    {
        s.Accept(1, new(1, new(2), 1, 1), "A");
        var share = new Request.PrepareShare(1, s.NewTerm(), NodeSet.First(1)) { Scope = ShareScope.AllKeys };
        var claim = new ShareTerm(share, configuration: 1, revision: 0).TryClaim(Key, s)!;
        s._grain.Adopt(claim, claim.PromiseOf(s._disks['A'].Row, s._disks['A'].State)!);
        s.Ask();
        s.Expect(NoProof, "AB");
    }

    private static void AHigherPromiseVoidsTheAnswer(GrainReadScenarios s)
    {
        s.Write(1, "ABC");
        s.Accept(2, new(9, new(2), 1, 1), "BC");
        s.Ask();
        s.Expect(NoProof, "AB");
    }

    private static void TheOwnersPromiseCountsToo(GrainReadScenarios s)
    {
        s.Write(1, "ABC");
        s.Accept(2, new(9, new(3), 1, 1), "AC");
        s.Ask();
        s.Expect(NoProof, "AB");
    }

    private static void FiveVotersNeedThreePromises(GrainReadScenarios s)
    {
        s.Quorum = Quorum.Of(NodeSet.First(5), 1);
        s.Write(1, "ACD");
        s.Ask();
        s.Expect("1", "ABE");
        s.Accept(2, new(9, new(3), 1, 1), "CDE");
        s.Expect(NoProof, "ABE");
    }

    /// <summary>The new voters may have ended the change meanwhile, and chosen a later entry.</summary>
    private static void AJointConfigurationNeedsBothMajorities(GrainReadScenarios s)
    {
        s.Quorum = new(1, new(NodeSet.First(3)), new(NodeSet.First(5) - NodeSet.First(2)));
        s.Write(1, "ACD");
        s.Ask();
        s.Expect("1", "ABDE");
        s.Accept(2, new(9, new(4), 1, 1), "DE");
        s.Expect(NoProof, "ABDE");
    }

    private static void ATermOfAnotherConfigurationGivesNoAnswer(GrainReadScenarios s)
    {
        s.Write(1, "AC");
        s.Quorum = s.Quorum with { ConfigurationEpoch = 2 };
        s.Ask();
        s.Expect(NoProof, "AB");
    }

    /// <summary>B has missed the term, so it accepts a lower ballot after the clear.</summary>
    private static void AClearVoidsTheAnswer(GrainReadScenarios s)
    {
        s.Observe(new(5, new(1), 1, 0));
        s.Write(1, "AC");
        s.Epoch = 2;
        s.Accept(2, new(1, new(2), 1, 1), "B");
        s.Ask();
        s.Expect(NoProof, "AB");
    }

    private static void AFloorIsAPromise(GrainReadScenarios s)
    {
        s.Write(1, "ABC");
        s.Accept(null, new(9, new(2), 1, 1), "ABC");
        foreach (var name in "ABC") s.On(name, new Request.Erase(Key, 1, new(9, new(2), 1, 1)));
        s.Ask();
        s.Expect("absent", "AB");
    }

    private static NodeId NodeOf(char name) => NodeId.Parse($"{name}");

    private Reply On(char name, Request request)
    {
        var (state, row) = _disks.GetValueOrDefault(name, (ReplicaState.Initial, null));
        var step = Acceptor.On(state, row, request);
        _disks[name] = (step.State, step.Row);
        return step.Reply;
    }

    /// <summary>An accept of another proposer.</summary>
    private void Accept(int? value, Ballot ballot, string names)
    {
        Observe(ballot);
        var entry = new Entry(Epoch, 2, value is { } number ? Attempt.ValueOf(number) : null, 0, 0, []);
        foreach (var name in names) On(name, new Request.Accept(Key, Epoch, ballot, entry));
    }

    private void Submit(int? value) => _grain.Submit(
        new(value is { } number ? Change.Set(new(1, ++_ids), Attempt.ValueOf(number)) : null, long.MaxValue), 0);

    private void Write(int value, string names)
    {
        Submit(value);
        Store(names)();
        Store(names)();
    }

    /// <summary>Delivers the last request of the grain.</summary>
    /// <returns>Delivers the replies.</returns>
    private Action Store(string names)
    {
        TakeEffects();
        var sent = _sent!;
        var replies = names.Select(name => (Node: NodeOf(name), Reply: On(name, sent.Request))).ToList();
        return () => replies.ForEach(one => _grain.Receive(one.Node, sent.Round, one.Reply, 0));
    }

    private void Ask() => _grain.AwaitChosen(new Query(this));

    private void Expect(string expected, string names)
    {
        TakeEffects();
        var tally = new ReadTally(Quorum);
        if (_offers is [.., { } offered]) tally.Add(offered);
        foreach (var name in names)
            tally.Add(NodeOf(name), On(name, new Request.Read(Key, Epoch, Ballot.None) { WithPromise = true }));
        var shown = tally.Verdict != ReadVerdict.Chosen ? NoProof
            : tally.Entry?.Value is { } value ? System.Text.Encoding.UTF8.GetString(value.Bytes.Span)
            : "absent";
        if (shown != expected) throw new Violation(Key, $"a get at {names} shows {shown}, not {expected}");
    }

    private void TakeEffects()
    {
        foreach (var effect in _grain.TakeEffects())
            if (effect is Effect.Broadcast sent) _sent = sent;
            else if (effect is Effect.Offer offer) offer.Query.Take(offer.Chosen);
    }

    private sealed class Query(GrainReadScenarios s) : ChosenQuery(s.Epoch, s.Quorum.ConfigurationEpoch)
    {
        public override void Take(ChosenEntry? chosen) => s._offers.Add(chosen);
    }
}
