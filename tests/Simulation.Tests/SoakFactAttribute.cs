namespace OrleansKv.Simulation;

/// <summary>A search that runs for as long as KV_SOAK says, and is skipped without it.</summary>
public sealed class SoakFactAttribute : FactAttribute
{
    public SoakFactAttribute() =>
        Skip = Seeds.Number("KV_SOAK") is null ? "Only with KV_SOAK=MINUTES, as in ./test.sh --soak." : null;
}
