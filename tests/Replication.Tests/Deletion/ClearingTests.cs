using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Support;

namespace OrleansKv.Replication.Deletion;

public sealed class ClearingTests
{
    private readonly Bench _bench = new();

    [Fact]
    public async Task A_clear_installs_the_epoch_after_the_highest_at_a_majority()
    {
        _bench.Links[1].Store.Commit(new() { State = new(5, default) });
        Assert.Equal(new Outcome.Committed(6, false), await RunAsync());
        Assert.True(_bench.Links.Count(link => link.Store.State.Epoch == 6) >= 2);
    }

    /// <remarks>docs/internals/protocol/stranded.md, rule R166.</remarks>
    [Fact]
    public async Task A_higher_target_that_is_already_chosen_is_installed_before_the_answer()
    {
        using var other = _bench.NewProposer(ControlKeys.ClearTarget);
        var raise = ClearTarget.Raise(_bench.Ids.Next(), 3);
        await other.ProposeAsync(raise, _bench.Clock.Deadline).Soon();

        Assert.IsType<Outcome.Committed>(await RunAsync());
        Assert.InRange(_bench.Links.Count(link => link.Store.State.Epoch == 3), 2, 3);
    }

    [Fact]
    public async Task Repeated_inside_one_request_it_installs_the_same_number()
    {
        var refusals = 3;
        _bench.Links[2].IsReachable = false;
        _bench.Links[1].Instead = request => Is<Request.InstallEpoch>(request) && refusals-- > 0
            ? new PeerReply.Unreachable("lost")
            : null;
        var clearing = RunAsync();
        while (!clearing.IsCompleted && _bench.Clock.Now < 2000) _bench.Pass(10);
        Assert.Equal(new Outcome.Committed(2, false), await clearing.Soon());
        Assert.Equal([2], _bench.Links[1].Of<Request.InstallEpoch>().Select(m => m.Epoch).Distinct());
        Assert.Equal(4, _bench.Links[1].Of<Request.InstallEpoch>().Count());
    }

    [Fact]
    public async Task A_replica_in_a_later_epoch_has_already_cleared()
    {
        _bench.Links[1].Instead = request => Is<Request.InstallEpoch>(request)
            ? new PeerReply.Protocol(new Reply.StaleEpoch(9))
            : null;
        _bench.Links[2].IsReachable = false;
        Assert.Equal(new Outcome.Committed(2, false), await RunAsync());
    }

    [Fact]
    public async Task Without_a_majority_to_read_from_nothing_was_applied()
    {
        _bench.Links[1].IsReachable = _bench.Links[2].IsReachable = false;
        Assert.IsType<Outcome.NotApplied>(await EndAsync());
        Assert.Equal(1, _bench.Epoch);
    }

    [Fact]
    public async Task After_an_install_was_sent_and_no_majority_answered_the_outcome_is_unknown()
    {
        _bench.Links[1].Instead = _bench.Links[2].Instead = request => Is<Request.InstallEpoch>(request)
            ? new PeerReply.Unreachable("lost")
            : null;
        Assert.IsType<Outcome.Unknown>(await EndAsync());
    }

    [Fact]
    public async Task Silent_peers_do_not_make_it_exceed_its_deadline()
    {
        _bench.Links[1].Holds = _bench.Links[2].Holds = true;
        Assert.IsType<Outcome.NotApplied>(await EndAsync());
    }

    /// <remarks>docs/internals/protocol/deletion.md, rule R42.</remarks>
    [Fact]
    public async Task A_clear_with_a_floor_raises_it_at_a_majority_before_it_installs_the_next_epoch()
    {
        var floors = new List<long>();
        foreach (var link in _bench.Links)
            link.Instead = request =>
            {
                if (Is<Request.InstallEpoch>(request)) floors.Add(_bench.Links.Count(IsRaised));
                return null;
            };
        Assert.Equal(new Outcome.Committed(2, false), await RunAsync(700));
        Assert.All(floors, raised => Assert.InRange(raised, 2, 3));
        Assert.NotEmpty(floors);

        bool IsRaised(InstantLink link) => link.Store.State.Floor.Revision == 700;
    }

    /// <summary>The epoch that follows is above the one of every replica that raised its floor.</summary>
    /// <remarks>docs/internals/protocol/deletion.md, rule R42.</remarks>
    [Fact]
    public async Task The_epoch_of_a_clear_with_a_floor_comes_from_the_answers_of_the_raise()
    {
        _bench.Links[2].IsReachable = false;
        _bench.Links[1].Store.Commit(new() { State = new(5, default) });
        Assert.Equal(new Outcome.Committed(6, false), await RunAsync(700));
        Assert.Empty(_bench.Links.SelectMany(link => link.Of<Request.AskEpoch>()));
    }

    [Fact]
    public async Task A_floor_is_never_lowered_and_keeps_the_ballot_of_erased_rows()
    {
        var floor = new Floor(new Ballot(7, NodeId.Parse("A"), 1, 0), 900);
        foreach (var link in _bench.Links) link.Store.Commit(new() { State = new(1, floor) });
        _bench.Terms.Observe(floor.Ballot); // no time passes here, so a refused prepare would not be repeated
        await RunAsync(700);
        Assert.All(_bench.Links, link => Assert.Equal(floor, link.Store.State.Floor));
    }

    private Clearing NewClearing() => new(
        _bench.Replicas, _bench.Clock, _bench.Services.Refusals, _bench.Ids,
        _bench.NewProposer(ControlKeys.ClearTarget));

    private static bool Is<T>(PeerRequest request) => request is PeerRequest.Protocol { Request: T };

    private Task<Outcome> RunAsync(long floor = 0) =>
        NewClearing().RunAsync(floor, null, _bench.Clock.Deadline).Soon();

    /// <summary>Lets time pass until it has ended, which it does by its deadline.</summary>
    private async Task<Outcome> EndAsync()
    {
        var deadline = _bench.Clock.Deadline;
        var clearing = NewClearing().RunAsync(0, null, deadline);
        using var breath = new PeriodicTimer(TimeSpan.FromMilliseconds(1));
        while (!clearing.IsCompleted)
        {
            _bench.Pass(10);
            await breath.WaitForNextTickAsync(); // its continuations run on the pool, which may be busy
            Assert.InRange(_bench.Clock.Now, 0, deadline.Milliseconds + 1000);
        }
        return await clearing;
    }
}
