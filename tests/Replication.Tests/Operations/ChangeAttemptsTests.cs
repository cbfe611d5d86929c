using OrleansKv.Consensus;
using OrleansKv.Replication.Hosts;

namespace OrleansKv.Replication.Operations;

/// <summary>A sends increments of a key to B, whose grain misbehaves.</summary>
/// <remarks>docs/internals/protocol.md, rules R68 to R70.</remarks>
public sealed class ChangeAttemptsTests : IAsyncLifetime
{
    private static readonly Key K = TestCluster.KeyOwnedBy("B");

    private readonly HeldGrains _grains = new();
    private TestCluster _cluster = null!;

    public async Task InitializeAsync()
    {
        _cluster = await TestCluster.AtLevelAsync(FeatureLevel.Fences);
        foreach (var host in _cluster.Hosts.Values) host.Store.Grains = _grains;
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [InlineData("A")]
    [InlineData("C")]
    public async Task A_change_whose_owner_is_lost_is_repeated(string at)
    {
        var changing = IncrementAsync(at);
        await _grains.First.Task.Soon();
        await _cluster.StopAsync("B");
        Assert.Equal(1, Assert.IsType<WriteResult.Committed>(await changing).Number);
    }

    [Theory]
    [InlineData("A")]
    [InlineData("B")]
    public async Task The_first_attempt_is_kept_out_long_after_its_repeat(string at)
    {
        var changing = IncrementAsync(at);
        var first = await _grains.First.Task.Soon();
        _grains.Answer.SetException(new TimeoutException());
        Assert.Equal(1, Assert.IsType<WriteResult.Committed>(await changing).Number);
        await OthersAsync(40);
        Assert.IsType<WriteResult.NotApplied>(await ProposeAsync("B", first));
        Assert.Equal("41", await _cluster.GetAsync("C", K.Text));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(100)]
    public async Task A_change_that_was_applied_gets_its_result_however_many_followed_it(int later)
    {
        await OthersAsync(20);
        var changing = IncrementAsync("A");
        var applied = await ProposeAsync("B", await _grains.First.Task.Soon());
        await OthersAsync(later);
        await _cluster.StopAsync("B");
        Assert.Equal(applied, await changing);
        Assert.Equal($"{21 + later}", await _cluster.GetAsync("C", K.Text));
    }

    [Fact]
    public async Task A_change_that_was_not_applied_is_repeated_however_many_overtook_it()
    {
        var changing = IncrementAsync("A");
        await _grains.First.Task.Soon();
        await OthersAsync(100);
        _grains.Answer.SetResult(new WriteResult.Unknown("The owner is stopping."));
        await _cluster.StopAsync("B");
        Assert.Equal(101, Assert.IsType<WriteResult.Committed>(await changing).Number);
    }

    [Fact]
    public async Task After_a_clear_the_outcome_stays_unknown()
    {
        var changing = IncrementAsync("A");
        await ProposeAsync("B", await _grains.First.Task.Soon());
        Assert.IsType<WriteResult.Committed>(await _cluster["C"].Store.ClearAsync(0, CancellationToken.None));
        _grains.Answer.SetException(new TimeoutException());
        Assert.True(Assert.IsType<WriteResult.Unknown>(await changing).IsForgotten);
        Assert.Null(await _cluster.GetAsync("C", K.Text));
    }

    [Fact]
    public async Task A_fence_that_the_terms_have_passed_is_moved()
    {
        foreach (var host in _cluster.Hosts.Values) host.Store.Grains = null;
        _cluster["A"].Cluster.Terms.Observe(new(10 * ChangeAttempts.Reach, NodeId.Parse("C"), 1, 0));
        Assert.Equal(1, Assert.IsType<WriteResult.Committed>(await IncrementAsync("A")).Number);
        Assert.Equal(2, Assert.IsType<WriteResult.Committed>(await IncrementAsync("B")).Number);
    }

    private Change Increment(string at) => Change.Increment(_cluster[at].Ids.Next(), 1);

    private Task<WriteResult> IncrementAsync(string at) =>
        _cluster[at].Store.ChangeAsync(K, Increment(at), CancellationToken.None).AsTask().Soon();

    private Task<WriteResult> ProposeAsync(string at, Change change) =>
        _cluster[at].Store.Quorum.ChangeAsync(K, change, _cluster[at].Cluster.Deadline).Soon();

    private async Task OthersAsync(int count)
    {
        var results = await Task.WhenAll(Enumerable.Range(0, count).Select(_ => ProposeAsync("B", Increment("B"))));
        Assert.All(results, result => Assert.IsType<WriteResult.Committed>(result));
    }

    /// <summary>B owns the key. Its grain keeps what it gets, and answers all calls alike.</summary>
    private sealed class HeldGrains : IKeyGrains
    {
        public TaskCompletionSource<Change> First { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource<WriteResult> Answer { get; } = new();

        public int Active => 0;

        public NodeId? OwnerOf(Key key) => NodeId.Parse("B");

        public Task<WriteResult> ChangeAsync(Key key, Change change, Deadline deadline)
        {
            First.TrySetResult(change);
            return Answer.Task;
        }

        public Task<ReadResult> ReadAsync(Key key, Deadline deadline) => throw new TimeoutException();
    }
}
