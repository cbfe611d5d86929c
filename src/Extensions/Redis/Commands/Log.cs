using System.Net;
using Microsoft.Extensions.Logging;

namespace OrleansKv.Redis.Commands;

/// <summary>All log messages of this project, with event ids from 280 to 289.</summary>
internal static partial class Log
{
    [LoggerMessage(280, LogLevel.Information, "Requested by {Caller} at {Address}: {Command} on the Redis port")]
    public static partial void Requested(ILogger log, string caller, IPAddress? address, string command);

    [LoggerMessage(281, LogLevel.Error,
        "Redis command {Command} failed because of an unexpected error. Please report this bug")]
    public static partial void CommandFailed(ILogger log, Exception error, string command);

    [LoggerMessage(282, LogLevel.Warning,
        "The Redis port refused {Command} from {Address} ({Library}), and the client may ignore that: see"
        + " docs/redis.md. Further refusals of it are only counted")]
    public static partial void Refused(ILogger log, string command, IPAddress? address, string library);

    [LoggerMessage(284, LogLevel.Warning,
        "The Redis port disconnected the subscriber at {Address}, because {Reason}. It may have missed messages")]
    public static partial void SubscriberDropped(ILogger log, EndPoint? address, string reason);
}
