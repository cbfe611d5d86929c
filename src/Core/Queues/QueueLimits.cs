namespace OrleansKv;

/// <summary>The defaults and limits of claims, which clients and nodes check in the same way.</summary>
internal static class QueueLimits
{
    public const int DefaultAttempts = 5;

    public static readonly TimeSpan DefaultLease = TimeSpan.FromSeconds(30);

    /// <summary>The longest lease. A longer one is most likely in the wrong unit, and would hide its job.</summary>
    public static readonly TimeSpan MaxLease = TimeSpan.FromDays(7);

    /// <summary>The longest wait of one claim. Proxies close a connection that is silent for longer.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromMinutes(5);

    /// <returns>Why the lease is invalid; null if it is valid.</returns>
    public static string? ProblemOfLease(TimeSpan lease) => lease > TimeSpan.Zero && lease <= MaxLease
        ? null
        : "The lease must be above 0 seconds and at most 7 days (604,800 seconds).";

    /// <returns>Why the delay is invalid; null if it is valid.</returns>
    public static string? ProblemOfDelay(TimeSpan delay) => delay >= TimeSpan.Zero && delay <= Limits.TimeToLive
        ? null
        : "The delay must be at least 0 seconds and at most 100 years.";
}
