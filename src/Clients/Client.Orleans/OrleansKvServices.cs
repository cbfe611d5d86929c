using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Messaging;
using Orleans.Serialization;
using OrleansKv;
using OrleansKv.Client;
using OrleansKv.Grains;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Registers the client over Orleans.</summary>
public static class OrleansKvServices
{
    /// <summary>
    /// Connects an Orleans client to the nodes and adds the store as <see cref="IKeyValueClient"/>. Invalid options
    /// fail the start of the host. While no node answers, the start waits, at most for the host's StartupTimeout.
    /// </summary>
    /// <remarks>
    /// In a silo, or in a client of another cluster, call it after UseOrleans or UseOrleansClient: the store then has
    /// an Orleans client of its own, and IGrainFactory remains that of the program. The store's IGrainFactory is
    /// registered under the key "orleanskv".
    /// </remarks>
    /// <param name="services">The program's services.</param>
    /// <param name="cluster">Says how to find the nodes: by UseGateways, or by UseAdoNetClustering.</param>
    /// <param name="configure">Sets the options of the store's client; null: the defaults.</param>
    public static IServiceCollection AddOrleansKvGrainClient(
        this IServiceCollection services, Action<IClientBuilder> cluster,
        Action<OrleansKvOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(cluster);
        if (SharedOrleansCheck.HasOrleans(services) && !SharedOrleansCheck.IsOfStore(services)
            && new ServiceCollection().AddOrleansClient(Connect) is var own && SharedOrleansCheck.HasOrleans(own))
        {
            if (!HasOwnClient(services))
            {
                services.AddSingleton(s => new OwnOrleansClient(own, s));
                OrleansClientLifetime.Add(services, s => s.GetRequiredService<OwnOrleansClient>().HostedServices);
            }
        }
        else
        {
            var ofProgram = services.ToArray();
            services.AddOrleansClient(client =>
            {
                OrleansClientLifetime.Adopt(services, services.Except(ofProgram));
                Connect(client);
            });
            SharedOrleansCheck.AddForOwnClient(services);
        }
        return services.AddClient(configure);

        void Connect(IClientBuilder client)
        {
            client.Configure<ClusterOptions>(o => o.ClusterId = o.ServiceId = ClusterName.Default);
            // A call that was lost unnoticed ends after this time; by default, after 30 s.
            client.Configure<ClientMessagingOptions>(o => o.ResponseTimeout = TimeSpan.FromSeconds(5));
            // A client that finds the nodes in a database keeps calling evicted ones until the next refresh, which by
            // default takes a minute.
            client.Configure<GatewayOptions>(o => o.GatewayListRefreshPeriod = TimeSpan.FromSeconds(10));
            // Without it, a host that starts while no node answers fails.
            client.Services.AddSingleton<ConnectionWait>()
                .AddSingleton<IClientConnectionRetryFilter>(s => s.GetRequiredService<ConnectionWait>())
                .AddSingleton<ILifecycleParticipant<IClusterClientLifecycle>>(
                    s => s.GetRequiredService<ConnectionWait>());
            cluster(client);
            GrainRetries.AddTo(client.Services);
        }
    }

    /// <summary>
    /// Connects an Orleans client to the nodes and adds the store as <see cref="IKeyValueClient"/>, with options from a
    /// configuration section.
    /// </summary>
    /// <param name="services">The program's services.</param>
    /// <param name="cluster">Says how to find the nodes, unless the section does; may also add TLS.</param>
    /// <param name="section">
    /// A configuration section with the properties of <see cref="RetryPolicy"/> under "Retry", and optionally
    /// "Gateways" (a list or a string with commas), "ConnectionString" or "ConnectionName". Any other name makes the
    /// host fail at startup.
    /// </param>
    public static IServiceCollection AddOrleansKvGrainClient(
        this IServiceCollection services, Action<IClientBuilder> cluster, IConfiguration section)
    {
        ArgumentNullException.ThrowIfNull(section);
        ArgumentNullException.ThrowIfNull(cluster);
        var settings = new ClientSection(section);
        return services.AddOrleansKvGrainClient(settings.HasGateways ? UseConfigured : cluster, settings.Apply);

        void UseConfigured(IClientBuilder client)
        {
            client.Services.AddSingleton<IGatewayListProvider>(
                s => settings.ReadGateways(s.GetService<IConfiguration>()));
            var configured = SharedOrleansCheck.Gateways(client.Services);
            cluster(client.WatchGateways().LearnGateways());
            if (SharedOrleansCheck.Gateways(client.Services) != configured)
                throw new InvalidOperationException(
                    "Both the code and the configuration section say where the nodes are: remove one.");
        }
    }

