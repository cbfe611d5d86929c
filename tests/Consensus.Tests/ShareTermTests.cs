using OrleansKv.Consensus;

namespace OrleansKv.Consensus.Tests;

/// <remarks>docs/internals/protocol.md, New keys: rules R56 and R57.</remarks>
public sealed class ShareTermTests
{
    private static readonly NodeSet Voters = NodeSet.Of([new(1), new(2), new(3)]);
    private static readonly Key Mine = OwnedBy(new(1));
    private static readonly Ballot Low = new(4, new(2), 1, 1);
    private static readonly Ballot Term = new(5, new(1), 1, 0);

    private readonly ReplicaState _state =
        Acceptor.On(ReplicaState.Initial, null, new Request.PrepareShare(1, Term, Voters)).State;

    public static TheoryData<string, Register?> WithoutValue() => new()
    {
        { "absent", null },
        { "only promised", new(Low, Ballot.None, null) },
        { "deleted", new(Low, Low, Tombstone) },
        { "of an older epoch", new(Low, Low, Live(epoch: 0)) },
    };

    private static Entry Tombstone => new(1, 3, null, 0, 0, []);

    [Theory]
    [MemberData(nameof(WithoutValue))]
    public void A_replica_refuses_lower_ballots_for_a_key_without_a_value(string what, Register? row)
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
    public void A_key_is_claimed_once_at_a_time_and_each_time_with_a_term_of_its_own()
    {
        var (share, terms) = (NewShare(), new Terms());
        var first = share.TryClaim(Mine, terms)!;
        Assert.Null(share.TryClaim(Mine, terms));
        first.Release();
        var second = share.TryClaim(Mine, terms)!;
        Assert.True(second.Term > first.Term with { Seq = first.Term.Seq + Ballot.TermLength - 1 });
        Assert.Equal((Term.TermOfKey(2), 7), (second.Term, second.Revision));
    }

    [Fact]
    public void No_key_is_claimed_that_the_term_does_not_cover()
    {
        Assert.Null(NewShare().TryClaim(OwnedBy(new(2)), new Terms()));
        Assert.True(Key.TryCreateAny("_/tokens", out var system, out _));
        Assert.Null(NewShare().TryClaim(system, new Terms()));
        Assert.Null(NewShare().TryClaim(Mine, new Terms { Epoch = 2 }));
        Assert.Null(NewShare().TryClaim(Mine, new Terms { ConfigurationEpoch = 2 }));
        var refused = NewShare();
        refused.TryClaim(Mine, new Terms())!.InvalidateShare();
        Assert.False(refused.IsValid(new Terms()));
    }

    private static ShareTerm NewShare() => new(Term, Voters, epoch: 1, configuration: 1, revision: 7);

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
