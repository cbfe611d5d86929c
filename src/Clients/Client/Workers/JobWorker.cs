using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;

namespace OrleansKv.Client;

/// <summary>
/// Claims a queue's jobs, runs a function for each under a lease, and acknowledges or retries it. Both the hosted
/// worker and 'kv work' use it.
/// </summary>
/// <param name="handle">Does a job, and throws if it has failed.</param>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no wait handle to release.")]
internal sealed class JobWorker(
    IKeyValueClient client, string queue, OrleansKvWorkerOptions options,
    Func<ClaimedJob, CancellationToken, Task> handle, ILogger log)
{
    /// <summary>How long an idle claim waits at the node. It is below the usual idle timeout of proxies.</summary>
    private static readonly TimeSpan IdleWait = TimeSpan.FromSeconds(20);

    /// <summary>The pause after a call that failed although the client had retried it.</summary>
    private static readonly TimeSpan OutagePause = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan LongestRetryDelay = TimeSpan.FromHours(1);

    /// <summary>How long an outage can delay the stop of an idle worker.</summary>
    private static readonly TimeSpan LastClaimLimit = TimeSpan.FromSeconds(2);

    private readonly ClaimOptions _claim = new() { Lease = options.Lease, MaxAttempts = options.MaxAttempts };

    /// <summary>Lets one idle loop wait at a node, so that a worker holds one request at any concurrency.</summary>
    private readonly SemaphoreSlim _waiter = new(1);

    /// <summary>1 while claims fail, so that an outage is logged once.</summary>
    private int _isFailing;

    public TimeProvider Time { get; init; } = RealClock.Time;

#pragma warning disable RS0030 // jitter, which no test has to repeat
    public Random Jitter { get; init; } = Random.Shared;
#pragma warning restore RS0030

    /// <summary>Whether a rejected claim, as for a token without permission, is thrown instead of retried.</summary>
    public bool ThrowsRefusals { get; init; }

    /// <summary>Works until it is stopped, and every job that it has claimed has ended.</summary>
    /// <param name="stopping">Ends the claims. Running jobs continue.</param>
    /// <param name="abort">Cancels the running jobs, which then return to the queue.</param>
    public Task RunAsync(CancellationToken stopping, CancellationToken abort) => Task.WhenAll(
        Enumerable.Range(0, options.Concurrency)
            .Select(_ => Task.Run(() => WorkAsync(stopping, abort), CancellationToken.None)));

    /// <summary>The delay after a failed attempt: exponential, with jitter to spread out a burst of failures.</summary>
    private TimeSpan DelayAfter(int attempt)
    {
        var doubled = Math.ScaleB(options.RetryDelay.TotalSeconds, attempt - 1);
        var seconds = Math.Min(doubled, LongestRetryDelay.TotalSeconds);
        return TimeSpan.FromMilliseconds((long)(seconds * 1000 * (1 - (0.2 * Jitter.NextDouble()))));
    }

    private async Task WorkAsync(CancellationToken stopping, CancellationToken abort)
    {
        var isIdle = false;
        while (!stopping.IsCancellationRequested)
        {
            // A claim that is canceled may have taken a job, so a stop lets one that does not wait finish.
            var job = isIdle
                ? await WaitForJobAsync(stopping).ConfigureAwait(false)
                : await ClaimAsync(_claim, abort, stopping).ConfigureAwait(false);
            isIdle = job is null;
            if (job is not null) await DoAsync(job, abort).ConfigureAwait(false);
        }
    }

    /// <returns>Null if no job came in time, or the worker is stopping.</returns>
    private async Task<ClaimedJob?> WaitForJobAsync(CancellationToken stopping)
    {
        var turn = _waiter.WaitAsync(stopping);
        await turn.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (turn.IsCanceled) return null;
        try
        {
            if (stopping.IsCancellationRequested) return null;
            var claim = _claim with { IdempotencyKey = default(PreparedOperation).ChooseIdempotencyKey() };
            var job = await ClaimAsync(claim with { Wait = IdleWait }, stopping, stopping).ConfigureAwait(false);
            if (job is not null || !stopping.IsCancellationRequested) return job;

            // The canceled claim may have taken a job, which would lose an attempt and wait out its lease. A repeat
            // with the same idempotency key returns that job.
            using var limit = new CancellationTokenSource(LastClaimLimit, Time);
            return await ClaimAsync(claim, limit.Token, stopping).ConfigureAwait(false);
        }
        finally
        {
            _waiter.Release();
        }
    }

    /// <returns>Null if no job is due, or the claim failed or was canceled.</returns>
    private async Task<ClaimedJob?> ClaimAsync(
        ClaimOptions claim, CancellationToken cancellation, CancellationToken stopping)
    {
        try
        {
            var job = await client.ClaimAsync(queue, claim, cancellation).ConfigureAwait(false);
            if (Interlocked.Exchange(ref _isFailing, 0) == 1) log.ClaimsResumed(queue);
            return job;
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            return null;
        }
        catch (KeyValueException e) when (!(ThrowsRefusals && e is RequestRefusedException))
        {
            if (Interlocked.Exchange(ref _isFailing, 1) == 0) log.ClaimsFail(queue, e.Message);
            await KeySignal.PauseAsync(OutagePause, Time, stopping).ConfigureAwait(false);
            return null;
        }
    }

    private async Task DoAsync(ClaimedJob job, CancellationToken abort)
    {
        Exception? failure = null;
        bool wasCanceled;
        var lease = new JobLease(client, job.Receipt, options.Lease, Time, abort);
        await using (lease.ConfigureAwait(false))
        {
            try
            {
                await handle(job, lease.Ended).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                failure = e;
            }
            wasCanceled = lease.Ended.IsCancellationRequested;
        }

        // A function that was canceled may have returned early, so its job is not acknowledged. Nor is the job at
        // fault, so another worker may have it without a delay.
        var delay = TimeSpan.Zero;
        if (wasCanceled)
            log.JobInterrupted(
                job.Key, abort.IsCancellationRequested ? "the worker is stopping" : "its lease was lost");
        else if (failure is not null && job.Attempt >= options.MaxAttempts)
            log.JobDied(job.Key, job.Attempt, failure);
        else if (failure is not null)
        {
            delay = DelayAfter(job.Attempt);
            log.JobFailed(job.Key, job.Attempt, Math.Round(delay.TotalSeconds, 1), failure);
        }
        Func<Task> settle = wasCanceled || failure is not null
            ? () => client.NackAsync(job.Receipt, delay, CancellationToken.None)
            : () => client.AckAsync(job.Receipt, CancellationToken.None);
        await SettleAsync(job, settle, abort).ConfigureAwait(false);
    }

    /// <summary>
    /// Sends an ack or a nack until the store answers, because a finished job would otherwise run again after an
    /// outage. After an abort, it makes only one more call. A stale receipt is no error: the function may have
    /// acknowledged its job in a transaction.
    /// </summary>
    private async Task SettleAsync(ClaimedJob job, Func<Task> send, CancellationToken abort)
    {
        while (true)
        {
            try
            {
                await send().ConfigureAwait(false);
                return;
            }
            catch (Exception e) when (e is RequestRefusedException || abort.IsCancellationRequested)
            {
                log.JobNotSettled(job.Key, e.Message);
                return;
            }
            catch (KeyValueException)
            {
                await KeySignal.PauseAsync(OutagePause, Time, abort).ConfigureAwait(false);
            }
        }
    }
}
