using System.Collections.Concurrent;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Placement;
using Orleans.Storage;
using OrleansKv.Client;

namespace OrleansKv.Providers.Tests;

/// <summary>The providers in a silo that is stopping, with a store that runs elsewhere.</summary>
public sealed class StopTests(StoreCluster cluster) : ProviderTest(cluster)
{
    private static readonly TimeSpan Short = TimeSpan.FromMilliseconds(100);

    /// <summary>The client alone gives up at its deadline, and after three lost answers.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_last_write_is_repeated_beyond_its_deadline_and_applied_once(bool areAnswersLost)
    {
        var (store, state, faults) = (Store(deadline: Short), new GrainState<Balance>(new() { Amount = 5 }), 12);
        await store.Stop.BeginAsync(CancellationToken.None);
        Cluster.Fault = (context, next) => Interlocked.Decrement(ref faults) < 0 ? next()
            : areAnswersLost ? StoreCluster.LoseAnswerAsync(context, next)
            : StoreCluster.RefuseAsync(context, next);
        await Storage(store).WriteStateAsync("balance", Grain(), state).Soon();
        Assert.Equal(state.ETag, $"{Assert.Single(await KeysAsync()).Revision}");
        Assert.Single(Cluster.Requests.Where(request => request.Method == "PUT").Select(put => put.Id).Distinct());
    }

    [Fact]
    public async Task A_last_write_ends_with_the_timeout_of_the_host_and_a_lost_answer_leaves_it_unknown()
    {
        var (store, requests) = (Store(deadline: Short), 0);
        using var timeout = new CancellationTokenSource();
        await store.Stop.BeginAsync(timeout.Token);
        Cluster.Fault = (context, next) =>
        {
            if (Interlocked.Increment(ref requests) == 12) timeout.Cancel();
            return requests == 1
                ? StoreCluster.LoseAnswerAsync(context, next)
                : StoreCluster.RefuseAsync(context, next);
        };
        var error = await Assert.ThrowsAsync<InconsistentStateException>(
            () => Storage(store).WriteStateAsync("balance", Grain(), new GrainState<Balance>(new())).Soon());
        Assert.Contains("may or may not", error.Message);
    }

    [Fact]
    public async Task The_last_write_of_a_grain_is_also_repeated_in_a_silo_that_keeps_running()
    {
        var (silo, faults) = (await StartSiloAsync(s => s.AddOrleansKvGrainStorageAsDefault()), 12);
        await Last(silo, "idle").AddAsync();
        Cluster.Fault = (context, next) => context.Request is not { Method: "PUT", Path.Value: { } path }
            || !path.Contains("idle", StringComparison.Ordinal) || Interlocked.Decrement(ref faults) < 0 ? next()
            : StoreCluster.LoseAnswerAsync(context, () => Task.CompletedTask);
        await Poll.UntilAsync("it has written", async () =>
        {
            await silo.Services.GetRequiredService<IGrainFactory>().GetGrain<IManagementGrain>(0)
                .ForceActivationCollection(TimeSpan.Zero);
            return faults < 12;
        });
        Assert.Equal(2, await Last(silo, "idle").AddAsync());
        Assert.Single(Cluster.Requests.Where(request => request.Method == "PUT" && request.Target.Contains("idle"))
            .Select(put => put.Id).Distinct());
    }

    [Fact]
    public async Task A_silo_says_how_many_of_its_last_writes_failed()
    {
        var silo = await StartSiloAsync(s => s.AddOrleansKvGrainStorageAsDefault());
        foreach (var key in new[] { "kept", "full-1", "full-2" }) await Last(silo, key).AddAsync();
        Cluster.Fault = (context, next) =>
        {
            if (!context.Request.Path.Value!.Contains("full-", StringComparison.Ordinal)) return next();
            (context.Response.StatusCode, context.Response.ContentType) = (507, "application/problem+json");
            return context.Response.WriteAsync("""{"type":"urn:orleanskv:insufficient-storage","detail":"no room"}""");
        };
        await silo.StopAsync().Soon();
        var line = Assert.Single(Log.Lines, line => line.Contains("while the silo stopped"));
        Assert.Matches(@"^Error: 2 writes of grain state failed .*state/last/full-1/balance.*no room", line);
        Assert.Single(await KeysAsync("state/"));
    }

    [Fact]
    public async Task A_stopping_silo_leaves_its_directory_entries_but_not_that_of_a_grain_that_is_called()
    {
        var (first, second) = (await StartAsync(), await StartAsync());
        var slow = LastGrain.Gates[Service] = new(TaskCreationOptions.RunContinuationsAsynchronously);
        foreach (var key in new[] { Service, "called", "idle" }) await Last(first, key).AddAsync();
        var stopping = first.StopAsync();
        await Poll.UntilAsync("two have written", async () => (await KeysAsync("state/")).Count == 2);

        Assert.Equal(2, await Last(second, "called").AddAsync().Soon());
        Assert.Equal(3, (await EntriesAsync()).Count);
        slow.SetResult();
        await stopping.Soon();
        await Poll.UntilAsync("the other silo sweeps", async () => (await EntriesAsync()).Count == 1);

        await second.StopAsync().Soon();
        Assert.Single(await EntriesAsync());
        await StartAsync();
        await Poll.UntilAsync("the next silo sweeps", async () => (await EntriesAsync()).Count == 0);

        Task<IHost> StartAsync() =>
            StartSiloAsync(silo => silo.AddOrleansKvGrainStorageAsDefault().UseOrleansKvGrainDirectoryAsDefault());

        Task<List<KeyEntry>> EntriesAsync() => KeysAsync("cluster/blue/directory/last/");
    }

    private static ILastGrain Last(IHost silo, string key) =>
        silo.Services.GetRequiredService<IGrainFactory>().GetGrain<ILastGrain>(key);
}

public interface ILastGrain : IGrainWithStringKey
{
    Task<long> AddAsync();
}

/// <summary>Writes only when it is deactivated.</summary>
[PreferLocalPlacement]
public sealed class LastGrain([PersistentState("balance")] IPersistentState<Balance> balance) : Grain, ILastGrain
{
    /// <summary>What the deactivation of the grain with this key waits for.</summary>
    public static ConcurrentDictionary<string, TaskCompletionSource> Gates { get; } = new();

    public Task<long> AddAsync() => Task.FromResult(++balance.State.Amount);

    public override async Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        if (Gates.TryGetValue(this.GetPrimaryKeyString(), out var gate)) await gate.Task;
        await balance.WriteStateAsync(cancellationToken);
    }
}
