namespace OrleansKv;

/// <summary>
/// Carries messages between the nodes' Redis ports over the replicas' connections, without reading or storing them.
/// Each arrives at most once, and those from one node arrive in the order in which they were sent.
/// </summary>
internal interface IPeerMessages
{
    /// <summary>Sends a message to all peers that are reachable now, and collects their answers.</summary>
    /// <returns>The answers by node, without those that do not listen or fell silent.</returns>
    Task<IReadOnlyDictionary<string, byte[]>> AskAllAsync(byte[] message);

    /// <summary>Registers the handler that answers the messages of other nodes.</summary>
    /// <param name="answer">Called on the thread of a stream, so it must not block. An answer is not empty.</param>
    void Listen(Func<byte[], Task<byte[]>> answer);
}
