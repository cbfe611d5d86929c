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
        "The subscriber {Subscriber} of the stream {Stream} kept failing at {Token}, so that event was skipped and kept"
        + " as the dead letter {Id}. {Reason}")]
    public static partial void EventSkipped(
        this ILogger logger, GrainId subscriber, StreamId stream, object token, string id, string reason);

    [LoggerMessage(
        854, LogLevel.Information,
        "A subscriber of the stream {Stream} resumes from {Token}, which is beyond the retention: it gets the events"
        + " that are left.")]
    public static partial void ResumedTooLate(this ILogger logger, StreamId stream, object token);

    [LoggerMessage(
        855, LogLevel.Warning,
        "A new subscriber of the stream {Stream} may get earlier events only with the next one. {Reason}")]
    public static partial void SubscriptionNotAnnounced(this ILogger logger, StreamId stream, string reason);

    [LoggerMessage(
        856, LogLevel.Warning,
        "The subscriber {Subscriber} of the stream {Stream} failed at {Token}. That event is retried, and its later"
        + " events wait.")]
    public static partial void DeliveryFailed(
        this ILogger logger, Exception error, GrainId subscriber, StreamId stream, object token);

    [LoggerMessage(
        857, LogLevel.Warning,
        "The subscriber {Subscriber} resumes from {Token}, which is not from the stream {Stream} of this provider. The"
        + " token is ignored, and the subscription continues with its next event.")]
    public static partial void ForeignToken(this ILogger logger, GrainId subscriber, StreamId stream, object token);

    [LoggerMessage(
        858, LogLevel.Warning,
        "The subscription {Subscription} of the stream {Stream} was behind and no longer exists: it was ended, or its"
        + " grain class was renamed or removed. Its events can be replayed within the retention.")]
    public static partial void SubscriptionGone(this ILogger logger, Guid subscription, StreamId stream);

    [LoggerMessage(859, LogLevel.Error,
        "Deleted the {Count} oldest dead letters below {Prefix}, which is full. Fix the failing subscribers, and "
        + "resend or delete the other letters: docs/streams.md, Dead letters.")]
    public static partial void LettersDropped(this ILogger logger, int count, string prefix);

    [LoggerMessage(
        860, LogLevel.Warning,
        "The implicit subscriber class {Type} is taken as removed, so stream events are no longer kept for it. If it "
        + "should exist, start a silo that has it: docs/streams.md, Absent subscribers.")]
    public static partial void SubscriberRemoved(this ILogger logger, GrainType type);

    [LoggerMessage(
        861, LogLevel.Warning,
        "The classes of implicit subscribers are not stored yet, so a class whose silos stop may miss events."
        + " {Reason}")]
    public static partial void SubscribersNotSaved(this ILogger logger, string reason);
}
