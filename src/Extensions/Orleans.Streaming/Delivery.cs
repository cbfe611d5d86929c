using Orleans.Providers.Streams.Common;
using Orleans.Streams;
using OrleansKv.Providers;

namespace OrleansKv.Streaming;

/// <summary>
/// Delivers a pulling agent's batches to one subscriber. It retries, stores dead letters, and moves the cursor where
/// the subscriber asks. The agent sees only success, or a failure to report. Runs on the agent's scheduler.
/// </summary>
internal sealed class Delivery(QueueReader queue, StreamCursor cursor, Consumer consumer)
{
    private const int StreamArgument = 1;
    private const int BatchArgument = 2;
    private const int TokenArgument = 3;

    private readonly FailureStreak _streak = new(queue.Rules.GiveUp, secondChance: queue.Rules.Report);
    private Task _question = Task.CompletedTask;
    private bool _hasAnswered;

    /// <summary>The last report of an unusable token. The subscriber gets it before any further event.</summary>
    private Task _report = Task.CompletedTask;

    /// <summary>
    /// The handshake token that the subscriber last returned. It refuses deliveries until one carries this token.
    /// </summary>
    private object? _answer;

    /// <summary>
    /// The range of sequence numbers that the subscriber asked to replay. The stored checkpoint may not cover it yet.
    /// </summary>
    private (long After, long Before) _replay;

    private int _failures;
    private long? _absentSince;

    public GrainId Subscriber => consumer.Grain;

    public bool IsAsking => !_question.IsCompleted && !_hasAnswered;

    private long Now => queue.Cache.Now;

    /// <summary>
    /// Asks an idle subscriber, in the background, where it wants to start. A subscriber with pending events says so in
    /// reply to its first delivery.
    /// </summary>
    public void AskWhereToStart()
    {
        if (!_hasAnswered && _question.IsCompleted) _question = AskAsync();
    }

