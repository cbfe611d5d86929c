using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Runtime.GrainDirectory;
using Orleans.Runtime.Hosting;
using OrleansKv.Engine;
using OrleansKv.Grains.Placement;
using OrleansKv.Replication;
using OrleansKv.Replication.Clocks;

namespace OrleansKv.Grains;

internal static class GrainsHosting
{
    /// <summary>
    /// How often Orleans may forward a call from a deactivating grain to its next activation. If the call were dropped,
    /// its operation would stall until the node gives up on the grain.
    /// </summary>
    private const int MaxForwards = 16;

    /// <summary>
    /// The size of Orleans' location cache. Only system grains use it, since the store computes its grains' locations.
    /// </summary>
    private const int CachedLocations = 1000;

    /// <summary>
    /// Registers the store's grains, backed by this node's replica, in a silo that is named after the node. While the
    /// silo is active, the replica's store calls them.
    /// </summary>
    /// <param name="view">The status that the node reports, through every interface.</param>
    /// <param name="store">Distinguishes this store's silos from those of other stores.</param>
    public static ISiloBuilder AddOrleansKvGrains(
        this ISiloBuilder silo, ReplicaHost host, StoreEngine engine, IClusterView view, IStoreSilos store)
    {
        silo.Services.Insert(0, ServiceDescriptor.Singleton<IGrainTypeProvider, NodeGrainTypes>());
        // In a test, Orleans also finds the grains of the application.
        silo.Services.PostConfigure<GrainTypeOptions>(o => o.Classes.RemoveWhere(
            grain => grain.Assembly != typeof(KeyGrain).Assembly && grain.Assembly != typeof(Silo).Assembly));
        silo.Configure<SiloMessagingOptions>(o => o.MaxForwardCount = MaxForwards);
        // Watches are long polls. Without this, Orleans would report each of them to its client as a slow request.
        silo.Configure<SiloMessagingOptions>(o => o.RequestProcessingWarningTime += KeyWatch.LongestWait);
        silo.Configure<GrainDirectoryOptions>(o => o.CacheSize = CachedLocations);
        silo.Services.AddKeyedSingleton<TimeProvider>(
            TimeProviderNames.ActivationManagement,
            (services, _) => new MonotonicTime(services.GetRequiredService<TimeProvider>()));
        silo.Services.AddSingleton(host);
        silo.Services.AddSingleton(engine);
        silo.Services.AddSingleton(view);
        silo.Services.AddSingleton(services =>
            new ActiveNodes(
                services.GetRequiredService<IClusterMembershipService>(), host.Self,
                services.GetRequiredService<ILocalSiloDetails>(), store));
        silo.Services.AddSingleton(new SharedReplies(engine.Time, new ShortDelay().WaitAsync));
        silo.Services.AddSingleton<WatchPages>();
        silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(
            services => services.GetRequiredService<WatchPages>());
        silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, GrainCalls>();
        silo.Services.AddSingleton<IGrainDirectoryCache, GrainLocations>();
        silo.AddGrainDirectory(ComputedDirectory.Name, (_, _) => new ComputedDirectory());
        return silo.AddPlacementDirector<RendezvousPlacement, GrainLocations>();
    }
}
