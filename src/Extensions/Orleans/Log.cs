using Microsoft.Extensions.Logging;

namespace OrleansKv.Providers;

/// <summary>All log messages of the providers, with event ids from 700 to 749.</summary>
internal static partial class Log
{
    [LoggerMessage(
        701, LogLevel.Information, "Declared silo {Silo} dead: its lease has expired and it accepts no connection.")]
    public static partial void DeclaredDead(this ILogger logger, SiloAddress silo);

    [LoggerMessage(702, LogLevel.Debug, "The lease of this silo was not renewed. {Reason}")]
    public static partial void LeaseNotRenewed(this ILogger logger, string reason);

    [LoggerMessage(703, LogLevel.Warning, "Entries of dead silos remain in the grain directory. {Reason}")]
    public static partial void SweepFailed(this ILogger logger, string reason);

    [LoggerMessage(704, LogLevel.Warning,
        "The silo stops without recording that it is {Status}; the other silos will declare it dead. {Reason}")]
    public static partial void StopNotRecorded(this ILogger logger, SiloStatus status, string? reason);

    [LoggerMessage(705, LogLevel.Critical, "{Problem} {Advice}")]
    public static partial void StatesLost(this ILogger logger, string problem, string advice);

    [LoggerMessage(
        715, LogLevel.Warning,
        "The default ShutdownTimeout of {Seconds} s has passed, and the stop continues while grains are being"
        + " deactivated. Make sure that the orchestrator waits for it.")]
    public static partial void StopExtended(this ILogger logger, double seconds);

    [LoggerMessage(711, LogLevel.Error, "An earlier silo, {Silo}, has left a report. {Problem} {Advice}")]
    public static partial void StatesLostEarlier(this ILogger logger, string silo, string problem, string advice);

    [LoggerMessage(712, LogLevel.Warning, "{Problem} {Advice}")]
    public static partial void Warned(this ILogger logger, string problem, string advice);

    [LoggerMessage(713, LogLevel.Information, "This no longer applies: {Problem}")]
    public static partial void WarningEnded(this ILogger logger, string problem);

    [LoggerMessage(714, LogLevel.Warning, "The report of the last stop could not be kept in {Path}. {Reason}")]
    public static partial void StopFileFailed(this ILogger logger, string path, string reason);

    [LoggerMessage(
        707, LogLevel.Warning, "Grain storage failed for {Key} (failures since the last such line: {Count}). {Reason}")]
    public static partial void StorageFailed(this ILogger logger, string key, int count, string reason);

    [LoggerMessage(709, LogLevel.Warning, "Unused chunks of large states were not removed this time. {Reason}")]
    public static partial void ChunksNotSwept(this ILogger logger, string reason);

    [LoggerMessage(
        710, LogLevel.Warning, "A list of grains leaves out {Key}: the id of that grain is too long to be in its key.")]
    public static partial void NotListed(this ILogger logger, string key);

    [LoggerMessage(708, LogLevel.Warning, "The keys of unused clusters were not removed this time. {Reason}")]
    public static partial void CleanupFailed(this ILogger logger, string reason);
}