    /// <exception cref="OperationCanceledException">The agent stops; the cursor keeps the batch.</exception>
    public async Task RunAsync(IOutgoingGrainCallContext call)
    {
        var (stream, sent) = (call.Request.GetArgument(StreamArgument)!, call.Request.GetArgument(BatchArgument)!);
        var (token, isUsed) = (call.Request.GetArgument(TokenArgument), false);
        EventBatch[] batches =
            sent is IBatchContainerBatch many ? [.. many.BatchContainers.Cast<EventBatch>()] : [(EventBatch)sent];
        cursor.Hold(batches[0]);
        if (batches[0].Sequence > _replay.After && batches[0].Sequence < _replay.Before)
        {
            // Save the checkpoint first: once the subscriber accepts this batch, it forgets its request for a replay,
            // so a crash would lose the rest.
            _replay = default;
            for (var failures = 1; cursor.IsHeld && !await queue.SaveAsync().WaitAsync(queue.Stopping); failures++)
                await Task.Delay(queue.Rules.PauseAfter(failures), RealTime.Clock, queue.Stopping);
        }
        if (_streak.Skips(batches[^1].Stored.SentAt))
            await GiveUpAsync(batches, $"Not attempted, because the events before it failed: {_streak.LastError}");
        for (var began = Now; cursor.IsHeld;)
        {
            if (_failures > 0) await Task.Delay(Pause(), RealTime.Clock, queue.Stopping);
            var attemptedAt = Now;
            try
            {
                if (cursor.IsHeld) await AttemptAsync(SendAsync(), batches[0]);
                (_failures, _absentSince) = (0, null);
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                queue.Stopping.ThrowIfCancellationRequested();
                if (cursor.IsHeld && await NoteFailureAsync(batches, e, began, attemptedAt)) throw;
            }
        }
        call.Result = null;

        async Task<object?> SendAsync()
        {
            if (batches[0].ContextError is { } unreadable) throw new OrleansException(unreadable);
            // An error handler that throws must not cost the subscriber its events.
            await _report.ConfigureAwait(
                ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
            // The agent's request can be sent only once, because a grain in this silo clears it after answering.
            if (isUsed || _answer is not null || consumer.IsAbsent)
                return await consumer.DeliverAsync(stream, sent, _answer ?? token);
            isUsed = true;
            await call.Invoke();
            return call.Result;
        }
    }

    private TimeSpan Since(long time) => TimeSpan.FromMilliseconds(Math.Max(0, Now - time));

    /// <summary>
    /// The delay before the next attempt, shortened so that the last attempt comes just after the retry period ends.
    /// </summary>
    private TimeSpan Pause()
    {
        var (pause, left) =
            (queue.Rules.PauseAfter(_failures), queue.Rules.GiveUp - Since(cursor.Failure?.Since ?? Now));
        return left > TimeSpan.Zero && left < pause ? left + TimeSpan.FromMilliseconds(10) : pause;
    }

    private async Task AttemptAsync(Task<object?> sending, EventBatch first)
    {
        sending.Ignore();
        if (await sending.WaitAsync(cursor.Failure is null ? queue.Overdue : queue.Stopping) is { } answer)
            Follow(answer, await IsForeignAsync(answer));
        else
        {
            (_answer, _hasAnswered) = (null, true);
            _streak.End();
            Pass(first);
        }
    }

    private void Pass(EventBatch batch)
    {
        if (batch.Sequence >= cursor.Failure?.Sequence) cursor.Failure = null;
        cursor.Release();
        _failures = 0;
    }

    /// <summary>
    /// Records a failed attempt, and stores the batches as dead letters once their retry period is over.
    /// </summary>
    /// <returns>
    /// Whether to pass the error to the agent, which reports it, or ends the subscription of an absent client.
    /// </returns>
    private async Task<bool> NoteFailureAsync(EventBatch[] batches, Exception error, long began, long attemptedAt)
    {
        _failures++;
        if (error is ClientNotAvailableException) return Since(_absentSince ??= Now) >= queue.Rules.ClientAbsence;
        _absentSince = null;
        var (first, reason) = (batches[0], EventFailure.Describe(error));
        if (cursor.Failure is not { } failure || failure.Sequence != first.Sequence)
        {
            // A subscriber that resumes from its token may get events that are already dead letters. Do not retry
            // those.
            if (await queue.Letters.HasAllAsync(batches, consumer.Subscription, queue.Stopping))
            {
                Pass(first);
                return false;
            }
            queue.Log.DeliveryFailed(error, Subscriber, cursor.Stream, first.SequenceToken);
            failure = new(first.Sequence, _streak.FailingSince(batches[^1].Stored.SentAt, began), null);
        }
        cursor.Failure = failure with { Error = reason };
        var isDue = Since(began) >= queue.Rules.Report;
        if (Since(failure.Since) < queue.Rules.GiveUp) return isDue;
        var failedAt = Now;
        await GiveUpAsync(batches, reason);
        _streak.Add(failure.Since, attemptedAt, failedAt, reason);
        return true;
    }

    private async Task GiveUpAsync(EventBatch[] batches, string reason)
    {
        foreach (var batch in batches) await queue.Letters.AddAsync(batch, consumer, reason, queue.Stopping);
        Pass(batches[0]);
    }

    /// <summary>
    /// Asks the subscriber where it wants to start, with retries. Stops if a delivery begins, since that gets the same
    /// answer.
    /// </summary>
    private async Task AskAsync()
    {
        await Task.Yield(); // the agent may be about to deliver batches that it has gathered
        for (var (began, failures) = (Now, 1); IsOpen(); failures++)
        {
            try
            {
                var answer = await consumer.ShakeHandsAsync();
                var isForeign = answer is not null && IsOpen() && await IsForeignAsync(answer);
                if (!IsOpen()) return;
                if (answer is not null) Follow(answer, isForeign);
                _hasAnswered = true;
                queue.Cache.Wake(cursor.Stream);
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                _hasAnswered |= Since(began)
                    >= (e is ClientNotAvailableException ? queue.Rules.ClientAbsence : queue.Rules.GiveUp);
                await Task.Delay(queue.Rules.PauseAfter(failures), RealTime.Clock, CancellationToken.None);
            }
        }

        bool IsOpen() => !_hasAnswered && !cursor.IsHeld && !queue.HasEnded
            && queue.Cache.Subscriptions.Find(cursor.Stream, consumer.Subscription) == cursor;
    }

    /// <summary>
    /// Whether the subscriber's token is from another stream or provider. A token that would skip events is trusted
    /// only if the queue has this stream at that position.
    /// </summary>
    private async Task<bool> IsForeignAsync(object answer)
    {
        if (Consumer.Read(answer) is not ({ } token, var isDelivered, _)) return false;
        if (token.GetType() != typeof(EventSequenceTokenV2) && token.GetType() != typeof(EventSequenceToken))
            return true;
        var position = token.SequenceNumber / EventBatch.PerEntry;
        return position >= (isDelivered ? queue.Cache.End : cursor.Place.Position)
            && !await queue.Store.HasAsync(cursor.Stream, token.SequenceNumber, queue.Stopping);
    }

    private void Follow(object answer, bool isForeign)
    {
        var (token, isDelivered, start) = Consumer.Read(answer);
        var isFirst = !_hasAnswered && cursor.Failure is null;
        (_answer, _hasAnswered) = (answer, true);
        if (isForeign)
        {
            queue.Log.ForeignToken(Subscriber, cursor.Stream, token!);
            ReportMiss(
                $"The token {token} is not from the stream {cursor.Stream} of this provider, and was ignored. The "
                + "subscription continues with its next event.");
        }
        else if (token is not null)
        {
            var place = new Place(Math.Max(0, token.SequenceNumber), Math.Max(0, token.EventIndex));
            if (!isDelivered && queue.Cache.Oldest > Math.Max(1, place.Position))
            {
                queue.Log.ResumedTooLate(cursor.Stream, token);
                ReportMiss(
                    $"The token {token} of the stream {cursor.Stream} is older than the provider's retention, so "
                    + "events after it may have been deleted. The subscription continues with the oldest retained "
                    + "event.");
            }
            if (isDelivered || Consumer.IsImplicit(consumer.Subscription)) place = place.Next();
            // A token of the last delivery may rewind the cursor only in the first answer, when the subscriber knows
            // best what the previous reader delivered.
            if (!isDelivered || isFirst || cursor.Place.IsBefore(place)) MoveTo(place, token.SequenceNumber);
        }
        else if (start != StreamSubscriptionStartPosition.Latest) MoveTo(Place.At(queue.Cache.Oldest), 0);
        else if (cursor.Place.IsBefore(cursor.Joined)) MoveTo(cursor.Joined, 0);
    }

    private void ReportMiss(string message)
    {
        _report = consumer.ReportAsync(new QueueCacheMissException(message));
        _report.Ignore();
    }

    private void MoveTo(Place place, long known)
    {
        _replay = (known, Math.Max(_replay.Before, cursor.Place.Sequence));
        cursor.Seek(place);
    }
}
