using Microsoft.Extensions.Logging;

namespace OrleansKv.AspNetCore;

/// <summary>All log messages of this package, with event ids among those of the clients.</summary>
internal static partial class Log
{
    [LoggerMessage(350, LogLevel.Warning, "Data Protection ignores the key '{Key}': {Reason}.")]
    public static partial void ElementIgnored(this ILogger logger, string key, string reason);
}
