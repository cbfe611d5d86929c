using System.Text.Json;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Client;
using OrleansKv.Cluster.Tests.Support;
using OrleansKv.TestingHost;

namespace OrleansKv.Cluster.Tests.Services;

/// <summary>The test cluster as an application's tests share it: its time, and the end of its faults.</summary>
/// <remarks>docs/fault-tests.md.</remarks>
[Collection(SiloCollection.Name), Tier(2)]
public sealed class SharedFixtureTests(SharedFixtureTests.Fixture fixture, SiloCluster other)
    : IClassFixture<SharedFixtureTests.Fixture>, IAsyncLifetime
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly OrleansKvTestCluster _cluster = fixture.Cluster;
    private readonly string _key = $"{Guid.NewGuid():N}";

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _cluster.EndFaultsAsync();

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task A_key_whose_updates_keep_its_expiry_is_gone_after_its_time(bool isOverHttp)
    {
        var store = ClientOf(isOverHttp);
        var keeping = new UpdateOptions { KeepExpiry = true, TimeToLive = Hour };
        await store.UpdateAsync<int>(_key, n => n + 1, keeping);
        var expiry = Assert.NotNull((await store.FindAsync<int>(_key))!.ExpiresAt);

        await _cluster.AdvanceTimeAsync(Hour / 2);
        await store.UpdateAsync<int>(_key, n => n + 1, keeping);
        await store.UpdateManyAsync([_key], draft =>
        {
            draft.Set(_key, draft.Get<int>(_key) + 1, Hour);
            draft.KeepExpiry(_key);
        });
        var kept = (await store.FindAsync<int>(_key))!;
        Assert.Equal((3, expiry), (kept.Value, kept.ExpiresAt));

        await _cluster.AdvanceTimeAsync(Hour / 2);
        Assert.IsType<WriteResult.ConditionFailed>(await store.TrySetAsync(_key, 4, WriteOptions.IfExists));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task A_waiting_worker_gets_a_job_whose_delay_a_jump_has_ended(bool isOverHttp)
    {
        var (store, queue) = (ClientOf(isOverHttp), $"{_key}/");
        var key = await store.PushAsync(queue, Value.FromText("job"), new() { Delay = Hour });
        var waiting = store.ClaimAsync(queue, new() { Wait = QueueLimits.MaxWait });
        Assert.Null(await store.ClaimAsync(queue, new() { Wait = TimeSpan.FromMilliseconds(100) }));
        await _cluster.AdvanceTimeAsync(Hour);
        Assert.Equal(key, (await waiting.Soon())!.Key);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task A_revert_goes_by_the_time_of_the_store(bool isOverHttp)
    {
        using var http = new HttpClient { BaseAddress = _cluster.A.Url };
        (await http.PutAsync($"_/history/policies?prefix={_key}&count=2", null)).EnsureSuccessStatusCode();
        var store = ClientOf(isOverHttp);
        await store.SetAsync(_key, "brief", new WriteOptions { TimeToLive = Hour });
        await store.SetAsync(_key, "lasting");
        await _cluster.AdvanceTimeAsync(2 * Hour);
        var refusal = await Assert.ThrowsAsync<RequestRefusedException>(() => store.RevertAsync(_key));
        Assert.Contains("expired at", refusal.Message);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task A_lease_ages_with_its_cluster_and_with_no_other(bool isOverHttp)
    {
        var store = ClientOf(isOverHttp);
        var options = new LockOptions { TimeToLive = Hour };
        await using var elsewhere = await other.Store.Client.AcquireLockAsync(_key, options);
        await using var lease = await store.AcquireLockAsync(_key, options);
        var lost = lease.Lost;
        var holder = $"locks/{_key}/holder";
        for (var i = 0; i < 4; i++)
        {
            var before = await store.TryGetAsync(holder);
            await _cluster.AdvanceTimeAsync(Hour / 4);
            await Poll.UntilAsync("it is renewed", async () => await store.TryGetAsync(holder) != before);
        }
        Assert.False(lost.IsCancellationRequested);
        Assert.Null(await store.TryAcquireLockAsync(_key));

        await _cluster.AdvanceTimeAsync(Hour);

        Assert.True(lost.IsCancellationRequested);
        Assert.False(elsewhere.Lost.IsCancellationRequested);
        await using var next = await store.TryAcquireLockAsync(_key);
        Assert.True(next?.Token > lease.Token);
    }

    [Fact]
    public async Task Writes_and_a_sliding_cache_entry_outlast_jumps_of_the_time()
    {
        await using var services = new ServiceCollection().AddSingleton(_cluster.Client)
            .AddOrleansKvDistributedCache(o => o.Deadline = TimeSpan.FromMinutes(1)).BuildServiceProvider();
        var cache = services.GetRequiredService<IDistributedCache>();
        await cache.SetAsync(_key, [1], new() { SlidingExpiration = Hour });
        const int Jumps = 4;
        var unknown = 0;
        var jumps = JumpAsync();
        var counts = await Task.WhenAll(CountAsync(_cluster.Client), CountAsync(_cluster.ClientOverHttp));
        await jumps;
        Assert.InRange(await _cluster.Client.GetAsync<int>(_key), counts.Sum(), counts.Sum() + unknown);
        Assert.InRange(unknown, 0, Jumps * counts.Length); // only the calls in flight at a jump
        Assert.All(counts, count => Assert.NotEqual(0, count));

        async Task JumpAsync()
        {
            for (var i = 0; i < Jumps; i++)
            {
                if (i == 1) _cluster.LoseAnswers(_key);
                await _cluster.AdvanceTimeAsync(Hour / 2);
                Assert.NotNull(await cache.GetAsync(_key));
            }
        }

        async Task<int> CountAsync(IKeyValueClient store)
        {
            var count = 0;
            while (!jumps.IsCompleted)
            {
                try
                {
                    await store.IncrementAsync(_key);
                    count++;
                }
                catch (OutcomeUnknownException e) when (e.IsForgotten)
                {
                    // A retry on a busy key cannot be dated across a jump (rule R148).
                    Interlocked.Increment(ref unknown);
                }
            }
            return count;
        }
    }

    [Fact]
    public async Task One_call_ends_all_faults_and_the_time_has_passed_during_an_outage_too()
    {
        await _cluster.Client.SetAsync(_key, 7, new() { TimeToLive = Hour });
        _cluster.LoseAnswers(_key, int.MaxValue);
        _cluster.MakeNextWriteUnknown(_key, applied: false);
        _cluster.HoldNextWrite(_key);
        await _cluster.A.KillAsync();
        await _cluster.AdvanceTimeAsync(Hour / 2);
        await _cluster.B.CutOffAsync();
        await _cluster.AdvanceTimeAsync(Hour / 2);

        await _cluster.EndFaultsAsync();

        Assert.Equal(1, await _cluster.Client.IncrementAsync(_key));
        await _cluster.WaitUntilReplicasAgreeAsync();
        foreach (var node in _cluster.Nodes) Assert.Equal("1", await node.GetLocalStringAsync(_key));
    }

    [Fact]
    public async Task A_failed_condition_is_definite_right_after_a_kill()
    {
        await _cluster.Client.SetAsync(_key, 1);
        foreach (var store in new[] { _cluster.Client, _cluster.ClientOverHttp })
        {
            var used = (await store.GetStatusAsync()).Node;
            await _cluster.Nodes.Single(node => node.Name == used).KillAsync();
            var writes = Enumerable.Range(0, 50).Select(i => store.TrySetAsync(_key, i, WriteOptions.IfAbsent));
            Assert.All(await Task.WhenAll(writes), result => Assert.IsType<WriteResult.ConditionFailed>(result));
            await _cluster.EndFaultsAsync();
        }
    }

    [Fact]
    public async Task The_cluster_has_the_JSON_options_and_the_keys_of_the_application()
    {
        foreach (var store in new[] { _cluster.Client, _cluster.ClientOverHttp })
        {
            await store.SetAsync(_key, new { SeatNumber = 1 });
            Assert.Equal("""{"seat_number":1}""", await store.GetStringAsync(_key));
        }
        using var shop = new HttpKeyValueClient(new() { Nodes = { _cluster.A.Url.Authority }, Application = "shop" });
        await shop.SetStringAsync(_key, "of the shop");
        await _cluster.WaitUntilReplicasAgreeAsync();
        Assert.Equal("of the shop", await _cluster.OwnerOf(_key, "shop").GetLocalStringAsync(_key, "shop"));
    }

    private IKeyValueClient ClientOf(bool isOverHttp) => isOverHttp ? _cluster.ClientOverHttp : _cluster.Client;

    public sealed class Fixture : IAsyncLifetime
    {
        public OrleansKvTestCluster Cluster { get; private set; } = null!;

        public async Task InitializeAsync() => Cluster = await OrleansKvTestCluster.StartAsync(
            new JsonSerializerOptions { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower });

        public async Task DisposeAsync() => await Cluster.DisposeAsync();
    }
}
