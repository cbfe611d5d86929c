namespace OrleansKv.Consensus;

/// <summary>A step that a bug has made wrong throws before it can be stored or sent.</summary>
public sealed class InvariantTests
{
    private static readonly Ballot Low = new(1, new(1), 1, 1);
    private static readonly Ballot Held = new(5, new(1), 1, 1);
    private static readonly Ballot High = new(9, new(1), 1, 1);
    private static readonly Entry Tombstone = new(2, 7, null, 0, 0, []);
    private static readonly ReplicaState State = new(2, new(Low, 3));
    private static readonly Register Row = new(High, Held, Tombstone);

    public static IEnumerable<object?[]> WrongSteps => new TheoryData<string, ReplicaState, Register?>
    {
        { "clear epoch never falls", State with { Epoch = 1 }, Row },
        { "floor never falls", State with { Floor = new(Low, 2) }, Row },
        { "floor never falls", State with { Floor = new(Ballot.None, 3) }, Row },
        { "promise is never lowered", State, Row with { Promised = Held } },
        { "promise is never lowered", State with { Floor = new(Held, 7) }, null },
        { "erased revision is in the floor", State with { Floor = new(High, 3) }, null },
        { "what is accepted is promised", State, Row with { Accepted = High.Next() } },
        { "accepted below a promise", State, Row with { Accepted = Held.Next() } },
    };

    [Theory]
    [MemberData(nameof(WrongSteps))]
    internal void A_wrong_step_of_an_acceptor_throws(string rule, ReplicaState state, Register? row) => Assert.Contains(
        rule,
        Assert.Throws<InvalidOperationException>(
            () => Acceptor.Check(State, Row, new(state, row, Reply.Acceptance.Instance))).Message);

    [Fact]
    public void A_proposer_that_has_a_term_resumes_no_other()
    {
        var proposer = NewProposer();
        proposer.Resume(Held, Tombstone, 1);
        Assert.Throws<InvalidOperationException>(() => proposer.Resume(High, Tombstone, 1));
    }

    [Fact]
    public void A_proposer_sends_no_entry_of_another_clear_epoch()
    {
        var proposer = NewProposer();
        proposer.Submit(new(null, long.MaxValue), 0);
        var round = Assert.IsType<Effect.Broadcast>(proposer.TakeEffect()).Round;
        var promise = new Reply.Promise(Low, Tombstone with { Epoch = 1 }, 7);
        proposer.Receive(new(1), round, promise, 0);
        Assert.Throws<InvalidOperationException>(() => proposer.Receive(new(2), round, promise, 0));
        Assert.Null(proposer.TakeEffect());
    }

    private static Proposer NewProposer() => new(Key.From("k"), new Terms(), new Random(1), ProposerTiming.Default);

    private sealed class Terms : ITermSource
    {
        public long Epoch => 2;

        public Quorum Quorum { get; } = Quorum.Of(NodeSet.First(3), 1);

        public Ballot NewTerm() => High.Term;

        public void Observe(Ballot ballot)
        {
        }
    }
}
