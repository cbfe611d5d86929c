using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace OrleansKv.GrainState;

/// <summary>
/// Events of 100 bytes from OnNextAsync to the grain that subscribes, in turns with writes of grain state: three silos
/// in this process, and 64 producers with a stream each. Then the same at a fixed rate, and without any events.
/// </summary>
/// <remarks>--rounds 6  --seconds 3  --rate 1000  --queues 1  --retention 3600 (seconds)</remarks>
internal sealed class StreamRun(IHost[] silos, TimeSpan turn)
{
    public const string Provider = "events";

    private const int Producers = 64;

    /// <summary>In milliseconds, of the events that have arrived in this turn.</summary>
    public static ConcurrentQueue<double> Delays { get; } = new();

    public static async Task RunAsync(string home, IConfiguration settings)
    {
        await using var servers = await Servers.StartAsync(home, redis: false, postgreSql: false);
        var nodes = Enumerable.Range(0, 3).Select(_ => $"127.0.0.1:{Servers.FreePort()}").ToArray();
        var silos = nodes.Select((self, number) => Host.CreateEmptyApplicationBuilder(new()).UseOrleans(silo => silo
            .ConfigureEndpoints(IPAddress.Loopback, Servers.FreePort(), gatewayPort: 0)
            .UseOrleansKv(o =>
            {
                foreach (var node in nodes) o.Nodes.Add(node);
                (o.Self, o.DataFolder) = (self, Path.Combine(servers.Folder, $"silo-{number}"));
            })
            .AddOrleansKvStreams(Provider, o => (o.QueueCount, o.Retention) =
                (settings.GetValue<int?>("queues"), TimeSpan.FromSeconds(settings.GetValue("retention", 3600)))))
            .Build()).ToArray();
        await Task.WhenAll(silos.Select(silo => silo.StartAsync()));
        await new StreamRun(silos, TimeSpan.FromSeconds(settings.GetValue("seconds", 3)))
            .MeasureAsync(settings.GetValue("rounds", 6), settings.GetValue("rate", 1000));
        await Task.WhenAll(silos.Select(silo => silo.StopAsync()));
    }

    private static string Percentiles()
    {
        var sorted = Delays.Order().ToArray();
        return $"p50 {sorted[sorted.Length / 2]:0.0} ms, p99 {sorted[sorted.Length * 99 / 100]:0.0} ms";
    }

    private static async Task<double> DeliveredAsync(long start, int sent)
    {
        while (Delays.Count < sent) await Task.Delay(1);
        return sent / Stopwatch.GetElapsedTime(start).TotalSeconds;
    }

    private async Task MeasureAsync(int rounds, int rate)
    {
        var ratios = new List<double>();
        for (var round = -3; round < rounds; round++) // the first three warm up
        {
            var writes = await BusyAsync(p => GrainsOf(p).GetGrain<ICounter>($"Default/{p}").AddAsync())
                / turn.TotalSeconds;
            Delays.Clear();
            var (used, began) = (Environment.CpuUsage.TotalTime, Stopwatch.GetTimestamp());
            var events = await DeliveredAsync(Stopwatch.GetTimestamp(), await BusyAsync(SendAsync));
            var cores = (Environment.CpuUsage.TotalTime - used) / Stopwatch.GetElapsedTime(began);
            if (round < 0) continue;
            ratios.Add(events / writes);
            Console.WriteLine($"{writes,7:N0} writes/s; {events,7:N0} events/s, {Percentiles()}, {cores:0.0} cores");
        }
        ratios.Sort();
        Console.WriteLine($"median: {(ratios[rounds / 2] + ratios[(rounds - 1) / 2]) / 2:0.00} times as many events");
        for (var round = 0; round < 3; round++)
            Console.WriteLine($"{await PacedAsync(rate),7:N0} events/s, {Percentiles()}");
        await Task.Delay(turn); // the last checkpoints
        var before = Environment.CpuUsage.TotalTime;
        await Task.Delay(turn);
        Console.WriteLine($"idle: {(Environment.CpuUsage.TotalTime - before) / turn:P1} of a core for three silos");
    }

    private IClusterClient GrainsOf(int producer) => silos[producer % 3].Services.GetRequiredService<IClusterClient>();

    private Task SendAsync(int producer)
    {
        var item = new byte[100];
        BitConverter.TryWriteBytes(item, Stopwatch.GetTimestamp());
        return GrainsOf(producer).GetStreamProvider(Provider).GetStream<byte[]>(nameof(Sink), producer)
            .OnNextAsync(item);
    }

    /// <returns>How many calls were made.</returns>
    private async Task<int> BusyAsync(Func<int, Task> call)
    {
        var start = Stopwatch.GetTimestamp();
        return (await Task.WhenAll(Enumerable.Range(0, Producers).Select(producer => Task.Run(async () =>
        {
            var calls = 0;
            for (; Stopwatch.GetElapsedTime(start) < turn; calls++) await call(producer);
            return calls;
        })))).Sum();
    }

    /// <summary>No event waits for the one before it.</summary>
    private async Task<double> PacedAsync(int rate)
    {
        Delays.Clear();
        var (start, sent) = (Stopwatch.GetTimestamp(), new List<Task>());
        await Task.Factory.StartNew(
            () =>
            {
                // The timers of the thread pool are too coarse: they would send events in bursts.
                for (; Stopwatch.GetElapsedTime(start) is var passed && passed < turn; Thread.Sleep(1))
                    while (sent.Count < passed.TotalSeconds * rate) sent.Add(SendAsync(sent.Count % Producers));
            },
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        await Task.WhenAll(sent);
        return await DeliveredAsync(start, sent.Count);
    }
}

public interface ISink : IGrainWithIntegerKey;

[ImplicitStreamSubscription(nameof(Sink))]
public sealed class Sink : Grain, ISink, IStreamSubscriptionObserver
{
    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<byte[]>().ResumeAsync((item, _) =>
        {
            StreamRun.Delays.Enqueue(Stopwatch.GetElapsedTime(BitConverter.ToInt64(item)).TotalMilliseconds);
            return Task.CompletedTask;
        });
}
