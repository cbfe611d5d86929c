using Microsoft.Extensions.Logging;
using OrleansKv.Client.Retrying;
using OrleansKv.Grains;

namespace OrleansKv.Client;

/// <summary>Calls of the store grain with their retries, whichever interface the program uses.</summary>
internal sealed class StoreCalls
{
    private const string Transport = "orleans";

    /// <summary>
    /// The most calls in flight: nearly as many as three nodes admit by default. They share a few connections.
    /// </summary>
    private const int InFlight = 2560;

    /// <summary>
    /// The least time between two moves away from an overloaded gateway. The others may be no better.
    /// </summary>
    private static readonly TimeSpan MovePause = TimeSpan.FromSeconds(10);

    private static readonly string[] Cluster = ["the cluster"];
    private static readonly Operation Status = new("status", Repetition.Read) { IsUrgent = true };

    private readonly RetryLoop<string> _loop;
    private readonly ILogger _logger;
    private readonly TimeProvider _time;
    private long _movedAt;

    public StoreCalls(GrainAttempts attempts, RetryPolicy retry, ILogger logger, TimeProvider time)
    {
        (Attempts, _logger, _time) = (attempts, logger, time);
#pragma warning disable RS0030 // jitter of retries, which no test has to repeat
        _loop = new(retry, time, Random.Shared)
        {
            Transport = Transport,
            MaxInFlight = InFlight,
            Failed = NoteFailure,
            RefusesMost = _ => TryAnotherGateway(),
        };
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

    public async Task<HistoryRead> GetHistoryAsync(string key, CancellationToken cancellation)
    {
        var ended = await RunAsync<HistoryRead>(
            new("history", Repetition.Read), (p, c) => Attempts.GetHistoryAsync(key, p, c), cancellation)
            .ConfigureAwait(false);
        return ended is RetryResult<HistoryRead>.Answered(var read, _)
            ? read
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
        var age = new RepeatAge(_time);
        var start = new AgeClock(_time);
        return WriteAsync(operation, (p, c) => age.TryAsync(since => attempt(key, Aged(since), p, c)), cancellation);

        KeyChange Aged(TimeSpan? sinceLoss)
        {
            // The caller's own retry also ages while it waits here. Too low an age could apply it twice (rule R60).
            if (change.Age > 0) return change.Repeated(TimeSpan.FromMilliseconds(change.Age) + start.Elapsed);
            return sinceLoss is { } passed ? change.Repeated(passed) : change;
        }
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

    private void TryAnotherGateway()
    {
        if (_movedAt != 0 && _time.GetElapsedTime(_movedAt) < MovePause) return;
        _movedAt = _time.GetTimestamp();
        Attempts.LeaveRoutes();
    }

    private void NoteFailure(string operation, string target, string reason, FailureCause cause)
    {
        ClientTelemetry.Failed(operation, Transport);
        _logger.AttemptFailed(operation, reason);
    }
}
