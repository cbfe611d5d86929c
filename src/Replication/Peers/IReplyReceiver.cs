using OrleansKv.Consensus;

namespace OrleansKv.Replication.Peers;

/// <summary>
/// Receives the replies of acceptors. One object serves a whole round, whereas callbacks would cost two allocations per
/// replica and layer.
/// </summary>
internal interface IReplyReceiver
{
    /// <summary>Called exactly once for each request, on any thread. Must not block.</summary>
    void Receive(NodeId from, Reply reply);
}

/// <summary>Adapts a callback to a receiver, for requests that are too rare for the allocation to matter.</summary>
internal sealed class ReplyCallback(Action<Reply> callback) : IReplyReceiver
{
    public void Receive(NodeId from, Reply reply) => callback(reply);
}
