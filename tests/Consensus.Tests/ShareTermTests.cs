namespace OrleansKv.Consensus.Tests;

/// <remarks>docs/internals/protocol/owners.md, Share terms: rules R56, R57 and R127.</remarks>
public sealed class ShareTermTests
{
    private static readonly NodeSet Voters = NodeSet.Of([new(1), new(2), new(3)]);
    private static readonly Key Mine = OwnedBy(new(1));
    private static readonly Ballot Low = new(4, new(2), 1, 1);
    private static readonly Ballot Term = new(5, new(1), 1, 0);

    /// <summary>With the promise that an older release has left, which covers only keys without a value.</summary>
    private readonly ReplicaState _state =
        Acceptor.On(ReplicaState.Initial, null, Share(Term, ShareScope.NewKeys)).State;

    public static IEnumerable<object?[]> WithoutValue() => new TheoryData<string, Register?>
    {
        { "absent", null },
        { "only promised", new(Low, Ballot.None, null) },
        { "deleted", new(Low, Low, Tombstone) },
        { "of an older epoch", new(Low, Low, Live(epoch: 0)) },
    };

    private static Entry Tombstone => new(1, 3, null, 0, 0, []);

    [Theory]
    [MemberData(nameof(WithoutValue))]
    internal void A_replica_refuses_lower_ballots_for_a_key_without_a_value(string what, Register? row)
    {
        var next = Low.Next();
        var refusal = new Reply.Rejected(Term);
        Assert.True(refusal == Ask(new Request.Accept(Mine, 1, next, Live())), what);
        Assert.True(refusal == Ask(new Request.Prepare(Mine, 1, next.Term)), what);
        Assert.True(refusal == Ask(new Request.Confirm(Mine, 1, next.Term)), what);
        Assert.Equal(Reply.Acceptance.Instance, Ask(new Request.Accept(Mine, 1, Term.TermOfKey(1).Next(), Live())));

        Reply Ask(Request request) => Acceptor.On(_state, row, request).Reply;
    }

    [Fact]
    public void A_replica_takes_lower_ballots_for_a_key_with_a_value_and_for_keys_of_other_shares()
    {
        var held = new Register(Low, Low, Live());
        var change = new Request.Accept(Mine, 1, Low.Next(), Live());
        Assert.Equal(Reply.Acceptance.Instance, Acceptor.On(_state, held, change).Reply);
        var other = change with { Key = OwnedBy(new(2)) };
        Assert.Equal(Reply.Acceptance.Instance, Acceptor.On(_state, null, other).Reply);
    }

    [Fact]
    public void A_lower_share_term_is_refused()
    {
        var lower = new Request.PrepareShare(1, Term with { Counter = 4 }, Voters);
        Assert.Equal(new Reply.Rejected(Term), Acceptor.On(_state, null, lower).Reply);
    }

    /// <remarks>Rule R78.</remarks>
    [Fact]
    public void A_share_term_of_other_voters_seals_above_the_earlier_promises_and_drops_them()
    {
        var divided = new Request.PrepareShare(1, Term with { Node = new(2) }, NodeSet.First(2));
        Assert.Equal(new(_state, null, new Reply.Rejected(Term.Seal())), Acceptor.On(_state, null, divided));
        var higher = divided.Ballot with { Counter = Term.Seal().Counter };
        var state = Acceptor.On(_state, null, divided with { Ballot = higher }).State;
        Assert.Equal((Term.Seal(), higher), (state.Seal, Assert.Single(state.Shares.Terms)));
        var late = new Request.Accept(Mine, 1, Term.TermOfKey(1).Next(), Live());
        Assert.IsType<Reply.Rejected>(Acceptor.On(state, null, late).Reply);
    }

    [Fact]
    public void A_whole_share_is_promised_for_the_values_of_its_node_alone_and_stays_whole()
    {
        var held = new Register(Low, Low, Live());
        var (theirs, whole) = (OwnedBy(new(2)), Term with { Node = new(2) });
        var state = Acceptor.On(_state, null, Share(whole, ShareScope.AllKeys)).State;
        Assert.Equal((Low, whole), (Acceptor.Promised(state, held, Mine), Acceptor.Promised(state, held, theirs)));
        var standIn = Register.StandIn(Low, 1);
        Assert.Equal(
            new Reply.Rejected(whole),
            Acceptor.On(state, standIn, new Request.Accept(theirs, 1, Low.Next(), Live())).Reply);
        var later = whole with { Counter = 6 };
        state = Acceptor.On(state, null, Share(later, ShareScope.NewKeys)).State;
        Assert.Equal(later, Acceptor.Promised(state, held, theirs));
    }