    /// <summary>
    /// Connects to nodes whose membership is in the store itself ("membership": "quorum"), by the addresses of their
    /// gateways. Host names are resolved again while the client runs. If one of the addresses is the one that its node
    /// advertises, the client also discovers the other gateways, and tracks them as nodes are added and removed.
    /// </summary>
    /// <param name="client">The Orleans client.</param>
    /// <param name="gateways">host:port of one or more gateways, as in the cluster file.</param>
    /// <exception cref="ArgumentException">An address is not valid, or there is none.</exception>
    public static IClientBuilder UseGateways(this IClientBuilder client, params string[] gateways) =>
        client.UseFixedGateways(gateways).LearnGateways();

    /// <summary>As <see cref="UseGateways"/>, but the client connects to no other addresses.</summary>
    /// <param name="client">The Orleans client.</param>
    /// <param name="gateways">host:port of each node's gateway.</param>
    /// <exception cref="ArgumentException">An address is not valid, or there is none.</exception>
    public static IClientBuilder UseFixedGateways(this IClientBuilder client, params string[] gateways)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(gateways);
        client.Services.AddSingleton<IGatewayListProvider>(GatewayAddresses.Parse(gateways));
        return client.WatchGateways();
    }

    /// <summary>
    /// Adds the store as <see cref="IKeyValueClient"/> to a process that already has an Orleans client of the store.
    /// Direct calls to the store's grains get the same retries. Call it after UseOrleansClient. If that Orleans client
    /// belongs to another cluster, the host fails at startup.
    /// </summary>
    /// <param name="services">The program's services.</param>
    /// <param name="configure">Sets the options of the store's client; null: the defaults.</param>
    public static IServiceCollection AddOrleansKvGrainClient(
        this IServiceCollection services, Action<OrleansKvOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        if (!HasOwnClient(services))
        {
            SharedOrleansCheck.AddForGivenClient(services);
            GrainRetries.AddTo(services);
        }
        return services.AddClient(configure);
    }

    /// <summary>
    /// Connects to the "Gateways" of a configuration section, as UseGateways does. If the section has none, the process
    /// must have an Orleans client of the store already.
    /// </summary>
    /// <param name="services">The program's services.</param>
    /// <param name="section">
    /// A configuration section with the properties of <see cref="RetryPolicy"/> under "Retry", and optionally
    /// "Gateways" (a list or a string with commas), "ConnectionString" or "ConnectionName". Any other name makes the
    /// host fail at startup.
    /// </param>
    public static IServiceCollection AddOrleansKvGrainClient(this IServiceCollection services, IConfiguration section)
    {
        ArgumentNullException.ThrowIfNull(section);
        var settings = new ClientSection(section);
        return settings.HasGateways
            ? services.AddOrleansKvGrainClient(_ => { }, section)
            : services.AddOrleansKvGrainClient(settings.Apply);
    }

    private static bool HasOwnClient(IServiceCollection services) =>
        services.Any(service => service.ServiceType == typeof(OwnOrleansClient));

    private static IClientBuilder WatchGateways(this IClientBuilder client)
    {
        GrainRetries.AddTo(client.Services);
        return client.Configure<GatewayOptions>(o => o.GatewayListRefreshPeriod = GatewayAddresses.RefreshPeriod);
    }

    private static IClientBuilder LearnGateways(this IClientBuilder client)
    {
        client.Services.TryAddEnumerable(
            ServiceDescriptor.Singleton<ILifecycleParticipant<IClusterClientLifecycle>, GatewayLearning>());
        return client;
    }

    private static IServiceCollection AddClient(this IServiceCollection services, Action<OrleansKvOptions>? configure)
    {
        services.AddOptions<OrleansKvOptions>().Configure(configure ?? (_ => { })).ValidateOnStart();
        services.AddValidator<OrleansKvOptions, OrleansKvOptionsValidator>();
        services.Configure<ExceptionSerializationOptions>(
            o => o.SupportedNamespacePrefixes.Add(KeyValueException.Namespace));
        // Register the keyed factory only after Orleans has registered its own. An Orleans client that is added later
        // would mistake ours for its own, and register none.
        if (services.Any(service => service.ServiceType == typeof(IGrainFactory)))
            services.TryAddKeyedSingleton(ClusterName.Default, (s, _) => GrainsOf(s));
        services.TryAddSingleton<IKeyValueClient>(s => new GrainKeyValueClient(
            GrainsOf(s),
            s.GetService<OwnOrleansClient>()?.Gateways ?? s.GetRequiredService<GatewayWatch>(),
            s.GetRequiredService<IOptions<OrleansKvOptions>>().Value,
            s.GetRequiredService<ILogger<GrainKeyValueClient>>(),
            RealClock.Time));
        return services;

        static IGrainFactory GrainsOf(IServiceProvider program) =>
            program.GetService<OwnOrleansClient>()?.Grains ?? program.GetService<IGrainFactory>()
            ?? throw new InvalidOperationException(
                "AddOrleansKvGrainClient was given no nodes: list \"Gateways\" in its configuration section, or call "
                + "AddOrleansKvGrainClient(cluster => cluster.UseGateways(...)).");
    }
}
