using Orleans.GrainDirectory;
using Orleans.Placement;
using Orleans.Runtime;
using Orleans.Runtime.Placement;

namespace OrleansKv.Grains.Placement;

/// <summary>Places a key's grain on its owner by rendezvous hashing.</summary>
[Serializable, GenerateSerializer, Immutable, Alias("OrleansKv.Rendezvous")]
public sealed class RendezvousPlacement : PlacementStrategy;

[AttributeUsage(AttributeTargets.Class)]
public sealed class RendezvousPlacementAttribute() : PlacementAttribute(new RendezvousPlacement());

internal sealed class RendezvousDirector(ActiveNodes nodes) : IPlacementDirector
{
    public Task<SiloAddress> OnAddActivation(
        PlacementStrategy strategy, PlacementTarget target, IPlacementContext context)
    {
        var owner = nodes.Owner(target.GrainIdentity.Key.ToString()!);
        return Task.FromResult(owner is { } node && nodes.Silos.TryGetValue(node, out var silo)
            ? silo
            : context.LocalSilo); // any other could be one of another store
    }
}

/// <summary>
/// The directory of the key grains: it stores nothing, because placement computes where a key's grain is. So a new
/// key needs no call to another node, and no part of a directory is lost with a node. Two activations of one key are
/// possible while two silos see different memberships; ballots decide between them.
/// </summary>
internal sealed class ComputedDirectory : IGrainDirectory
{
    public const string Name = "orleanskv-computed";

    public Task<GrainAddress?> Lookup(GrainId grainId) => Task.FromResult<GrainAddress?>(null);

    public Task<GrainAddress?> Register(GrainAddress address) => Task.FromResult<GrainAddress?>(address);

    public Task Unregister(GrainAddress address) => Task.CompletedTask;

    public Task UnregisterSilos(List<SiloAddress> siloAddresses) => Task.CompletedTask;
}
