using OrleansKv.Consensus;

namespace OrleansKv.Consensus.Tests;

/// <remarks>docs/internals/protocol/stranded.md, rules R190 and R191.</remarks>
public sealed class AdoptionTests
{
    private static readonly Key K = Key.From("k");

    /// <summary>The numbers are ballot counters, where 0 stands for none.</summary>
    [Theory]
    [InlineData(3, 0, 5, 5)] // without reconciliation, the highest ballot wins
    [InlineData(3, 9, 5, 3)]
    [InlineData(0, 9, 5, 0)] // the key was never created
    [InlineData(3, 9, 9, 9)] // the entry is above the seal, so it may have been chosen since
    [InlineData(7, 9, 5, 7)]
    public void A_higher_entry_is_adopted_unless_it_is_below_a_reconciled_ballot(
        int held, int reconciled, int other, int adopted)
    {
        Reply.Promise[] promises = [Promise(held, reconciled), Promise(other, 0)];
        Assert.Equal(BallotOf(adopted), Adopt(promises).Accepted);
        Assert.Equal(BallotOf(adopted), Adopt(promises.Reverse()).Accepted);
    }

    [Theory]
    [InlineData(8, 0), InlineData(9, 5), InlineData(10, 5)]
    public void An_entry_is_ruled_out_only_by_a_replica_that_is_reconciled_further(int holder, int adopted)
    {
        Reply.Promise[] promises = [Promise(0, 9), Promise(5, holder)];
        Assert.Equal(BallotOf(adopted), Adopt(promises).Accepted);
        Assert.Equal(BallotOf(adopted), Adopt(promises.Reverse()).Accepted);
    }

    [Fact]
    public void A_replica_with_the_same_entry_adds_its_evidence() =>
        Assert.Equal(BallotOf(3), Adopt([Promise(3, 0), Promise(3, 9), Promise(5, 0)]).Accepted);

    [Fact]
    public void The_revision_of_an_entry_that_is_ruled_out_still_counts_for_a_new_key()
    {
        var adopted = Adopt([Promise(0, 9), Promise(5, 0)]);
        Assert.Equal((null, 5), (adopted.Entry, adopted.HighestRevision));
    }

    [Fact]
    public void No_order_of_promises_drops_a_chosen_entry()
    {
        var random = new Random(1);
        for (var round = 0; round < 20_000; round++)
        {
            var chosen = random.Next(1, 10);
            var promises = new Reply.Promise[random.Next(1, 5)];
            for (var i = 0; i < promises.Length; i++)
            {
                // Every majority has a replica with the chosen entry or a later one, and so has a reconciled replica.
                var reconciled = random.Next(0, 12);
                promises[i] = Promise(random.Next(i == 0 || reconciled > chosen ? chosen : 0, 12), reconciled);
            }
            random.Shuffle(promises);
            Assert.True(Adopt(promises).Accepted >= BallotOf(chosen), $"round {round}");
        }
    }

    [Fact]
    public void A_reconciled_replica_refuses_lower_ballots_and_says_so_in_its_promises()
    {
        var state = Acceptor.On(ReplicaState.Initial, null, new Request.Reconcile(1, SealOf(9))).State;
        state = Acceptor.On(state, null, new Request.Reconcile(1, SealOf(4))).State;

        var late = new Request.Accept(K, 1, BallotOf(8), EntryOf(8));
        Assert.Equal(new Reply.Rejected(SealOf(9)), Acceptor.On(state, null, late).Reply);
        var promise = Acceptor.On(state, null, new Request.Prepare(K, 1, BallotOf(9).Term)).Reply;
        Assert.Equal(SealOf(9), Assert.IsType<Reply.Promise>(promise).Reconciled);
    }

    private static AdoptedEntry Adopt(IEnumerable<Reply.Promise> promises)
    {
        var adopted = new AdoptedEntry();
        foreach (var promise in promises) adopted.Add(promise);
        return adopted;
    }

    private static Reply.Promise Promise(int held, int reconciled) =>
        new(BallotOf(held), held == 0 ? null : EntryOf(held), held) { Reconciled = SealOf(reconciled) };

    private static Ballot BallotOf(int counter) => counter == 0 ? Ballot.None : new(counter, new(1), 1, 1);

    /// <summary>The seal that is just below the terms with this counter.</summary>
    private static Ballot SealOf(int counter) =>
        counter == 0 ? Ballot.None : new Ballot(counter - 1, new(1), 1, 0).Seal();

    private static Entry EntryOf(int revision) => new(1, revision, null, 0, 0, []);
}
