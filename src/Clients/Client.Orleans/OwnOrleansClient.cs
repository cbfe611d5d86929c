using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Messaging;
using OrleansKv.Grains;

namespace OrleansKv.Client;

/// <summary>
/// Hosts the store's Orleans client in a separate service container, for a program that is a silo or a client of
/// another cluster. Orleans allows only one silo or client per container.
/// </summary>
internal sealed class OwnOrleansClient : IDisposable, IAsyncDisposable
{
    private readonly ServiceProvider _services;

    /// <param name="own">The services of the Orleans client.</param>
    public OwnOrleansClient(IEnumerable<ServiceDescriptor> own, IServiceProvider program)
    {
        IServiceCollection services = new ServiceCollection();
        foreach (var service in own) services.Add(service);
        if (program.GetService<ILoggerFactory>() is { } logs) services.AddSingleton(logs);
        if (program.GetService<IConfiguration>() is { } configuration) services.AddSingleton(configuration);
        services.AddSingleton(_ => program.GetRequiredService<IOptions<OrleansKvOptions>>());
        _services = services.BuildServiceProvider();
    }

    public IGrainFactory Grains => _services.GetRequiredService<IGrainFactory>();

    public GatewayWatch Gateways => _services.GetRequiredService<GatewayWatch>();

    public IEnumerable<IHostedService> HostedServices => _services.GetServices<IHostedService>();

    public void Dispose() => _services.Dispose();

    public ValueTask DisposeAsync() => _services.DisposeAsync();
}

/// <summary>
/// Fails startup if the store's client is mixed up with the program's own silo or its client of another cluster. It is
/// constructed as the first hosted service, before either can throw a less helpful error.
/// </summary>
internal sealed class SharedOrleansCheck : IHostedService
{
    private const string Order =
        "Call AddOrleansKvGrainClient after UseOrleans or UseOrleansClient: only then does the store get an "
        + "Orleans client of its own.";

    private const string Foreign =
        "The Orleans of this program is not a client of the store: name the store's nodes, as in "
        + "AddOrleansKvGrainClient(cluster => cluster.UseGateways(...)), or use AddOrleansKvHttp.";

    /// <summary>Whether the program is a silo, or an Orleans client that knows its cluster.</summary>
    public static bool HasOrleans(IServiceCollection services) => services.Any(service =>
        service.ServiceType == typeof(ILocalSiloDetails) || service.ServiceType == typeof(IGatewayListProvider));

    /// <summary>Whether the Orleans client of the program is one that AddOrleansKvGrainClient has made.</summary>
    public static bool IsOfStore(IServiceCollection services) =>
        services.Any(service => service.ServiceType == typeof(SharedOrleansCheck));

    /// <summary>
    /// Adds the check that the program registers no silo or client of another cluster after the store's Orleans client,
    /// which was just added to its services.
    /// </summary>
    public static void AddForOwnClient(IServiceCollection services)
    {
        if (IsOfStore(services)) return;
        // With this marker, a later UseOrleans would throw and advise removing a call that the program does not have.
        foreach (var marker in services.Where(IsMarker).ToList()) services.Remove(marker);
        var gateways = Gateways(services);
        services.AddSingleton(new SharedOrleansCheck());
        Add(services, Order, program => services.Any(IsMarker) && (IsForeign(program) || HasOtherGateways(program)));

        bool HasOtherGateways(IServiceProvider program) => gateways is not null && (Gateways(services) == gateways
            ? program.GetService<IConfiguration>()?.GetSection("Orleans:Clustering").Exists() == true
            : Gateways(services)?.ImplementationInstance is not GatewayAddresses);
    }

    /// <summary>Adds the check that an Orleans client registered by the program itself connects to the store.</summary>
    public static void AddForGivenClient(IServiceCollection services) => Add(services, Foreign, IsForeign);

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private static void Add(IServiceCollection services, string message, Func<IServiceProvider, bool> isWrong) =>
        services.Insert(0, ServiceDescriptor.Singleton<IHostedService, SharedOrleansCheck>(
            program => isWrong(program) ? throw new InvalidOperationException(message) : new()));

    private static bool IsForeign(IServiceProvider program)
    {
        var known = program.GetRequiredService<IServiceProviderIsService>();
        return known.IsService(typeof(ILocalSiloDetails)) || (known.IsService(typeof(IGatewayListProvider))
            && program.GetRequiredService<IOptions<ClusterOptions>>().Value.ClusterId != ClusterName.Default);
    }

    /// <summary>Whether a service is the marker that Orleans registers when a silo or client is added.</summary>
    public static bool IsMarker(ServiceDescriptor service) => service.ServiceType.Name == "OrleansBuilderMarker";

    /// <summary>The registration that tells the Orleans client its gateways; null if there is none.</summary>
    public static ServiceDescriptor? Gateways(IServiceCollection services) =>
        services.LastOrDefault(service => service.ServiceType == typeof(IGatewayListProvider));
}
