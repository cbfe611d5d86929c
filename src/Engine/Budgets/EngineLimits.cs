namespace OrleansKv.Engine;

/// <summary>The fixed limits of the engine. They apply to every client interface and cannot be configured.</summary>
internal static class EngineLimits
{
    /// <summary>
    /// The maximum number of concurrent listings; further ones wait. Each may hold slightly more than
    /// <see cref="Limits.PageBytes"/> of values.
    /// </summary>
    public const int ParallelLists = 16;

    /// <summary>
    /// The maximum number of queued listings: about as many as a node serves within <see cref="ListWait"/>.
    /// </summary>
    public const int WaitingLists = 2048;

    /// <summary>
    /// How many lock and membership renewals an overloaded node still admits concurrently. At 0.5 s each, that keeps
    /// about 2,000 locks alive with the default time to live.
    /// </summary>
    public const int UrgentRequests = 256;

    /// <summary>The size, in bytes, of the chunks in which a response is sent.</summary>
    public const int SentAtATime = 64 * 1024;

    /// <summary>
    /// The memory, in bytes, that a request or watch event may use even when its memory budget is exhausted.
    /// </summary>
    public const int SmallValue = 16 * 1024;

    /// <summary>
    /// The output, in bytes, that any connection may hold without charging a budget. It is small, because it is
    /// multiplied by the connection limit.
    /// </summary>
    public const int FreeOutput = 2 * 1024;

    /// <summary>
    /// The bounds, in seconds, of the time that a client gets to receive <see cref="SentAtATime"/> bytes, whatever
    /// minimum rate is configured. They ensure that a client that stops reading is disconnected within a minute.
    /// </summary>
    public const int MinSendSeconds = 5;

    /// <inheritdoc cref="MinSendSeconds"/>
    public const int MaxSendSeconds = 20;

    /// <summary>
    /// The seconds that a client gets to receive or send <see cref="SentAtATime"/> bytes while more than half of the
    /// request memory, or of the allowed listings, is in use. This keeps slow clients from tying up more than half.
    /// </summary>
    public const int ScarceSeconds = 1;

    /// <summary>
    /// The number of concurrent writes for a large batch that runs alone. With fewer, network frames and commits are
    /// small and cost more. A second batch gets half as many, and so on.
    /// </summary>
    public const int BulkWrites = 384;

    /// <summary>
    /// How many concurrent batches get a share of <see cref="BulkWrites"/>: as many as an import sends. More would only
    /// lengthen the queues, so further batches run with the concurrency of a small batch.
    /// </summary>
    public const int ParallelBulks = 3;

    /// <summary>The maximum number of waiting edits of one key that are combined into one write.</summary>
    public const int EditsTogether = 256;

    /// <summary>
    /// The time after which a batch or restore starts no more operations, since each may take a whole call timeout.
    /// </summary>
    public static readonly TimeSpan BatchTime = TimeSpan.FromSeconds(10);

    /// <summary>How long a call waits for capacity before it is refused, on the interfaces that wait at all.</summary>
    public static readonly TimeSpan RoomTimeout = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long a listing waits for its turn. The wait and the listing together must fit within a client's timeout for
    /// one attempt.
    /// </summary>
    public static readonly TimeSpan ListWait = TimeSpan.FromSeconds(3);

    /// <summary>
    /// How long an edit, a push or a long script may wait before no further attempt is made, and how long the commands
    /// of a Redis transaction may run. Clients commonly give up after 5 s.
    /// </summary>
    public static readonly TimeSpan EditTimeout = TimeSpan.FromSeconds(2.5);
}
