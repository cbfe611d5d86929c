using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using Microsoft.Extensions.Logging;

namespace OrleansKv.Hosting.Options;

/// <summary>The "log" section of the cluster file, which configures a node's logging.</summary>
/// <param name="Level">The lowest level that is logged.</param>
/// <param name="Format">How the lines of the log are written: see <see cref="LogFormat"/>.</param>
internal sealed record LogOptions(
    [property: AllowedValues(
        "trace", "verbose", "debug", "information", "info", "notice", "warning", "warn", "error", "err", "critical",
        "crit", "fatal")]
    [property: Description("trace, debug, information, warning, error")]
    string Level = "information",
    [property: AllowedValues("text", "json", "systemd")] string Format = "text")
{
    /// <summary>The level as a .NET log level. Other programs' names, such as "warn", are accepted too.</summary>
    internal LogLevel Lowest => Level.ToUpperInvariant() switch
    {
        "VERBOSE" => LogLevel.Trace,
        "INFO" or "NOTICE" => LogLevel.Information,
        "WARN" => LogLevel.Warning,
        "ERR" => LogLevel.Error,
        "CRIT" or "FATAL" => LogLevel.Critical,
        _ => Enum.Parse<LogLevel>(Level, ignoreCase: true),
    };
}

/// <summary>How a node writes the lines of its log.</summary>
internal enum LogFormat
{
    /// <summary>Plain text for people to read: date and time, level, source, message.</summary>
    Text,

    /// <summary>One JSON object a line.</summary>
    Json,

    /// <summary>Lines with syslog priorities, for the systemd journal, which adds the time.</summary>
    Systemd,
}
