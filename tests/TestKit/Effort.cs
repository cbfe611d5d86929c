namespace OrleansKv.TestKit;

/// <summary>How often a test repeats what it shows: more often with `./test.sh --long`.</summary>
public static class Effort
{
    public static bool IsLong { get; } = Environment.GetEnvironmentVariable("KV_LONG") is { Length: > 0 };

    /// <summary>Why a long test is skipped; null in a long run.</summary>
    public static string? Skip => IsLong ? null : "Only with KV_LONG=1.";

    public static int Of(int usually, int inLongRuns) => IsLong ? inLongRuns : usually;
}