    [Fact]
    public void A_repeated_request_changes_nothing()
    {
        var state = Acceptor.On(_state, null, Share(Term with { Node = new(2) }, ShareScope.AllKeys)).State;
        Assert.Equal(state, Acceptor.On(state, null, Share(Term, ShareScope.NewKeys)).State);
    }

    [Fact]
    public void A_key_is_claimed_once_at_a_time_and_each_time_with_a_term_of_its_own()
    {
        var (share, terms) = (NewShare(), new Terms());
        var first = share.TryClaim(Mine, terms)!;
        Assert.Null(share.TryClaim(Mine, terms));
        first.GiveUp();
        var second = share.TryClaim(Mine, terms)!;
        Assert.True(second.Term > first.Term with { Seq = first.Term.Seq + Ballot.TermLength - 1 });
        Assert.Equal((Term.TermOfKey(2), 7), (second.Term, second.PromiseOf(null, _state)!.Revision));
    }

    /// <summary>A floor may be a later part of the same term: the next claim would be above it.</summary>
    [Fact]
    public void A_claim_outlasts_a_refusal_by_its_own_replica_unless_that_is_above_the_whole_term()
    {
        var (share, terms) = (NewShare(), new Terms());
        var claim = share.TryClaim(Mine, terms)!;
        claim.Sent(round: 1);
        claim.GiveUp();
        claim.Answered(new(2), 1, Reply.Acceptance.Instance);
        claim.Answered(Term.Node, 1, new Reply.Rejected(Term.TermOfKey(9)));
        claim.Answered(Term.Node, 1, new Reply.Unreachable("Its disk is full."));
        Assert.Null(share.TryClaim(Mine, terms));
        claim.Answered(Term.Node, 1, new Reply.Rejected(Term with { Counter = 6 }));
        Assert.NotNull(share.TryClaim(Mine, terms));
    }

    [Fact]
    public void A_claim_finds_what_a_prepare_would()
    {
        var (share, high) = (NewShare(), Term with { Counter = 6 });
        var claim = share.TryClaim(Mine, new Terms())!;
        Assert.Equal(new(Low, Live(), 7), claim.PromiseOf(new(Low, Low, Live()), _state));
        var cleared = Live(epoch: 0) with { Revision = 9 };
        Assert.Equal(new(Ballot.None, null, 9), claim.PromiseOf(new(Low, Low, cleared), _state));
        Assert.Null(claim.PromiseOf(new(Low, Low, Live(epoch: 2)), _state));
        Assert.Null(claim.PromiseOf(null, _state with { Epoch = 2 }));
        Assert.Null(claim.PromiseOf(new(high, Low, Live()), _state));
        Assert.False(share.IsDoubted);
        Assert.Null(claim.PromiseOf(null, _state with { Floor = new(high, 0) }));
        Assert.True(share.IsDoubted);
    }

    [Fact]
    public void No_key_is_claimed_that_the_term_does_not_cover()
    {
        Assert.Null(NewShare().TryClaim(OwnedBy(new(2)), new Terms()));
        Assert.True(Key.TryCreateAny("_/tokens", out var system, out _));
        Assert.Null(NewShare().TryClaim(system, new Terms()));
        Assert.Null(NewShare().TryClaim(Mine, new Terms { Epoch = 2 }));
        Assert.Null(NewShare().TryClaim(Mine, new Terms { ConfigurationEpoch = 2 }));
    }

    private static Request.PrepareShare Share(Ballot term, ShareScope scope) => new(1, term, Voters) { Scope = scope };

    private static ShareTerm NewShare() =>
        new(Share(Term, ShareScope.AllKeys), configuration: 1, revision: 7);

    private static Entry Live(long epoch = 1) => new(epoch, 3, new("v"u8.ToArray(), "text/plain"), 0, 0, []);

    private static Key OwnedBy(NodeId node) => Enumerable.Range(0, 100).Select(i => Key.From($"k{i}"))
        .First(key => Rendezvous.Owner(key.Text, Voters.ToArray()) == node);

    private sealed class Terms : ITermSource
    {
        public long Epoch { get; init; } = 1;

        public long ConfigurationEpoch { get; init; } = 1;

        public Quorum Quorum => Quorum.Of(NodeSet.First(3), ConfigurationEpoch);

        public Ballot NewTerm() => throw new NotSupportedException();

        public void Observe(Ballot ballot) => throw new NotSupportedException();
    }
}
