using System.Diagnostics.CodeAnalysis;
using Orleans.Runtime;
using Orleans.Runtime.GrainDirectory;
using Orleans.Runtime.Placement;
using OrleansKv.Grains.Placement;
using OrleansKv.Replication;

namespace OrleansKv.Grains;

/// <summary>
/// Computes where the store's grains are. It stands in for Orleans' directory cache, so the answer is known
/// immediately, even for a key whose grain is not active: the silo that gets the call activates it.
/// </summary>
internal sealed class GrainLocations(ReplicaHost host, ActiveNodes nodes, ILocalSiloDetails local)
    : IGrainDirectoryCache, IPlacementDirector
{
    /// <summary>Always empty, because locations are computed and never stored.</summary>
    public IEnumerable<(GrainAddress ActivationAddress, int Version)> KeyValues => [];

    /// <summary>Computes the silo of one of the store's grains.</summary>
    /// <returns>False for Orleans' own grains, which it places itself.</returns>
    public bool LookUp(GrainId key, [NotNullWhen(true)] out GrainAddress? result, out int version)
    {
        var silo = key.Type == StoreGrainTypes.Key ? SiloOfKey(key)
            : key.Type == StoreGrainTypes.Store ? nodes.Nearest // each silo has its own store grain
            : null;
        (result, version) = (silo is null ? null : new() { GrainId = key, SiloAddress = silo }, 0);
        return result is not null;
    }

    public Task<SiloAddress> OnAddActivation(
        PlacementStrategy strategy, PlacementTarget target, IPlacementContext context) =>
        Task.FromResult(SiloOfKey(target.GrainIdentity));

    public void AddOrUpdate(GrainAddress value, int version)
    {
    }

    public bool Remove(GrainId key) => false;

    public bool Remove(GrainAddress key) => false;

    public void Clear()
    {
    }

    /// <summary>
    /// Returns the silo for a key's grain: the owner's silo, or the local one if the key is in this node's proposer
    /// cache. That happens when this node stands in for the owner on an operation forwarded by another node.
    /// </summary>
    private SiloAddress SiloOfKey(GrainId grain) =>
        Key.TryCreateAny(grain.Key.ToString(), out var key, out _) && !host.Proposers.Cache.Contains(key)
            ? nodes.Silos.GetValueOrDefault(host.Owners.OwnerOf(key), local.SiloAddress)
            : local.SiloAddress;
}
