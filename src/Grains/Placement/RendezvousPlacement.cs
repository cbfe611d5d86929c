using Orleans.Placement;

namespace OrleansKv.Grains.Placement;

/// <summary>Places a key's grain on its owner by rendezvous hashing.</summary>
[Serializable, GenerateSerializer, Immutable, Alias("OrleansKv.Rendezvous")]
internal sealed class RendezvousPlacement : PlacementStrategy;

[AttributeUsage(AttributeTargets.Class)]
internal sealed class RendezvousPlacementAttribute() : PlacementAttribute(new RendezvousPlacement());
