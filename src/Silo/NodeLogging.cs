using System.Globalization;
using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Console;
using OrleansKv.Engine;
using OrleansKv.Hosting.Options;

namespace OrleansKv.Silo;

/// <summary>Logs to standard output, one line per event, with times in UTC.</summary>
internal static class NodeLogging
{
    private const string TimeFormat = "yyyy-MM-dd'T'HH:mm:ss.fff'Z'";
    private const string Source = "OrleansKv.Node";

    /// <summary>
    /// Formats the last log line of a process that exits immediately, when the logger might not get to write it.
    /// </summary>
    public static string LastLine(DateTimeOffset now, string text, LogFormat format)
    {
        var time = now.UtcDateTime.ToString(TimeFormat, CultureInfo.InvariantCulture);
        return format switch
        {
            LogFormat.Json => new JsonObject
            {
                ["Timestamp"] = time,
                ["EventId"] = Log.EndsByItself,
                ["LogLevel"] = $"{LogLevel.Error}",
                ["Category"] = Source,
                ["Message"] = text,
            }.ToJsonString(),
            LogFormat.Systemd => $"<3>{Source}[{Log.EndsByItself}] {text.ReplaceLineEndings(" ")}",
            _ => $"{time} fail: {Source}[{Log.EndsByItself}] {text}",
        };
    }

    public static void Configure(ILoggingBuilder logging, LogLevel level, LogFormat format)
    {
        AddConsole(logging, format);
        // If nothing reads standard output, lines are dropped; the node does not wait.
        logging.Services.Configure<ConsoleLoggerOptions>(
            console => console.QueueFullMode = ConsoleLoggerQueueFullMode.DropWrite);
        logging.SetMinimumLevel(level);
        logging.AddFilter("OrleansKv", level);
        // A quieter log level must not suppress the audit log.
        logging.AddFilter(AuditLog.Category, LogLevel.Information);
        logging.AddFilter("Microsoft", Libraries(level, LogLevel.Warning));
        // A host that fails or is stopped during its start logs a stack trace; the caller logs one line instead.
        logging.AddFilter("Microsoft.Extensions.Hosting", Libraries(level, LogLevel.Critical));
        // With this log enabled, or a listener, each request would create an Activity.
        logging.AddFilter("Microsoft.AspNetCore.Hosting.Diagnostics", LogLevel.None);
        // Orleans places each activation through a Polly pipeline, which logs two lines each time.
        logging.AddFilter("Polly", LogLevel.Warning);
        // This program logs its own line when a silo joins or leaves.
        logging.AddFilter("Orleans", Libraries(level, LogLevel.Critical));
    }

    private static void AddConsole(ILoggingBuilder logging, LogFormat format)
    {
        switch (format)
        {
            case LogFormat.Json:
                logging.AddJsonConsole(
                    console => (console.UseUtcTimestamp, console.TimestampFormat) = (true, TimeFormat));
                break;
            case LogFormat.Systemd:
                logging.AddSystemdConsole();
                break;
            default:
                logging.AddSimpleConsole(console => (console.SingleLine, console.UseUtcTimestamp,
                    console.TimestampFormat) = (true, true, TimeFormat + " "));
                break;
        }
    }

    /// <summary>
    /// Returns the log level for libraries. With the node at debug, their warnings are logged; at trace, their
    /// information messages too.
    /// </summary>
    private static LogLevel Libraries(LogLevel level, LogLevel otherwise) => level switch
    {
        LogLevel.Trace => LogLevel.Information,
        LogLevel.Debug => LogLevel.Warning,
        _ => level > otherwise ? level : otherwise,
    };
}
