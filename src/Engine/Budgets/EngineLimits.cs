namespace OrleansKv.Engine;

/// <summary>Bounds that are the same at every door and are no option, each with its reason.</summary>
public static class EngineLimits
{
    /// <summary>
    /// Listings at a time; the next one waits. Each holds <see cref="Limits.PageBytes"/> of values and a few more.
    /// </summary>
    public const int ParallelLists = 16;

    /// <summary>Listings that may wait: about as many as a node serves within <see cref="ListWait"/>.</summary>
    public const int WaitingLists = 2048;

    /// <summary>Bytes of an answer that are sent at a time.</summary>
    public const int SentAtATime = 64 * 1024;

    /// <summary>Smaller answers and events, in bytes, need no reservation.</summary>
    public const int SmallValue = 16 * 1024;

    /// <summary>
    /// The least and the most time, in seconds, that a client may take to accept <see cref="SentAtATime"/>, whatever
    /// the slowest rate: one that does not read is cut off within a minute.
    /// </summary>
    public const int MinSendSeconds = 5;

    /// <inheritdoc cref="MinSendSeconds"/>
    public const int MaxSendSeconds = 20;

    /// <summary>
    /// Seconds that a client may take to accept <see cref="SentAtATime"/>, or to send as much of a request, while more
    /// than half of the memory for requests, or of the places for listings, is in use. So slow clients never hold more
    /// than half.
    /// </summary>
    public const int ScarceSeconds = 1;

    /// <summary>
    /// Concurrent writes of a large batch that runs alone: with fewer, frames and commits are small and cost more. A
    /// second batch gets half as many, and so on.
    /// </summary>
    public const int BulkWrites = 384;

    /// <summary>
    /// Batches at a time that get a part of <see cref="BulkWrites"/>: those of an import. More would only lengthen the
    /// queues, so the others get as many as a small batch.
    /// </summary>
    public const int ParallelBulks = 3;

    /// <summary>Edits of one key that share a draft.</summary>
    public const int EditsTogether = 256;

    /// <summary>
    /// After this time a batch or a restore starts no more operations: each may take as long as a single call.
    /// </summary>
    public static readonly TimeSpan BatchTime = TimeSpan.FromSeconds(10);

    /// <summary>How long a call waits for room in the budgets, if its door waits at all.</summary>
    public static readonly TimeSpan RoomTimeout = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long a listing waits for a slot. With the time of the listing itself, that is less than a client's attempt.
    /// </summary>
    public static readonly TimeSpan ListWait = TimeSpan.FromSeconds(3);

    /// <summary>After this time no further compare-and-set is tried: clients commonly give up after 5 s.</summary>
    public static readonly TimeSpan EditTimeout = TimeSpan.FromSeconds(2.5);
}
