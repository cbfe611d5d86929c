namespace OrleansKv;

/// <summary>
/// Messages between the Redis ports of the nodes, which the replicas carry and neither read nor store. Each arrives at
/// most once, and those of one node in the order of the calls.
/// </summary>
public interface IPeerMessages
{
    /// <summary>Sends to the nodes that are reachable now.</summary>
    /// <returns>The answers by node, without those that do not listen or fell silent.</returns>
    Task<IReadOnlyDictionary<string, byte[]>> AskAllAsync(byte[] message);

    /// <summary>Registers the handler that answers the messages of other nodes.</summary>
    /// <param name="answer">Called on the thread of a stream, so it must not block. An answer is not empty.</param>
    void Listen(Func<byte[], Task<byte[]>> answer);
}
