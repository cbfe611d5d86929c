using Orleans.Runtime;

namespace OrleansKv.Grains;

/// <summary>The types of the store's grains, as they are named between processes.</summary>
internal static class StoreGrainTypes
{
    public static readonly GrainType Key = GrainType.Create("key");
    public static readonly GrainType Store = GrainType.Create("store");
}
