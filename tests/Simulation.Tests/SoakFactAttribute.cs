using Xunit.Sdk;

namespace OrleansKv.Simulation;

/// <summary>A search that runs for as long as KV_SOAK says, and is skipped without it.</summary>
[XunitTestCaseDiscoverer("Xunit.Sdk.SkippableFactDiscoverer", "Xunit.SkippableFact")]
public sealed class SoakFactAttribute : TestKit.TierFactAttribute
{
    public SoakFactAttribute() : base(3) =>
        Skip = Seeds.Number("KV_SOAK") is null ? "Only with KV_SOAK=MINUTES, as in ./test.sh --soak." : null;
}
