using OrleansKv.Consensus;
using OrleansKv.Replication.Hosts;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Support;

namespace OrleansKv.Replication.Routing;

/// <summary>A sends increments of a key to B, whose grain misbehaves.</summary>
/// <remarks>docs/internals/protocol/owners.md, rules R68 to R70.</remarks>
public sealed class ChangeDispatcherTests : IAsyncLifetime
{
    private static readonly Key K = HostCluster.KeyOwnedBy("B");

    private readonly FakeGrains _grains = new("ABC");
    private HostCluster _cluster = null!;
    private KeyProposer _direct = null!;

    public async Task InitializeAsync()
    {
        _cluster = await HostCluster.FormedAsync("A", "B", "C");
        _cluster["A"].Proposers.Attach(new FakeGrains("ABC") { Works = true });
        _cluster["B"].Proposers.Attach(_grains);
        _cluster["B"].Proposers.Cache.Attach(K, new Activation());
        _cluster["C"].Proposers.Attach(new FakeGrains("ABC") { Works = true });
        _direct = _cluster["B"].Services.ProposerFactory.Create(K, _cluster["B"].Replica);
    }

    public async Task DisposeAsync()
    {
        _direct.Dispose();
        await _cluster.DisposeAsync();
    }

    [Theory]
    [InlineData("A")]
    [InlineData("C")]
    public async Task A_change_whose_owner_is_lost_is_repeated(string at)
    {
        var changing = IncrementAsync(at);
        await FirstAttemptAsync();
        await _cluster.StopAsync("B");
        Assert.Equal(1, Assert.IsType<Outcome.Committed>(await changing).Number);
    }

    [Theory]
    [InlineData("A")]
    [InlineData("B")]
    public async Task The_first_attempt_is_kept_out_long_after_its_repeat(string at)
    {
        var changing = IncrementAsync(at);
        var first = await FirstAttemptAsync();
        _grains.Answer.SetResult(new Outcome.Unknown("No majority answered."));
        Assert.Equal(1, Assert.IsType<Outcome.Committed>(await changing).Number);
        await OthersAsync(40);
        Assert.IsType<Outcome.Fenced>(await ProposeAtOwnerAsync(first));
        Assert.Equal("41", await _cluster.GetAsync("C", K.Text));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(100)]
    public async Task A_change_that_was_applied_gets_its_result_however_many_followed_it(int later)
    {
        await OthersAsync(20);
        var changing = IncrementAsync("A");
        var applied = await ProposeAtOwnerAsync(await FirstAttemptAsync());
        await OthersAsync(later);
        await _cluster.StopAsync("B");
        Assert.Equal(applied, await changing);
        Assert.Equal($"{21 + later}", await _cluster.GetAsync("C", K.Text));
    }

    [Fact]
    public async Task A_change_that_was_not_applied_is_repeated_however_many_overtook_it()
    {
        var changing = IncrementAsync("A");
        await FirstAttemptAsync();
        await OthersAsync(100);
        _grains.Answer.SetResult(new Outcome.Unknown("The owner is stopping."));
        await _cluster.StopAsync("B");
        Assert.Equal(101, Assert.IsType<Outcome.Committed>(await changing).Number);
    }

    [Fact]
    public async Task After_a_clear_the_outcome_stays_unknown()
    {
        var changing = IncrementAsync("A");
        await ProposeAtOwnerAsync(await FirstAttemptAsync());
        Assert.IsType<Outcome.Committed>(await _cluster["C"].Store.ClearAsync(0, CancellationToken.None));
        _grains.Answer.SetResult(new Outcome.Unknown("No majority answered."));
        Assert.True(Assert.IsType<Outcome.Unknown>(await changing).IsForgotten);
        Assert.Null(await _cluster.GetAsync("C", K.Text));
    }

    [Fact]
    public async Task A_fence_that_the_terms_have_passed_is_moved()
    {
        _grains.Works = true;
        _cluster["A"].Services.Terms.Observe(new(10 * ChangeDispatcher.Reach, NodeId.Parse("C"), 1, 0));
        Assert.Equal(1, Assert.IsType<Outcome.Committed>(await IncrementAsync("A")).Number);
        Assert.Equal(2, Assert.IsType<Outcome.Committed>(await IncrementAsync("B")).Number);
    }

    private Change Increment(string at) => Change.Increment(_cluster[at].Ids.Next(), 1);

    private Task<Outcome> IncrementAsync(string at) =>
        _cluster[at].Store.ChangeAsync(K, Increment(at), CancellationToken.None).AsTask().Soon();

    /// <summary>The grain keeps this one, and lets all later ones through.</summary>
    private async Task<Dispatch> FirstAttemptAsync()
    {
        var first = await _grains.First.Task.Soon();
        _grains.Works = true;
        var attempt = Assert.IsType<ChangeAttempt>(first.Command);
        return new(attempt.Change, attempt.Fence);
    }

    private Task<Outcome> ProposeAtOwnerAsync(Dispatch dispatch) =>
        _cluster["B"].Services.NewKeyOperations(_direct)
            .RunAsync(K, dispatch, _cluster["B"].Clock.Deadline).Soon();

    private async Task OthersAsync(int count)
    {
        var results = await Task.WhenAll(
            Enumerable.Range(0, count).Select(_ => ProposeAtOwnerAsync(new(Increment("B")))));
        Assert.All(results, result => Assert.IsType<Outcome.Committed>(result));
    }
}
