using Microsoft.Extensions.Logging;

namespace OrleansKv.Streaming;

/// <summary>All log messages of the stream provider, with event ids from 850 to 869.</summary>
internal static partial class Log
{
    [LoggerMessage(850, LogLevel.Warning, "The stream queue {Queue} cannot be read, so its events wait. {Reason}")]
    public static partial void QueueNotRead(this ILogger logger, string queue, string reason);

    [LoggerMessage(
        851, LogLevel.Warning,
        "The checkpoint of the stream queue {Queue} is behind: events may be delivered again. {Reason}")]
    public static partial void CheckpointNotSaved(this ILogger logger, string queue, string reason);

    [LoggerMessage(852, LogLevel.Error, "Skipped {Key}, which does not hold stream events. {Reason}")]
    public static partial void EntryUnreadable(this ILogger logger, string key, string reason);

    [LoggerMessage(
        853, LogLevel.Error,
        "A subscriber of the stream {Stream} kept failing at {Token}, so that event was skipped. Within the retention"
        + " it can be read again from that token.")]
    public static partial void EventSkipped(this ILogger logger, StreamId stream, object token);

    [LoggerMessage(
        854, LogLevel.Information,
        "A subscriber of the stream {Stream} resumes from {Token}, which is beyond the retention: it gets the events"
        + " that are left.")]
    public static partial void ResumedTooLate(this ILogger logger, StreamId stream, object token);

    [LoggerMessage(
        855, LogLevel.Warning,
        "A new subscriber of the stream {Stream} may get earlier events only with the next one. {Reason}")]
    public static partial void SubscriptionNotAnnounced(this ILogger logger, StreamId stream, string reason);
}
