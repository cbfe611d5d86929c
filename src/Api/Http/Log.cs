using System.Net;
using Microsoft.Extensions.Logging;

namespace OrleansKv.Api.Http;

/// <summary>All log messages of this project, with event ids from 200 to 279.</summary>
internal static partial class Log
{
    [LoggerMessage(200, LogLevel.Information, "Requested by {Caller} at {Address}: {Method} {Target}")]
    public static partial void Requested(
        ILogger log, string caller, IPAddress? address, string method, string target);

    [LoggerMessage(201, LogLevel.Error,
        "{Method} request {Trace} failed because of an unexpected error. Please report this bug")]
    public static partial void RequestFailed(ILogger log, Exception error, string method, string trace);
}
