namespace OrleansKv.TestKit;

/// <summary>A test that takes minutes, or much of the machine: only with `./test.sh --long`.</summary>
public sealed class LongFactAttribute : FactAttribute
{
    public LongFactAttribute() => Skip = IsLong ? null : "Only with KV_LONG=1.";

    private static bool IsLong => Environment.GetEnvironmentVariable("KV_LONG") is { Length: > 0 };
}
