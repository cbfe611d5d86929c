using Microsoft.Extensions.Logging;

namespace OrleansKv.Engine;

/// <summary>All log messages of this project, with event ids from 290 to 299.</summary>
internal static partial class EngineLog
{
    [LoggerMessage(290, LogLevel.Information, "Requested by {Caller}: clear")]
    public static partial void ClearRequested(ILogger log, string caller);

    [LoggerMessage(291, LogLevel.Information, "Requested by {Caller}: {Action}")]
    public static partial void Requested(ILogger log, string caller, string action);
}
