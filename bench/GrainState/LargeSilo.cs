using System.Diagnostics;
using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Runtime.Hosting;
using Orleans.Runtime.Placement;
using Orleans.Storage;
using Orleans.Streams;
using Orleans.Streams.Core;
using OrleansKv.Client;

namespace OrleansKv.GrainState;

/// <summary>One silo of <see cref="LargeRun"/>. It answers each line "COMMAND NUMBER" of its input.</summary>
internal sealed class LargeSilo(IServiceProvider services)
{
    public const int Silos = 3;

    private const string Provider = "memory";

    /// <summary>The subscriptions that are written one by one.</summary>
    private const int LastSubscriptions = 5;

    private static readonly StreamId News = StreamId.Create("news", "all");
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(10);

    private readonly IGrainFactory _grains = services.GetRequiredService<IGrainFactory>();

    private readonly IKeyValueClient _store =
        services.GetRequiredKeyedService<IKeyValueClient>(OrleansKvEmbedding.ClientName);

    public static async Task RunAsync(IConfiguration settings)
    {
        var (number, ports) = (settings.GetValue<int>("silo"), settings.GetValue<int>("ports"));
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.AddConsole(o => o.LogToStandardErrorThreshold = LogLevel.Trace)
            .SetMinimumLevel(LogLevel.Error).AddSimpleConsole(o => o.SingleLine = true);
        builder.UseOrleans(silo => silo
            .Configure<ClusterOptions>(o => (o.ServiceId, o.ClusterId) = ("bench", "large"))
            .ConfigureEndpoints(IPAddress.Loopback, ports + Silos + number, gatewayPort: 0)
            .AddLogStorageBasedLogConsistencyProviderAsDefault()
            .AddMemoryStreams(Provider)
            .UseOrleansKv(
                o =>
                {
                    for (var i = 0; i < Silos; i++) o.Nodes.Add($"127.0.0.1:{ports + i}");
                    (o.Self, o.DataFolder) = (o.Nodes[number], Path.Combine(settings["data"]!, $"silo-{number}"));
                },
                useGrainDirectory: false));
        // The grain of the stream must live in the silo that takes the commands and switches Filling.
        builder.Services.AddSingleton<PlacementStrategy, PreferLocalPlacement>()
            .AddGrainStorage("PubSubStore", (s, _) => new Filling(s.GetRequiredKeyedService<IGrainStorage>("Default")));
        using var host = builder.Build();
        await host.StartAsync();
        Console.WriteLine("ready");
        var self = new LargeSilo(host.Services);
        while ((await Console.In.ReadLineAsync())?.Split(' ') is [var command, var count])
            Console.WriteLine(await self.AnswerAsync(command, int.Parse(count)));
        Environment.Exit(1); // the program that started it has ended
    }

    private static async Task UntilAsync(Func<Task<bool>> holds)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        while (!await holds()) await Task.Delay(Pause, limit.Token);
    }

    private async Task<string> AnswerAsync(string command, int number)
    {
        var blob = _grains.GetGrain<IBlob>(0);
        switch (command)
        {
            case "raise":
                return $"{await _grains.GetGrain<IJournal>(0).RaiseAsync(number)} events";
            case "subscribe":
                return await SubscribeAsync(number);
            case "publish":
                await services.GetRequiredKeyedService<IStreamProvider>(Provider).GetStream<int>(News).OnNextAsync(1);
                await UntilAsync(async () => await _grains.GetGrain<IReached>(0).CountAsync() == number);
                return $"{number} subscribers got it";
            case "write":
                return $"version {await blob.WriteAsync(number)}";
            case "read":
                return await blob.CheckAsync();
            case "interrupt":
                var before = await CountGenerationsAsync();
                blob.WriteAsync(number).Ignore();
                await UntilAsync(async () => await CountGenerationsAsync() > before);
                return "the write is under way";
            default:
                await UntilAsync(async () => await LeftOverAsync() == 0);
                return "no unused chunks";
        }
    }

    private async Task<string> SubscribeAsync(int count)
    {
        var manager = services.GetRequiredService<IStreamSubscriptionManagerAdmin>()
            .GetStreamSubscriptionManager(StreamSubscriptionManagerType.ExplicitSubscribeOnly);
        var last = new Stopwatch();
        for (var i = 0; i < count; i++)
        {
            Filling.IsOn = i < count - LastSubscriptions;
            if (!Filling.IsOn) last.Start();
            await manager.AddSubscription(Provider, News, (GrainReference)_grains.GetGrain<ISubscriber>(i));
        }
        return $"{last.ElapsedMilliseconds / LastSubscriptions} ms for one of the last";
    }

    private Task<long> CountGenerationsAsync() => _store.CountAsync(new() { Prefix = "~generations/" });

    /// <summary>The generations of chunks beyond one for each state.</summary>
    private async Task<int> LeftOverAsync()
    {
        var owners = await _store.ListAsync<Owner>("~generations/").Select(entry => entry.Value!.State).ToListAsync();
        var generations = await _store.ListAsync("_chunks/").Select(entry => entry.Key.Split('/')[1]).ToHashSetAsync();
        return Math.Max(owners.Count, generations.Count) - owners.Distinct().Count();
    }

    private sealed record Owner(string State);

    /// <summary>
    /// Orleans writes all subscribers again for each new one, which would take the better part of an hour with any
    /// storage. So the writes are left out until nearly all have subscribed.
    /// </summary>
    private sealed class Filling(IGrainStorage storage) : IGrainStorage
    {
        public static bool IsOn { get; set; }

        public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
            storage.ReadStateAsync(stateName, grainId, grainState);

        public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
            IsOn ? Task.CompletedTask : storage.WriteStateAsync(stateName, grainId, grainState);

        public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
            storage.ClearStateAsync(stateName, grainId, grainState);
    }
}
