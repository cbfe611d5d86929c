using Microsoft.Extensions.Logging;
using OrleansKv.Client.Retrying;
using OrleansKv.Grains;

namespace OrleansKv.Client;

/// <summary>Calls of the store grain with their retries, whichever interface the program uses.</summary>
internal sealed class StoreCalls
{
    private const string Transport = "orleans";

    /// <summary>The most calls in flight: as many as one node admits by default. They share a few connections.</summary>
    private const int InFlight = 1024;

    private static readonly string[] Cluster = ["the cluster"];
    private static readonly Operation Status = new("status", Repetition.Read) { IsUrgent = true };

    private readonly RetryLoop<string> _loop;
    private readonly ILogger _logger;
    private readonly TimeProvider _time;

    public StoreCalls(GrainAttempts attempts, RetryPolicy retry, ILogger logger, TimeProvider time)
    {
        (Attempts, _logger, _time) = (attempts, logger, time);
#pragma warning disable RS0030 // jitter of retries, which no test has to repeat
        _loop = new(retry, time, Random.Shared) { Transport = Transport, Failed = NoteFailure, MaxInFlight = InFlight };
#pragma warning restore RS0030
    }

    public GrainAttempts Attempts { get; }

    public async Task<ReadResult> ReadAsync(
        string key, Consistency consistency, TimeSpan? deadline, CancellationToken cancellation)
    {
        var settles = consistency == Consistency.Settled;
        var ended = await RunAsync<ReadResult>(
            Operation.Get(key, deadline),
            (p, c) => settles ? Attempts.ReadSettledAsync(key, p, c) : Attempts.ReadAsync(key, p, c), cancellation)
            .ConfigureAwait(false);
        return ended is RetryResult<ReadResult>.Answered(var result, _)
            ? result
            : new ReadResult.Unavailable(ended.WhyNot);
    }

    /// <exception cref="NotSupportedException">The node is too old for histories.</exception>
    public async Task<HistoryRead> GetHistoryAsync(string key, CancellationToken cancellation)
    {
        var ended = await RunAsync<HistoryRead?>(
            new("history", Repetition.Read), (p, c) => Attempts.GetHistoryAsync(key, p, c), cancellation)
            .ConfigureAwait(false);
        return ended is RetryResult<HistoryRead?>.Answered(var read, _)
            ? read ?? throw new NotSupportedException(HistoryJson.Unsupported)
            : new() { Unavailable = ended.WhyNot };
    }

    /// <summary>
    /// Sends a change with retries. Every attempt has the same operation id, and after a lost response also the time
    /// since that attempt, so that the store applies the change at most once.
    /// </summary>
    public Task<WriteResult> SendAsync(
        Operation operation, string key, KeyChange change,
        Func<string, KeyChange, TimeSpan, CancellationToken, Task<Attempt<WriteResult>>> attempt,
        CancellationToken cancellation)
    {
        var (age, before) = (new RepeatAge(_time), TimeSpan.FromMilliseconds(change.Age));
        return WriteAsync(
            operation,
            (p, c) => age.TryAsync(since =>
                attempt(key, since is { } passed ? change.Repeated(before + passed) : change, p, c)),
            cancellation);
    }

    public Task<WriteResult> ClearAsync(CancellationToken cancellation) =>
        WriteAsync(new("clear", Repetition.AtRevision), new ClearAttempts(Attempts, _time).NextAsync, cancellation);

    public async Task<WriteResult> WriteAsync(
        Operation operation, Func<TimeSpan, CancellationToken, Task<Attempt<WriteResult>>> attempt,
        CancellationToken cancellation)
    {
        var ended = await RunAsync(operation, attempt, cancellation).ConfigureAwait(false);
        return ended is RetryResult<WriteResult>.Answered(var result, _) ? result : ended.Unanswered;
    }

    public Task<RetryResult<KeyPage>> ListAsync(ListQuery query, bool withValues, CancellationToken cancellation) =>
        RunAsync<KeyPage>(
            new("list", Repetition.Read), (p, c) => Attempts.ListAsync(query, withValues, p, c), cancellation);

    /// <exception cref="StoreUnavailableException">No node answered.</exception>
    public async Task<ClusterStatus> StatusAsync(CancellationToken cancellation) => AnswerOf(
        await RunAsync<ClusterStatus>(Status, Attempts.StatusAsync, cancellation).ConfigureAwait(false));

    public async Task<RetryResult<TReply>> RunAsync<TReply>(
        Operation operation, Func<TimeSpan, CancellationToken, Task<Attempt<TReply>>> attempt,
        CancellationToken cancellation)
    {
        var ended = await Detached.RunAsync(() => _loop.RunAsync<TReply>(
            operation, Cluster, (_, maxWait, stop) => attempt(maxWait, stop), cancellation)).ConfigureAwait(false);
        if (ended is RetryResult<TReply>.Unknown(var reason)) _logger.OutcomeUnknown(operation.Name, reason);
        return ended;
    }

    /// <exception cref="StoreUnavailableException">No node answered.</exception>
    public static T AnswerOf<T>(RetryResult<T> ended) =>
        ended is RetryResult<T>.Answered(var reply, _) ? reply : throw new StoreUnavailableException(ended.WhyNot);

    private void NoteFailure(string operation, string target, string reason, FailureCause cause)
    {
        ClientTelemetry.Failed(operation, Transport);
        _logger.AttemptFailed(operation, reason);
    }
}
