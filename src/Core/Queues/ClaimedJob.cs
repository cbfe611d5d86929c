namespace OrleansKv;

/// <summary>
/// A job that a worker has claimed from a queue. No other worker gets it until its lease ends. Acknowledge it when it
/// is done, or it is delivered again.
/// </summary>
/// <param name="Key">The key that the job's push returned. It is the same in every attempt.</param>
/// <param name="Value">The value that was pushed.</param>
/// <param name="Attempt">How many times the job has been claimed, including this time.</param>
/// <param name="Receipt">Identifies this claim, to acknowledge the job, release it, or extend its lease.</param>
/// <param name="LeaseEnd">When the lease ends unless it is extended, by the clocks of the nodes.</param>
public sealed record ClaimedJob(string Key, Value Value, int Attempt, string Receipt, DateTimeOffset LeaseEnd);
