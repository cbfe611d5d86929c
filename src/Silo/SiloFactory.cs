using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using OrleansKv.Engine;
using OrleansKv.Grains;
using OrleansKv.Grains.Placement;
using OrleansKv.Hosting.Network;
using OrleansKv.Replication;
using OrleansKv.Replication.Clocks;
using OrleansKv.Silo.Membership;

namespace OrleansKv.Silo;

/// <summary>
/// Builds the silo of a node: its ports, its membership table, its failure detection, the store's grains.
/// </summary>
internal static class SiloFactory
{
    /// <summary>
    /// Idle grains are deactivated after this time: each holds its key's last entry.
    /// </summary>
    private static readonly TimeSpan IdleAge = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan LoadPause = TimeSpan.FromMinutes(1);

    /// <param name="address">Where other silos reach this one.</param>
    /// <param name="closing">Closes the silo's ports when it is canceled.</param>
    public static async Task<IHost> BuildAsync(
        SiloSettings options, IPEndPoint address, ReplicaHost replica, StoreEngine engine, IStoreSilos store,
        IClusterView view, ILoggerFactory logs, IFatalErrorHandler death, CancellationToken closing = default)
    {
        var membership = options.Membership;
        await MembershipSchema.EnsureAsync(membership);
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddSingleton(logs);
        builder.Services.AddSingleton(typeof(ILogger<>), typeof(Logger<>));
        builder.Services.AddSingleton(death);
        builder.Services.AddSingleton<IHostLifetime, NullLifetime>();
        builder.UseOrleans(silo =>
        {
            Configure(silo, options, address);
            UseStoreTime(silo.Services, replica.StoreTime);
            SiloPortGuard.LimitConnections(silo, closing);
            if (options.Certificates is { } certificates) silo.UseCertificates(certificates, engine.Access, replica);
            SiloPortGuard.Guard(silo);
            if (membership == MembershipOptions.Quorum)
                silo.Services.AddSingleton<IMembershipTable>(
                    new QuorumMembershipTable(replica.SystemKeys, ClusterName.Default));
            else
                silo.UseAdoNetClustering(o =>
                    (o.Invariant, o.ConnectionString) = (membership.Invariant, membership.ConnectionString));
            silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(services => new JoinOrder(
                options.Node, () => replica.Replicas.Where(link => link.IsVoting),
                services.GetRequiredService<IMembershipTable>(), TimeProvider.System));
            silo.AddOrleansKvGrains(replica, engine, view, store);
        });
        return builder.Build();
    }

    /// <summary>
    /// Bases the silo's generation and membership timestamps on the cluster's clock, which one node's wrong clock
    /// cannot shift.
    /// </summary>
    private static void UseStoreTime(IServiceCollection services, TimeProvider store)
    {
        services.AddKeyedSingleton<TimeProvider>(TimeProviderNames.Membership, new MembershipTime(store));
        services.AddSingleton(all => ActivatorUtilities.CreateInstance<SiloIdentity>(all, store));
        services.AddSingleton<ILocalSiloDetails>(all => all.GetRequiredService<SiloIdentity>());
    }

    private static void Configure(ISiloBuilder silo, SiloSettings options, IPEndPoint address)
    {
        silo.Configure<ClusterOptions>(o => o.ClusterId = o.ServiceId = ClusterName.Default);
        silo.Configure<SiloOptions>(o => o.SiloName = options.Node.ToString());
        silo.Configure<EndpointOptions>(o =>
        {
            o.AdvertisedIPAddress = address.Address;
            (o.SiloPort, o.GatewayPort) = (address.Port, options.GatewayPort);
            o.SiloListeningEndpoint = options.Silo.EndPoint;
            o.GatewayListeningEndpoint = options.Gateway.EndPoint;
        });
        silo.Configure<ClusterMembershipOptions>(DetectFailures);
        // Silos publish their load to each other; placement here does not use it.
        silo.Configure<DeploymentLoadPublisherOptions>(o => o.DeploymentLoadPublisherRefreshTime = LoadPause);
        silo.Configure<GrainCollectionOptions>(
            o => (o.CollectionAge, o.CollectionQuantum) = (IdleAge, IdleAge / 4));
        silo.Configure<SiloMessagingOptions>(o => o.ResponseTimeout = options.ResponseTimeout);
    }

    /// <summary>
    /// Tunes Orleans' failure detection, so that killed, stopped and cut-off silos are evicted within seconds
    /// (docs/internals/orleans.md, Failure detection).
    /// </summary>
    internal static void DetectFailures(ClusterMembershipOptions o)
    {
        o.ProbeTimeout = TimeSpan.FromSeconds(1);
        // Orleans adapts the timeout to the observed response times. By default its maximum is four times the
        // timeout, and a silo is suspected only after a silence of three maxima: 12 s.
        o.MaxProbeTimeout = o.ProbeTimeout;
        // The timeout is also the time between two probes. More of them would not shorten that silence, and they are
        // the largest part of an idle node's work.
        o.MinProbeTimeout = o.ProbeTimeout;
        o.NumMissedProbesLimit = 3;
        o.TableRefreshTimeout = TimeSpan.FromSeconds(5);
        o.IAmAliveTablePublishTimeout = TimeSpan.FromSeconds(5);
        // A silo that takes longer to join gives up. On a loaded machine ten seconds are too few.
        o.MaxJoinAttemptTime = TimeSpan.FromSeconds(30);
        // Silos would compare a joining silo's start time with their own clocks, so one whose clock is ahead would
        // evict every new silo. They probe a joining silo anyway, and its node marks it dead before the next start.
        o.EvictWhenMaxJoinAttemptTimeExceeded = false;
        // After a step back, the generation of a new silo would look too old, and the silo dead.
        o.SiloGenerationRetirementAge = null;
        o.DefunctSiloExpiration = TimeSpan.FromHours(1);
    }
}
