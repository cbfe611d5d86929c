using System.Diagnostics.CodeAnalysis;
using Orleans.Runtime;
using Orleans.Runtime.GrainDirectory;
using OrleansKv.Grains.Placement;

namespace OrleansKv.Grains;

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
