namespace OrleansKv;

/// <summary>
/// The number of a queue's jobs in each state. The states are counted separately, so a job that changes its state
/// meanwhile may be counted twice, or not at all.
/// </summary>
/// <param name="Due">The jobs that can be claimed now, including those whose lease has ended.</param>
/// <param name="Delayed">The jobs whose delay has not ended.</param>
/// <param name="Claimed">The jobs whose lease is running.</param>
/// <param name="Dead">The dead letters.</param>
/// <param name="OldestDueAge">How long the oldest due job has been waiting for a worker; null if none is due.</param>
public sealed record QueueStatus(long Due, long Delayed, long Claimed, long Dead, TimeSpan? OldestDueAge)
{
    /// <summary>The number of jobs that are neither acknowledged nor dead.</summary>
    public long Depth => Due + Delayed + Claimed;
}
