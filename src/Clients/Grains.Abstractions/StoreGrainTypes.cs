namespace OrleansKv.Grains;

/// <summary>The Orleans grain type names of the key grain and the store grain, as sent between processes.</summary>
internal static class StoreGrainTypes
{
    public static readonly GrainType Key = GrainType.Create("key");
    public static readonly GrainType Store = GrainType.Create("store");
}
