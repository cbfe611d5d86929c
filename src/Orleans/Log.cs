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

    [LoggerMessage(704, LogLevel.Warning, "The silo stops without recording that it is {Status}. {Reason}")]
    public static partial void StopNotRecorded(this ILogger logger, SiloStatus status, string? reason);

    [LoggerMessage(
        705, LogLevel.Error,
        "{Count} writes of grain state failed while the silo stopped{Keys}: those changes may be lost. {Reason}")]
    public static partial void StatesNotWritten(this ILogger logger, int count, string keys, string reason);

    [LoggerMessage(
        706, LogLevel.Error,
        "The host's ShutdownTimeout ended before the silo had deactivated its grains, so some may not have written"
        + " their state. If the store was available, raise HostOptions.ShutdownTimeout.")]
    public static partial void StopCutShort(this ILogger logger);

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
