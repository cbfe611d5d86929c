using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Serialization.Serializers;
using Orleans.Storage;
using OrleansKv.Client;
using OrleansKv.Providers.States;
using OrleansKv.TestKit.Processes;

namespace OrleansKv.Providers.Tests.Support;

/// <summary>A test with an application of its own in the shared store.</summary>
[Collection(StoreCluster.Name)]
#pragma warning disable CA1033 // a test class needs neither of the methods of a logger provider
public abstract class ProviderTest(StoreCluster cluster) : IAsyncLifetime, ILoggerProvider
{
    /// <summary>The services of a silo that never starts, for its serializers.</summary>
    private static readonly Lazy<IServiceProvider> Idle = new(() =>
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        return builder.UseOrleans(silo => silo.UseLocalhostClustering().UseTransactions()).Build().Services;
    });

    private readonly Stack<IDisposable> _owned = [];
    private readonly List<IHost> _started = [];

    protected StoreCluster Cluster => cluster;

    protected string Service { get; } = $"app-{Guid.NewGuid():N}";

    /// <summary>The warnings and errors of the providers.</summary>
    protected NotedLog Log { get; } = new();

    protected static IServiceProvider Serializers => Idle.Value;

    public Task InitializeAsync()
    {
        cluster.Requests.Clear();
        return Task.CompletedTask;
    }

    public async Task DisposeAsync()
    {
        cluster.Fault = null;
        cluster.End(Service);
        await Task.WhenAll(_started.Select(host => host.StopAsync())).Soon();
        foreach (var owned in _owned) owned.Dispose();
        Environment.ExitCode = 0; // a silo that loses states sets it
    }

    void IDisposable.Dispose() => GC.SuppressFinalize(this);

    ILogger ILoggerProvider.CreateLogger(string categoryName) => Log;

    protected static SiloAddress Silo(int number, int generation = 7) =>
        SiloAddress.New(IPAddress.Loopback, 2000 + number, generation);

    protected static GrainId Grain(string key = "one") => GrainId.Create("account", key);

    /// <summary>With deadlines that a busy machine does not reach.</summary>
    protected void Connect(OrleansKvHttpOptions options)
    {
        foreach (var address in cluster.Addresses) options.Nodes.Add(address);
        options.Retry.WaitLong();
    }

    protected T Own<T>(T owned)
        where T : IDisposable
    {
        _owned.Push(owned);
        return owned;
    }

    /// <summary>A host in the test's application, with free ports.</summary>
    protected IHost Build(Action<HostApplicationBuilder> configure)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration["Orleans:ServiceId"] = Service;
        builder.Configuration["Orleans:ClusterId"] = "blue";
        builder.Configuration["Orleans:Endpoints:AdvertisedIPAddress"] = "127.0.0.1";
        builder.Configuration["Orleans:Endpoints:SiloPort"] = $"{FreePorts.Next()}";
        builder.Configuration["Orleans:Endpoints:GatewayPort"] = $"{FreePorts.Next()}";
        // A stop that waits for this timeout fails the test.
        builder.Services.Configure<HostOptions>(o => o.ShutdownTimeout = 2 * Poll.Patience);
        Listen(builder.Logging);
        configure(builder);
        return Own(builder.Build());
    }

    protected async Task<IHost> StartAsync(Action<HostApplicationBuilder> configure)
    {
        var host = Build(configure);
        await host.StartAsync().Soon();
        _started.Add(host);
        return host;
    }

    /// <summary>A silo with the store's clustering; further providers need no options.</summary>
    protected Task<IHost> StartSiloAsync(Action<ISiloBuilder>? configure = null) => StartAsync(builder =>
    {
        builder.Services.AddOrleansKvHttp(Connect);
        builder.UseOrleans(silo =>
        {
            silo.UseOrleansKvClustering();
            configure?.Invoke(silo);
        });
    });

    /// <summary>Each call has a client of its own, as another silo would.</summary>
    /// <param name="deadline">For tests in which the store fails.</param>
    private protected ProviderStore Store(
        string clusterId = "blue", string? service = null, TimeSpan? deadline = null, IKeyValueClient? client = null)
    {
        var options = new OrleansKvStorageOptions { GetClient = client is null ? null : (_, _) => client };
        Connect(options.Http);
        options.Http.Retry.Deadline = deadline ?? Poll.Patience;
        var services = Own(new ServiceCollection().AddLogging(Listen).AddSingleton<SiloStop>()
            .Configure<ClusterOptions>(o => (o.ServiceId, o.ClusterId) = (service ?? Service, clusterId))
            .BuildServiceProvider());
        return Own(new ProviderStore("test", options, services));
    }

    private protected KeyValueGrainStorage Storage(
        ProviderStore? store = null, IGrainStorageSerializer? serializer = null, TimeSpan? timeToLive = null) => new(
        store ?? Store(), serializer ?? Serializers.GetRequiredService<IGrainStorageSerializer>(),
        Serializers.GetRequiredService<IActivatorProvider>(), timeToLive);

    protected async Task<List<KeyEntry>> KeysAsync(string prefix = "") =>
        await Store().ListAsync(prefix, CancellationToken.None).ToListAsync();

    protected Task UntilLoggedAsync(string text) => Poll.UntilAsync(
        $"'{text}' is logged", () => Log.Lines.Any(line => line.Contains(text)),
        state: () => string.Join('\n', Log.Lines));

    /// <returns>What 'kv doctor' prints about the test's application.</returns>
    protected async Task<string> DoctorAsync()
    {
        var run = await KvCommand.RunAsync(Own(new TempFolder()).Path, $"doctor --server {cluster.Addresses.First()}");
        return string.Join('\n', run.Output.Split('\n').Where(line => line.Contains(Service))) + run.Error;
    }

    private void Listen(ILoggingBuilder logging) =>
        logging.AddProvider(this).SetMinimumLevel(LogLevel.None).AddFilter("OrleansKv.Providers", LogLevel.Warning);
}
