// Writes of grain state: three silos in this process, and the same 64 busy grains on each storage provider in turn.
//   GrainState FOLDER [--rounds 6] [--seconds 3] [--grains 64]
// Last states at a stop, with the options of StopRun:
//   GrainState FOLDER stop
// Events of streams, with the options of StreamRun:
//   GrainState FOLDER streams
// Large states through a kill of all silos, with the options of LargeRun:
//   GrainState FOLDER large
using System.Diagnostics;
using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OrleansKv.GrainState;
using StackExchange.Redis;

const int Busy = 64;
var settings = new ConfigurationBuilder().AddCommandLine(args[1..]).Build();
if (args is [_, "stop" or "silo", ..])
{
    await (args[1] == "stop" ? StopRun.RunAsync(args[0], settings, args[2..]) : StopSilo.RunAsync(settings));
    return;
}
if (args is [_, "streams" or "stream-silo", ..])
{
    await (args[1] == "streams" ? StreamRun.RunAsync(args[0], settings) : StreamSilo.RunAsync(args[0], settings));
    return;
}
if (args is [_, "large" or "large-silo", ..])
{
    await (args[1] == "large" ? LargeRun.RunAsync(args[0], settings) : LargeSilo.RunAsync(settings));
    return;
}
if (args is [_, "return-silo", ..])
{
    await ReturnSilo.RunAsync(args[0], settings);
    return;
}
var (rounds, grains) = (settings.GetValue("rounds", 6), settings.GetValue("grains", Busy));
var turn = TimeSpan.FromSeconds(settings.GetValue("seconds", 3));
await using var servers = await Servers.StartAsync(args[0]);
string[] providers = ["Default", .. servers.Redis is null ? [] : new[] { "Redis" },
    .. servers.PostgreSql is null ? [] : new[] { "PostgreSQL" }];
var nodes = Enumerable.Range(0, 3).Select(_ => $"127.0.0.1:{Servers.FreePort()}").ToArray();
var silos = nodes.Index().Select(node => Build(node.Index)).ToArray();
await Task.WhenAll(silos.Select(silo => silo.StartAsync()));

var rates = providers.ToDictionary(provider => provider, _ => new List<double>());
for (var round = -3; round < rounds; round++) // the first three warm up
    foreach (var provider in round % 2 == 0 ? providers : providers.Reverse())
    {
        var times = await MeasureAsync(provider);
        if (round < 0) continue;
        rates[provider].Add(times.Length / turn.TotalSeconds);
        Console.WriteLine(
            $"{provider,-10} {rates[provider][^1],7:N0} writes/s, p50 {times[times.Length / 2]:0.0} ms, "
            + $"p99 {times[times.Length * 99 / 100]:0.0} ms");
    }
foreach (var (provider, own) in rates)
    Console.WriteLine(
        $"median: {provider,-10} {Median(own),7:N0} writes/s; "
        + $"embedded is {Median(rates["Default"].Zip(own, (a, b) => a / b)):0.00} times that");
await Task.WhenAll(silos.Select(silo => silo.StopAsync()));

IHost Build(int number)
{
    var builder = Host.CreateEmptyApplicationBuilder(new());
    builder.UseOrleans(silo =>
    {
        silo.ConfigureEndpoints(IPAddress.Loopback, Servers.FreePort(), gatewayPort: 0).UseOrleansKv(o =>
        {
            foreach (var node in nodes) o.Nodes.Add(node);
            (o.Self, o.DataFolder) = (nodes[number], Path.Combine(servers.Folder, $"silo-{number}"));
        });
        if (servers.Redis is { } redis)
            silo.AddRedisGrainStorage("Redis", o => o.ConfigurationOptions = ConfigurationOptions.Parse(redis));
        if (servers.PostgreSql is { } sql)
            silo.AddAdoNetGrainStorage("PostgreSQL", o => (o.Invariant, o.ConnectionString) = ("Npgsql", sql));
    });
    return builder.Build();
}

// Returns the durations of the calls in milliseconds, sorted. Each caller has grains of its own.
async Task<double[]> MeasureAsync(string provider)
{
    var start = Stopwatch.GetTimestamp();
    var all = await Task.WhenAll(Enumerable.Range(0, Busy).Select(caller => Task.Run(async () =>
    {
        var factory = silos[caller % 3].Services.GetRequiredService<IGrainFactory>();
        var own = Enumerable.Range(0, Math.Max(1, grains / Busy))
            .Select(i => factory.GetGrain<ICounter>($"{provider}/{caller}/{i}")).ToArray();
        var times = new List<double>();
        while (Stopwatch.GetElapsedTime(start) < turn)
        {
            var begin = Stopwatch.GetTimestamp();
            await own[times.Count % own.Length].AddAsync();
            times.Add(Stopwatch.GetElapsedTime(begin).TotalMilliseconds);
        }
        return times;
    })));
    return [.. all.SelectMany(times => times).Order()];
}

static double Median(IEnumerable<double> values) =>
    values.Order().ToArray() is var sorted ? (sorted[sorted.Length / 2] + sorted[(sorted.Length - 1) / 2]) / 2 : 0;
