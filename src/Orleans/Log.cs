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
}
