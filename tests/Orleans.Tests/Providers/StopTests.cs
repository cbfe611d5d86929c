using System.Collections.Concurrent;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Placement;
using Orleans.Storage;
using OrleansKv.Client;
using OrleansKv.Providers.Notices;
using OrleansKv.Streaming;

namespace OrleansKv.Providers.Tests;

/// <summary>The providers in a silo that is stopping, with a store that runs elsewhere.</summary>
[Tier(2)]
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

    /// <summary>Under two ids, the first attempt could arrive late and overwrite a newer value.</summary>
    [Fact]
    public async Task A_write_without_a_condition_keeps_its_id_if_the_stop_begins_during_its_call()
    {
        var (store, faults) = (Store(), 12);
        Cluster.Fault = async (context, next) =>
        {
            await store.Stop.BeginAsync(CancellationToken.None);
            await (Interlocked.Decrement(ref faults) < 0 ? next() : StoreCluster.LoseAnswerAsync(context, next));
        };
        await store.SetAsync("reminder", Value.FromText("row"), null, CancellationToken.None).Soon();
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
        Cluster.Fault = RefuseFullAsync;
        await silo.StopAsync().Soon();
        var line = Assert.Single(Log.Lines, line => line.Contains("last states"));
        Assert.Matches(@"^Critical: 2 grains .*: 0 were not deactivated.* of 2 failed .*last/full-1.*no room", line);
        Assert.Single(await KeysAsync("state/"));
        Assert.Equal(1, Environment.ExitCode);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Grains_that_a_timeout_cuts_short_are_counted_and_the_next_start_logs_them(bool isOfHost)
    {
        var silo = await StartSiloAsync(s => s.AddOrleansKvGrainStorageAsDefault()
            .Configure<GrainCollectionOptions>(o => o.DeactivationTimeout = isOfHost ? Poll.Patience : Short));
        for (var i = 0; i < 7; i++)
        {
            LastGrain.Gates[$"{Service}-{i}"] = new();
            await Last(silo, $"{Service}-{i}").AddAsync();
        }
        using var timeout = new CancellationTokenSource(isOfHost ? Short : Timeout.InfiniteTimeSpan);
        await silo.StopAsync(timeout.Token).Soon();
        Assert.Matches(
            @"^Critical: 7 grains .*: 7 were not deactivated in time.*, \.\.\.\).*ShutdownTimeout",
            Assert.Single(Log.Lines, line => line.Contains("last states")));
        Assert.Equal(1, Environment.ExitCode);
        Assert.Null(Assert.Single(await KeysAsync(SiloNotice.Losses)).ExpiresAt);

        await StartSiloAsync(s => s.AddOrleansKvGrainStorageAsDefault());
        await UntilLoggedAsync("has left a report. 7 grains may have lost their last states");
        await Poll.UntilAsync(
            "it expires", async () => await KeysAsync(SiloNotice.Losses) is [{ ExpiresAt: not null }]);
    }

    [Fact]
    public async Task The_grains_that_the_providers_activate_do_not_count_as_lost()
    {
        var silo = await StartSiloAsync(s => s.AddOrleansKvGrainStorageAsDefault().AddOrleansKvStreams("events"));
        var grains = silo.Services.GetRequiredService<IGrainFactory>();
        await grains.GetGrain<IManagementGrain>(0).GetHosts();
        await grains.GetGrain<IStreamRelay>(0).CountAsync("events");
        await grains.GetGrain<IQueueGatherer>(0, "events").TryAppendAsync([], "too old", default);
        await Last(silo, Service).AddAsync();
        await silo.StopAsync(new CancellationToken(canceled: true)).Soon();
        Assert.StartsWith("Critical: 1 grains ", Assert.Single(Log.Lines, line => line.Contains("last states")));
    }

    [Fact]
    public async Task A_stop_is_recorded_as_unfinished_until_it_has_ended_without_a_loss()
    {
        var silo = await StartSiloAsync(s => s.AddOrleansKvGrainStorageAsDefault());
        var slow = LastGrain.Gates[Service] = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await Last(silo, Service).AddAsync();
        var stopping = silo.StopAsync();
        await Poll.UntilAsync("it is recorded", async () => await KeysAsync(SiloNotice.Losses) is [_]);
        slow.SetResult();
        await stopping.Soon();
        Assert.Empty(await KeysAsync(SiloNotice.Losses));
        Assert.Empty(Log.Lines);
        Assert.Equal(0, Environment.ExitCode);
    }

    [Fact]
    public async Task A_silo_that_keeps_running_reports_a_lost_last_state_once_and_stops_normally()
    {
        var silo = await StartSiloAsync(s => s.AddOrleansKvGrainStorageAsDefault());
        await Last(silo, "full-1").AddAsync();
        Cluster.Fault = RefuseFullAsync;
        await Poll.UntilAsync("it is reported", async () =>
        {
            await silo.Services.GetRequiredService<IGrainFactory>().GetGrain<IManagementGrain>(0)
                .ForceActivationCollection(TimeSpan.Zero);
            await silo.Services.GetRequiredService<LossReports>().ReportWhileRunningAsync();
            return await KeysAsync(SiloNotice.Losses) is [_];
        });
        await silo.StopAsync().Soon();
        Assert.Contains(
            "1 grains that were deactivated", Assert.Single(Log.Lines, line => line.Contains("last states")));
        Assert.Equal(0, Environment.ExitCode);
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
            StartSiloAsync(silo => silo.AddOrleansKvGrainStorageAsDefault()
                .UseOrleansKvGrainDirectoryAsDefault(o => o.SweepDelay = TimeSpan.Zero));

        Task<List<KeyEntry>> EntriesAsync() => KeysAsync("cluster/blue/directory/last/");
    }

    [Fact]
    public async Task After_a_restart_a_grain_overwrites_its_directory_entry_with_one_write()
    {
        var silo = await StartAsync();
        foreach (var key in new[] { "a", "b" }) await Last(silo, key).AddAsync();
        await silo.StopAsync().Soon();
        Cluster.Requests.Clear();
        silo = await StartAsync();
        foreach (var key in new[] { "a", "b" }) Assert.Equal(2, await Last(silo, key).AddAsync());
        Assert.Equal(
            ["PUT", "PUT"],
            Cluster.Requests.Where(request => request.Method != "GET" && request.Target.Contains("/directory/last/"))
                .Select(request => request.Method));

        Task<IHost> StartAsync() => StartSiloAsync(s => s.AddOrleansKvGrainStorageAsDefault()
            .UseOrleansKvGrainDirectoryAsDefault(o => o.SweepDelay = Poll.Patience));
    }

    private static Task RefuseFullAsync(HttpContext context, Func<Task> next)
    {
        if (!context.Request.Path.Value!.Contains("full-", StringComparison.Ordinal)) return next();
        (context.Response.StatusCode, context.Response.ContentType) = (507, "application/problem+json");
        return context.Response.WriteAsync("""{"type":"urn:orleanskv:insufficient-storage","detail":"no room"}""");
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
