namespace OrleansKv.Engine;

/// <summary>What a request asks of the node's budgets. Each front end describes its requests in these terms.</summary>
internal readonly record struct Demand
{
    /// <summary>A request that writes nothing.</summary>
    public static Demand Read => new() { IsRead = true };

    /// <summary>
    /// The running commands of one Redis connection, which count as one request. Whether a command writes is known only
    /// once it runs, so each write waits for its capacity then (<see cref="FrontEndRules.WaitsForRoom"/>).
    /// </summary>
    public static Demand Pipeline => default;

    public bool IsRead { get; private init; }

    /// <summary>The declared body length of a write; null if the request needs no write capacity.</summary>
    public long? WriteBytes { get; private init; }

    /// <summary>Whether the body is already in memory, and so is charged now rather than while it is read.</summary>
    public bool HasArrived { get; init; }

    /// <summary>
    /// Whether the request keeps a lock or a silo alive (<see cref="UrgentKeys"/>), and so may use a reserve.
    /// </summary>
    public bool IsUrgent { get; init; }

    /// <summary>
    /// Whether the call comes from an embedded client, and is subject only to the memory budget. That client bounds its
    /// own calls in flight, and their latency mostly reflects the application's thread pool, which a lower limit would
    /// not relieve.
    /// </summary>
    public bool IsEmbedded { get; init; }

    public static Demand Write(long bytes) => new() { WriteBytes = bytes };
}
