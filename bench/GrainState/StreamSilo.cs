using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace OrleansKv.GrainState;

/// <summary>
/// A silo whose producers send numbered events until it ends, for tests that kill it. It prints "sent PRODUCER NUMBER"
/// for each acknowledged event, and its <see cref="Auditor"/> grains print what they get. It logs to standard error.
/// </summary>
/// <remarks>
/// --silo 0  --ports 4200 (the first of 20)  --replace 1 (by silo 3; default: none)
/// </remarks>
internal static class StreamSilo
{
    private const int Producers = 120;

    /// <summary>Each has producers on all silos. The odd ones have explicit subscribers.</summary>
    private const int Streams = 40;

    public static async Task RunAsync(string home, IConfiguration settings)
    {
        var (number, ports) = (settings.GetValue<int>("silo"), settings.GetValue<int>("ports"));
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.AddConsole(o => o.LogToStandardErrorThreshold = LogLevel.Trace)
            .AddSimpleConsole(o => (o.SingleLine, o.TimestampFormat) = (true, "mm:ss.ff "))
            .SetMinimumLevel(LogLevel.Warning).AddFilter("OrleansKv.Embedded", LogLevel.Information);
        using var host = builder.UseOrleans(silo => silo
            .Configure<ClusterOptions>(o => (o.ServiceId, o.ClusterId) = ("bench", "streams"))
            .ConfigureEndpoints(IPAddress.Loopback, ports + 10 + number, gatewayPort: 0)
            .UseOrleansKv(o =>
            {
                var replaced = settings.GetValue<int?>("replace");
                for (var i = 0; i < (replaced is null ? 3 : 4); i++) o.Nodes.Add($"127.0.0.1:{ports + i}");
                if (replaced is { } leaving)
                {
                    o.Joining.Add(o.Nodes[3]);
                    o.Leaving.Add(o.Nodes[leaving]);
                }
                (o.Self, o.DataFolder) = (o.Nodes[number], Path.Combine(home, $"silo-{number}"));
            })
            .AddOrleansKvStreams(StreamRun.Provider, o => (o.QueueCount, o.Retention) = (4, TimeSpan.FromSeconds(5))))
            .Build();
        await host.StartAsync();
        var client = host.Services.GetRequiredService<IClusterClient>();
        foreach (var producer in Enumerable.Range(0, Producers))
            _ = Task.Run(() => ProduceAsync(client, $"{Environment.ProcessId}-{producer}", producer % Streams));
        await host.WaitForShutdownAsync();
    }

    private static async Task ProduceAsync(IClusterClient client, string producer, int id)
    {
        var isExplicit = id % 2 == 1;
        var stream = client.GetStreamProvider(StreamRun.Provider)
            .GetStream<Numbered>(isExplicit ? Auditor.Explicit : nameof(Auditor), id);
        if (isExplicit) await RepeatAsync(client.GetGrain<IAuditor>(id).SubscribeAsync);
        for (var number = 1; ; number++)
        {
            await RepeatAsync(() => stream.OnNextAsync(new(producer, number)));
            Console.WriteLine($"sent {producer} {number}");
            await Task.Delay(50); // or the auditors, which write for each event, would fall behind without end
        }
    }

    private static async Task RepeatAsync(Func<Task> call)
    {
        while (true)
        {
            try
            {
                await call();
                return;
            }
            catch (Exception e) when (e is OrleansException or TimeoutException)
            {
                await Task.Delay(100);
            }
        }
    }
}

[GenerateSerializer]
public sealed record Numbered(string Producer, int Number);

public interface IAuditor : IGrainWithIntegerKey
{
    Task SubscribeAsync();
}

/// <summary>
/// Stores the highest number of each producer. It prints "got PRODUCER NUMBER", "again ..." for an event that it has
/// had, and "gap ..." for one that has overtaken another.
/// </summary>
[ImplicitStreamSubscription(nameof(Auditor))]
public sealed class Auditor([PersistentState("numbers")] IPersistentState<Dictionary<string, int>> numbers)
    : Grain, IAuditor, IStreamSubscriptionObserver
{
    public const string Explicit = "explicit";

    public async Task SubscribeAsync()
    {
        var stream = this.GetStreamProvider(StreamRun.Provider).GetStream<Numbered>(Explicit, this.GetPrimaryKeyLong());
        if (await stream.GetAllSubscriptionHandles() is []) await stream.SubscribeAsync(OnNextAsync);
    }

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<Numbered>().ResumeAsync(OnNextAsync);

    private async Task OnNextAsync(Numbered item, StreamSequenceToken? token)
    {
        var last = numbers.State.GetValueOrDefault(item.Producer);
        if (item.Number > last + 1) Console.WriteLine($"gap {item.Producer} {item.Number}");
        if (item.Number > last)
        {
            numbers.State[item.Producer] = item.Number;
            try
            {
                await numbers.WriteStateAsync();
            }
            catch
            {
                DeactivateOnIdle(); // the next activation reads what is stored
                throw;
            }
        }
        Console.WriteLine($"{(item.Number > last ? "got" : "again")} {item.Producer} {item.Number}");
    }
}
