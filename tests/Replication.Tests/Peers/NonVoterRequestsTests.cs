using OrleansKv.Consensus;
using OrleansKv.TestKit.Stores;

namespace OrleansKv.Replication.Peers;

/// <remarks>Rule R172.</remarks>
public sealed class NonVoterRequestsTests
{
    private const long VotersEpoch = 5;

    private static readonly Key K = Key.From("k");
    private static readonly Ballot Term = new(1, Samples.A, 1, 0);

    [Theory]
    [InlineData(VotersEpoch - 1, true), InlineData(VotersEpoch, true), InlineData(VotersEpoch + 1, false)]
    public void A_read_is_allowed_unless_it_would_raise_the_clear_epoch(long epoch, bool isAllowed)
    {
        var read = new Request.Read(K, epoch, Ballot.None);
        Assert.Equal(isAllowed, NonVoterRequests.IsAllowed(new PeerRequest.Protocol(read), VotersEpoch));
        Assert.Equal(isAllowed, NonVoterRequests.IsAllowed(new PeerRequest.GrainRead(read), VotersEpoch));
    }

    [Fact]
    public void No_request_is_allowed_that_stores_a_value_of_the_sender_or_speaks_for_a_voter()
    {
        var seal = new Request.Seal(VotersEpoch, Term.Seal(), 1);
        Request[] ofProposers =
        [
            new Request.Prepare(K, VotersEpoch, Term), new Request.Accept(K, 1, Term.Next(), Entry.Unwritten(1, 0)),
            new Request.Confirm(K, VotersEpoch, Term), new Request.Erase(K, VotersEpoch, Term), seal,
            new Request.RaiseFloor(1), new Request.InstallEpoch(VotersEpoch),
            new Request.PrepareShare(VotersEpoch, Term, NodeSet.First(3)),
        ];
        PeerRequest[] refused =
        [
            .. ofProposers.Select(request => new PeerRequest.Protocol(request)),
            new PeerRequest.HandOver(seal, null, 1), new PeerRequest.Heads(null, 1, seal), new PeerRequest.Drain(),
            new PeerRequest.News(Samples.A, new(true, 0, 0, 0, 0, VotersEpoch, false)),
            new PeerRequest.Cut(1, default), new PeerRequest.Release(1), new PeerRequest.Wound(default),
            new PeerRequest.ForwardStep(K, new LockStep.Release(default, null), 1),
            new PeerRequest.JoinCut(0), new PeerRequest.Align(default, true), new PeerRequest.AlignedCut(1, []),
        ];
        Assert.All(refused, request => Assert.False(NonVoterRequests.IsAllowed(request, VotersEpoch)));
    }
}
