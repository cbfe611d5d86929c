namespace OrleansKv.TestingHost.Faults;

/// <summary>One attempt of a client's write, batch or transaction, as it arrives at a node.</summary>
/// <param name="Keys">
/// The keys that it asks to change, without the name of their application. A job stands for its queue's prefix.
/// </param>
/// <param name="Id">The same in all attempts of a call; null if the client gave none.</param>
/// <param name="IsRetry">
/// Whether the client repeats it after a lost answer. A new call with the same idempotency key is no retry.
/// </param>
/// <param name="Body">Contains the new value, at least if the key is that of a lock.</param>
internal sealed record IncomingWrite(string[] Keys, string? Id, bool IsRetry, ReadOnlyMemory<byte> Body = default)
{
    /// <summary>Whether it claims a job. It may then wait for minutes, and changes nothing if it gets no job.</summary>
    public bool IsClaim { get; init; }
}

/// <summary>What a node has done with a write.</summary>
/// <param name="Changed">The keys whose changes were committed.</param>
/// <param name="Answered">The keys that count for LoseAnswers: over HTTP, all keys of a successful request.</param>
internal sealed record ServedWrite(string[] Changed, string[] Answered);

/// <summary>The response that a client gets to its write, depending on the injected faults.</summary>
internal enum Delivery
{
    /// <summary>The answer of the node.</summary>
    Answer,

    /// <summary>No answer, so a .NET client retries.</summary>
    Nothing,

    /// <summary>An error in response to a retry, which makes a .NET client give up with an unknown outcome.</summary>
    Refusal,
}
