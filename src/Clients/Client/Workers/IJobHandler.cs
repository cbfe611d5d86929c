namespace OrleansKv.Client;

/// <summary>Does the jobs of a queue. The worker resolves it from a new scope of the services for each job.</summary>
/// <typeparam name="T">The type of the jobs, which are JSON. A <see cref="Value"/> is passed as stored.</typeparam>
public interface IJobHandler<T>
{
    /// <summary>
    /// Does one job. If it returns, the job is acknowledged; if it throws, the job is retried later. A job can be
    /// delivered more than once, so make its effects idempotent.
    /// </summary>
    /// <param name="cancellationToken">
    /// Canceled if the lease is lost, or if the host is stopping and
    /// <see cref="OrleansKvWorkerOptions.StopGrace"/> has passed. The job then returns to the queue, even if this
    /// method does not throw.
    /// </param>
    Task HandleAsync(Job<T> job, CancellationToken cancellationToken);
}

/// <summary>A job that a worker has claimed.</summary>
/// <param name="Key">The key that the push returned. It is the same in every attempt, so it identifies the job.</param>
/// <param name="Value">What was pushed.</param>
/// <param name="Attempt">The number of this delivery, from 1.</param>
/// <param name="Receipt">
/// The proof of this claim. Pass it to <see cref="BatchOperation.Ack"/> to commit the job's writes and its
/// acknowledgment together.
/// </param>
public sealed record Job<T>(string Key, T Value, int Attempt, string Receipt);
