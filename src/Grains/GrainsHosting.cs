using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Hosting;
using Orleans.Runtime;
using Orleans.Runtime.GrainDirectory;
using Orleans.Runtime.Hosting;
using OrleansKv.Engine;
using OrleansKv.Grains.Placement;
using OrleansKv.Replication;
using OrleansKv.Replication.Clocks;

namespace OrleansKv.Grains;

public static class GrainsHosting
{
    /// <summary>
    /// A call that arrives at a grain that is deactivating is forwarded to the next activation. If it were rejected,
    /// its outcome would be unknown.
    /// </summary>
    private const int MaxForwards = 16;

    /// <summary>
    /// Of a cache of Orleans that would have a place for a million grains. Only its own grains need it: where those
    /// of the store are is computed.
    /// </summary>
    private const int CachedLocations = 1000;

    /// <summary>
    /// Adds the store's grains to a silo whose name is the node's, around this node's replica. While the silo is
    /// active, the replica's store calls them.
    /// </summary>
    /// <param name="view">The status that the node reports, through every interface.</param>
    /// <param name="store">Tells the silos of this store from those of others.</param>
    public static ISiloBuilder AddOrleansKvGrains(
        this ISiloBuilder silo, ReplicaHost host, StoreEngine engine, IClusterView view, IStoreSilos store)
    {
        silo.Configure<SiloMessagingOptions>(o => o.MaxForwardCount = MaxForwards);
        silo.Configure<GrainDirectoryOptions>(o => o.CacheSize = CachedLocations);
        silo.Services.AddKeyedSingleton<TimeProvider>(
            TimeProviderNames.ActivationManagement,
            (services, _) => new MonotonicTime(services.GetRequiredService<TimeProvider>()));
        silo.Services.AddSingleton(host);
        silo.Services.AddSingleton(engine);
        silo.Services.AddSingleton(view);
        silo.Services.AddSingleton(services =>
            new ActiveNodes(
                services.GetRequiredService<IClusterMembershipService>(), host.Cluster.Self,
                services.GetRequiredService<ILocalSiloDetails>(), store, () => host.Yielding));
        silo.Services.AddSingleton<ActiveKeys>();
        silo.Services.AddSingleton<WatchPages>();
        silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>, GrainCalls>();
        silo.Services.AddSingleton<IGrainDirectoryCache, ComputedLocations>();
        silo.AddGrainDirectory(ComputedDirectory.Name, (_, _) => new ComputedDirectory());
        return silo.AddPlacementDirector<RendezvousPlacement, RendezvousDirector>();
    }
}

/// <summary>
/// Orleans asks this cache before it looks a grain up and places it. Where the store's grains belong is computed, so
/// the answer is known immediately, even for a key whose grain is not active: the silo that gets the call activates it.
/// </summary>
internal sealed class ComputedLocations(ActiveNodes nodes) : IGrainDirectoryCache
{
    /// <summary>Nothing is stored.</summary>
    public IEnumerable<(GrainAddress ActivationAddress, int Version)> KeyValues => [];

    /// <returns>False while no silo is active; then Orleans places the grain.</returns>
    public bool LookUp(GrainId key, [NotNullWhen(true)] out GrainAddress? result, out int version)
    {
        (result, version) = (null, 0);
        if (SiloOf(key) is not { } silo) return false;
        result = new() { GrainId = key, SiloAddress = silo };
        return true;
    }

    public void AddOrUpdate(GrainAddress value, int version)
    {
    }

    public bool Remove(GrainId key) => false;

    public bool Remove(GrainAddress key) => false;

    public void Clear()
    {
    }

    private SiloAddress? SiloOf(GrainId grain)
    {
        if (grain.Type == StoreGrain.Type) return nodes.Nearest; // each silo has its own store grain
        return grain.Type == KeyGrain.Type && nodes.Owner(grain.Key.ToString()!) is { } owner
            ? nodes.Silos.GetValueOrDefault(owner)
            : null;
    }
}
