using Orleans.Concurrency;

namespace OrleansKv.Grains;

/// <summary>
/// The store grain's interface for reliable queues, which is only for this library's own client. Invalid arguments
/// throw an <see cref="ArgumentException"/>.
/// </summary>
[Alias("OrleansKv.Queues")]
internal interface IQueueGrain : IGrainWithIntegerKey
{
    /// <summary>Claims the next due job. The reply has that job, or none if none was due.</summary>
    [AlwaysInterleave]
    [Alias("Claim")]
    [ResponseTimeout("00:06:00")] // above the longest wait
    Task<JobsReply> ClaimAsync(ClaimCall call, CancellationToken cancellationToken = default);

    /// <summary>Changes a claimed or dead job.</summary>
    /// <param name="key">The job's <see cref="JobKey"/>.</param>
    [AlwaysInterleave]
    [Alias("ChangeJob")]
    Task<KeyWrite> ChangeJobAsync(
        JobAction action, string key, TimeSpan duration, string? idempotencyKey,
        CancellationToken cancellationToken = default);

    /// <summary>Lists one page of a queue's dead letters.</summary>
    [AlwaysInterleave]
    [Alias("ListDeadLetters")]
    Task<JobsReply> ListDeadLettersAsync(string queue, string? cursor, CancellationToken cancellationToken = default);

    [AlwaysInterleave]
    [Alias("QueueStatus")]
    Task<QueueStatusReply> GetQueueStatusAsync(string queue, CancellationToken cancellationToken = default);
}

/// <summary>A <see cref="ClaimRequest"/> in the form sent between processes.</summary>
[GenerateSerializer, Immutable, Alias("OrleansKv.Claim")]
internal sealed record ClaimCall(
    [property: Id(0)] string Queue, [property: Id(1)] TimeSpan Lease, [property: Id(2)] TimeSpan Wait,
    [property: Id(3)] int MaxAttempts, [property: Id(4)] string? IdempotencyKey, [property: Id(5)] bool MayBeRetry)
{
    public static ClaimCall From(ClaimRequest request) => new(
        request.Queue, request.Lease, request.Wait, request.MaxAttempts, request.IdempotencyKey, request.MayBeRetry);

    public ClaimRequest ToRequest() =>
        new(Queue, Lease, Wait, MaxAttempts) { IdempotencyKey = IdempotencyKey, MayBeRetry = MayBeRetry };
}

/// <summary>The job of a claim, or a page of dead letters, in the form sent between processes.</summary>
/// <param name="Failure">Why the call has failed; null if it has not.</param>
/// <param name="Cursor">Where the next page of dead letters starts; null if there is none.</param>
[GenerateSerializer, Immutable, Alias("OrleansKv.JobsReply")]
internal sealed record JobsReply(
    [property: Id(0)] KeyWrite? Failure, [property: Id(1)] JobMessage[] Jobs, [property: Id(2)] string? Cursor = null)
    : IBudgetedAnswer
{
    [Id(3)] internal AnswerEnd? End { get; set; }

    long IBudgetedAnswer.ValueBytes => Jobs.Sum(job => (long)job.Value.Length);

    void IBudgetedAnswer.Attach(AnswerEnd end) => End = end;
}

/// <summary>A claimed job or a dead letter in the form sent between processes.</summary>
/// <param name="Handle">The receipt of a claimed job, or the id of a dead letter.</param>
/// <param name="Time">The end of the job's lease or of its last attempt.</param>
[GenerateSerializer, Immutable, Alias("OrleansKv.Job")]
internal sealed record JobMessage(
    [property: Id(0)] string Key, [property: Id(1)] byte[] Value, [property: Id(2)] string ContentType,
    [property: Id(3)] int Attempts, [property: Id(4)] string Handle, [property: Id(5)] DateTimeOffset Time)
{
    public static JobMessage From(ClaimedJob job) =>
        new(job.Key, Bytes.Of(job.Value)!, job.Value.ContentType, job.Attempt, job.Receipt, job.LeaseEnd);

    public static JobMessage From(DeadLetter letter) =>
        new(letter.Key, Bytes.Of(letter.Value)!, letter.Value.ContentType, letter.Attempts, letter.Id, letter.DiedAt);

    public ClaimedJob ToClaimed() => new(Key, new(Value, ContentType), Attempts, Handle, Time);

    public DeadLetter ToDeadLetter() => new(Handle, Key, new(Value, ContentType), Attempts, Time);
}

/// <summary>A <see cref="QueueStatus"/> in the form sent between processes.</summary>
/// <param name="Failure">Why the call has failed; null if it has not.</param>
[GenerateSerializer, Immutable, Alias("OrleansKv.QueueStatus")]
internal sealed record QueueStatusReply(
    [property: Id(0)] KeyWrite? Failure, [property: Id(1)] long Due = 0, [property: Id(2)] long Delayed = 0,
    [property: Id(3)] long Claimed = 0, [property: Id(4)] long Dead = 0,
    [property: Id(5)] TimeSpan? OldestDueAge = null)
{
    public static QueueStatusReply From(QueueStatus status) =>
        new(null, status.Due, status.Delayed, status.Claimed, status.Dead, status.OldestDueAge);

    public QueueStatus ToStatus() => new(Due, Delayed, Claimed, Dead, OldestDueAge);
}
