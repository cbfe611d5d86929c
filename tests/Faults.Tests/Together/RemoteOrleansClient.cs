using System.Collections.Concurrent;
using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OrleansKv.Client;
using OrleansKv.Grains;

namespace OrleansKv.Faults.Together;

/// <summary>
/// An Orleans client in a process of its own: Orleans opens its sockets on any thread, so only a whole process can be
/// on the host of the clients. A call is one line to that process, and its end one line back.
/// </summary>
internal sealed class RemoteOrleansClient : IAsyncDisposable
{
    private const string Refused = "refused", Forgotten = "forgotten";

    private readonly ConcurrentDictionary<string, TaskCompletionSource<string>> _open = [];
    private readonly Process _process;

    /// <param name="start">Starts the process.</param>
    public RemoteOrleansClient(IEnumerable<string> gateways, Func<ProcessStartInfo, Process?> start)
    {
        _process = start(new("dotnet", [typeof(RemoteOrleansClient).Assembly.Location, .. gateways])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        })!;
        _process.OutputDataReceived += (_, line) =>
        {
            if (line.Data?.Split(' ', 2) is [var id, var end] && _open.TryRemove(id, out var call)) call.SetResult(end);
        };
        _process.BeginOutputReadLine();
    }

    /// <summary>The other process. It ends with its input.</summary>
    public static async Task Main(string[] gateways)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddOrleansKvGrainClient(cluster => cluster.UseGateways(gateways));
        using var host = builder.Build();
        await host.StartAsync();
        while (Console.ReadLine()?.Split(' ') is [var id, var way, var key])
            _ = Task.Run(async () => Console.WriteLine($"{id} {await CallAsync(host.Services, way, key)}"));
    }

    /// <param name="way">The name of the interface to call.</param>
    public async Task<long> IncrementAsync(string way, string key)
    {
        var id = $"{Guid.NewGuid()}";
        var call = _open[id] = new(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_open) _process.StandardInput.WriteLine($"{id} {way} {key}");
        var end = await call.Task.Soon();
        if (end == Refused) throw new StoreUnavailableException(end);
        if (end == Forgotten) throw new OutcomeUnknownException($"{way}: {end}") { IsForgotten = true };
        return long.TryParse(end, out var sum) ? sum : throw new InvalidOperationException($"{way}: {end}");
    }

    public async ValueTask DisposeAsync()
    {
        _process.Kill();
        await _process.WaitForExitAsync();
        _process.Dispose();
    }

    private static async Task<string> CallAsync(IServiceProvider services, string way, string key)
    {
        try
        {
            var grains = services.GetRequiredService<IGrainFactory>();
            var sum = way switch
            {
                nameof(IKeyGrain) => grains.GetGrain<IKeyGrain>(key).IncrementAsync(),
                nameof(IStoreGrain) => grains.GetStore().IncrementAsync(key),
                _ => services.GetRequiredService<IKeyValueClient>().IncrementAsync(key),
            };
            return $"{await sum}";
        }
        catch (Exception e)
        {
            if (e is OutcomeUnknownException { IsForgotten: true }) return Forgotten;
            return e is ChangeNotAppliedException ? Refused : $"{e.GetType().Name} {e.Message}".ReplaceLineEndings(" ");
        }
    }
}
