using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using StackExchange.Redis;

namespace OrleansKv.GrainState;

/// <summary>
/// One silo of <see cref="StopRun"/>, as a process with the host's defaults. For each line "ROUND FROM TO" of its input
/// it sets those grains to the round, and prints how many did not have the round before. Each line that it prints ends
/// with the processor seconds that it has used so far, and so does its output. It logs to standard error.
/// </summary>
internal static class StopSilo
{
    /// <summary>The first three silos hold the store.</summary>
    public const int Nodes = 3;

    private const int Callers = 64;
    private const int Attempts = 5;

    public static async Task RunAsync(IConfiguration settings)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.AddConsole(o => o.LogToStandardErrorThreshold = LogLevel.Trace)
            .AddSimpleConsole(o => (o.SingleLine, o.TimestampFormat) = (true, "mm:ss.ff "))
            .SetMinimumLevel(LogLevel.Warning).AddFilter("OrleansKv.Embedded", LogLevel.Information);
        if (settings.GetValue<int?>("timeout") is { } seconds)
            builder.Services.Configure<HostOptions>(o => o.ShutdownTimeout = TimeSpan.FromSeconds(seconds))
                .Configure<GrainCollectionOptions>(o => o.DeactivationTimeout = TimeSpan.FromSeconds(seconds));
        builder.UseOrleans(silo => Configure(silo, settings));
        var host = builder.Build();
        var grains = host.Services.GetRequiredService<IGrainFactory>();
        host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStarted
            .Register(() => new Thread(() => Serve(grains)) { IsBackground = true }.Start());
        await host.RunAsync();
        Print(0);
    }

    private static void Print(int lost) =>
        Console.WriteLine(FormattableString.Invariant($"{lost} {Environment.CpuUsage.TotalTime.TotalSeconds}"));

    private static void Configure(ISiloBuilder silo, IConfiguration settings)
    {
        var (number, ports) = (settings.GetValue<int>("silo"), settings.GetValue<int>("ports"));
        var hasDirectory = settings.GetValue("directory", true);
        silo.Configure<ClusterOptions>(o => (o.ServiceId, o.ClusterId) = ("bench", "stop"))
            .ConfigureEndpoints(IPAddress.Loopback, ports + 2 * Nodes + number, gatewayPort: 0);
        if (settings["redis"] is { } redis)
        {
            silo.UseRedisClustering(redis)
                .AddRedisGrainStorageAsDefault(o => o.ConfigurationOptions = ConfigurationOptions.Parse(redis));
            if (hasDirectory)
                silo.UseRedisGrainDirectoryAsDefault(o => o.ConfigurationOptions = ConfigurationOptions.Parse(redis));
            return;
        }
        silo.UseOrleansKv(
            o =>
            {
                for (var i = 0; i < Nodes; i++) o.Nodes.Add($"127.0.0.1:{ports + i}");
                o.HttpPort = ports + Nodes;
                if (number < Nodes)
                    (o.Self, o.DataFolder) = (o.Nodes[number], Path.Combine(settings["data"]!, $"silo-{number}"));
            },
            hasDirectory);
    }

    /// <summary>On a machine that is overloaded, an activation can miss its deadline.</summary>
    private static async Task<long> SetAsync(ITally tally, int round)
    {
        for (var attempt = 1; ; attempt++)
            try
            {
                return await tally.SetAsync(round);
            }
            catch (Exception e) when (e is OrleansException or TimeoutException && attempt < Attempts)
            {
                await Console.Error.WriteLineAsync($"A call is repeated. {e.Message}");
            }
    }

    private static void Serve(IGrainFactory grains)
    {
        Print(0);
        while (Console.ReadLine()?.Split(' ').Select(int.Parse).ToArray() is [var round, var from, var to])
        {
            var lost = 0;
            Parallel.ForAsync(from, to, new ParallelOptions { MaxDegreeOfParallelism = Callers }, async (i, _) =>
            {
                if (await SetAsync(grains.GetGrain<ITally>(i), round) != round - 1) Interlocked.Increment(ref lost);
            }).GetAwaiter().GetResult();
            Print(lost);
        }
        Environment.Exit(1); // the program that started it has ended
    }
}
