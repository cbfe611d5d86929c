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
    public static IServiceCollection AddOrleansKv(
        this IServiceCollection services, Action<IClientBuilder> cluster,
        Action<OrleansKvOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(cluster);
        if (SharedOrleansCheck.HasOrleans(services) && !SharedOrleansCheck.IsOfStore(services)
            && new ServiceCollection().AddOrleansClient(Connect) is var own && SharedOrleansCheck.HasOrleans(own))
        {
            services.TryAddSingleton(s => new OwnOrleansClient(own, s));
            services.AddHostedService(s => s.GetRequiredService<OwnOrleansClient>());
        }
        else
        {
            SharedOrleansCheck.AddForOwnClient(services.AddOrleansClient(Connect));
        }
        return services.AddClient(configure);

        void Connect(IClientBuilder client)
        {
            client.Configure<ClusterOptions>(o => o.ClusterId = o.ServiceId = ClusterName.Default);
            // A call that was lost unnoticed ends after this time; by default, after 30 s.
            client.Configure<ClientMessagingOptions>(o => o.ResponseTimeout = TimeSpan.FromSeconds(5));
            // Until then, a client that finds the nodes in a database calls evicted ones; by default, for a minute.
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

    /// <summary>As the other overload, with options from a configuration.</summary>
    /// <param name="services">The program's services.</param>
    /// <param name="cluster">Says how to find the nodes: by UseGateways, or by UseAdoNetClustering.</param>
    /// <param name="section">
    /// Has the names of <see cref="OrleansKvOptions"/>, such as "Retry:Deadline", except Json; a name that is
    /// not one of them fails the start.
    /// </param>
    public static IServiceCollection AddOrleansKv(
        this IServiceCollection services, Action<IClientBuilder> cluster, IConfiguration section)
    {
        ArgumentNullException.ThrowIfNull(section);
        return services.AddOrleansKv(cluster, o => RetrySettings.Apply(section, o));
    }

    /// <summary>
    /// Connects to nodes whose membership is in the store itself ("membership": "quorum"), by the addresses of their
    /// gateways. Names are resolved again while the client runs. If an address is one that its node calls its own, the
    /// client learns the gateways of the other nodes, and follows the cluster when they change.
    /// </summary>
    /// <param name="client">The Orleans client.</param>
    /// <param name="gateways">host:port of one or more gateways, as in the cluster file.</param>
    /// <exception cref="ArgumentException">An address is not valid, or there is none.</exception>
    public static IClientBuilder UseGateways(this IClientBuilder client, params string[] gateways)
    {
        client.UseFixedGateways(gateways).Services.TryAddEnumerable(
            ServiceDescriptor.Singleton<ILifecycleParticipant<IClusterClientLifecycle>, GatewayLearning>());
        return client;
    }

    /// <summary>As <see cref="UseGateways"/>, but the client connects to no other addresses.</summary>
    /// <param name="client">The Orleans client.</param>
    /// <param name="gateways">host:port of each node's gateway.</param>
    /// <exception cref="ArgumentException">An address is not valid, or there is none.</exception>
    public static IClientBuilder UseFixedGateways(this IClientBuilder client, params string[] gateways)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(gateways);
        client.Services.AddSingleton<IGatewayListProvider>(GatewayAddresses.Parse(gateways));
        GrainRetries.AddTo(client.Services);
        return client.Configure<GatewayOptions>(o => o.GatewayListRefreshPeriod = GatewayAddresses.RefreshPeriod);
    }

    /// <summary>
    /// Adds the store as <see cref="IKeyValueClient"/> to a process that already has an Orleans client of the
    /// store, and gives that client's calls of the grains the same retries. Call it after UseOrleansClient. If its
    /// Orleans belongs to another cluster, the start of the host fails.
    /// </summary>
    /// <param name="services">The program's services.</param>
    /// <param name="configure">Sets the options of the store's client; null: the defaults.</param>
    public static IServiceCollection AddOrleansKv(
        this IServiceCollection services, Action<OrleansKvOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        if (!services.Any(service => service.ServiceType == typeof(OwnOrleansClient)))
        {
            SharedOrleansCheck.AddForGivenClient(services);
            GrainRetries.AddTo(services);
        }
        return services.AddClient(configure);
    }

    /// <summary>As the other overload, with options from a configuration.</summary>
    /// <param name="services">The program's services.</param>
    /// <param name="section">
    /// Has the names of <see cref="OrleansKvOptions"/>, such as "Retry:Deadline", except Json; a name that is
    /// not one of them fails the start.
    /// </param>
    public static IServiceCollection AddOrleansKv(this IServiceCollection services, IConfiguration section)
    {
        ArgumentNullException.ThrowIfNull(section);
        return services.AddOrleansKv(o => RetrySettings.Apply(section, o));
    }

    private static IServiceCollection AddClient(this IServiceCollection services, Action<OrleansKvOptions>? configure)
    {
        services.AddOptions<OrleansKvOptions>().Configure(configure ?? (_ => { })).ValidateOnStart();
        services.AddValidator<OrleansKvOptions, OrleansKvOptionsValidator>();
        services.Configure<ExceptionSerializationOptions>(
            o => o.SupportedNamespacePrefixes.Add(KeyValueException.Namespace));
        // An Orleans client that is added later would take the keyed factory for its own, and register none.
        if (services.Any(service => service.ServiceType == typeof(IGrainFactory)))
            services.TryAddKeyedSingleton(ClusterName.Default, (s, _) => GrainsOf(s));
        services.TryAddSingleton<IKeyValueClient>(s => new GrainKeyValueClient(
            GrainsOf(s),
            s.GetService<OwnOrleansClient>()?.Gateways ?? s.GetRequiredService<GatewayWatch>(),
            s.GetRequiredService<IOptions<OrleansKvOptions>>().Value,
            s.GetRequiredService<ILogger<GrainKeyValueClient>>(),
#pragma warning disable RS0030 // the default for a caller without a clock of its own
            s.GetService<TimeProvider>() ?? TimeProvider.System));
#pragma warning restore RS0030
        return services;

        static IGrainFactory GrainsOf(IServiceProvider program) =>
            program.GetService<OwnOrleansClient>()?.Grains ?? program.GetRequiredService<IGrainFactory>();
    }
}

/// <summary>The options that can be set in a configuration.</summary>
internal sealed class RetrySettings
{
    public RetryPolicy Retry { get; set; } = new();

    /// <exception cref="InvalidOperationException">A name is unknown, or a value has the wrong type.</exception>
    public static void Apply(IConfiguration section, OrleansKvOptions options)
    {
        OptionNames.Check(section, [nameof(Retry)]);
        OptionNames.Check(section.GetSection(nameof(Retry)), OptionNames.OfRetries);
        var settings = new RetrySettings { Retry = options.Retry };
        section.Bind(settings);
        options.Retry = settings.Retry;
    }
}
