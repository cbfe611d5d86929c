using OrleansKv.Consensus;
using OrleansKv.Replication.Operations;

namespace OrleansKv.Grains;

/// <summary>A step of a transaction on its way to a grain of the same silo, and its result on the way back.</summary>
/// <param name="Result">Null if the grain has moved to another silo: the node then sends the step again.</param>
[Immutable]
internal readonly record struct OwnedStep(LockStep? Step, Task<Proposed>? Result = null);

/// <summary>Nothing of a step reaches another silo.</summary>
[GenerateSerializer, Alias("OrleansKv.OwnedStep")]
internal struct StepSurrogate;

[RegisterConverter]
internal sealed class StepConverter : IConverter<OwnedStep, StepSurrogate>
{
    public OwnedStep ConvertFromSurrogate(in StepSurrogate surrogate) => default;

    public StepSurrogate ConvertToSurrogate(in OwnedStep value) => default;
}
