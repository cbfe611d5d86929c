using Orleans.Metadata;
using Orleans.Runtime;

namespace OrleansKv.Grains;

/// <summary>
/// Gives the grains their short type names, only in the silo of a node. In a test, the application's silos discover
/// these classes too, and would not start if the application had a KeyGrain or a StoreGrain of its own.
/// </summary>
internal sealed class NodeGrainTypes : IGrainTypeProvider
{
    public bool TryGetGrainType(Type type, out GrainType grainType)
    {
        grainType = type == typeof(KeyGrain) ? StoreGrainTypes.Key
            : type == typeof(StoreGrain) ? StoreGrainTypes.Store
            : default;
        return !grainType.IsDefault;
    }
}
