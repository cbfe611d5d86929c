using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Replicas;

/// <summary>
/// Holds back the requests of proposers while the replicas are aligned for a snapshot listing (rule R202). Unlike a
/// <see cref="CommitHold"/>, it lets catch-up commit. To the protocol, a held request is just a late message.
/// </summary>
internal sealed class HeldRequests(ReplicaQueue queue, ColdRequests cold)
{
    private static readonly ReplicaWork WakeUp = new(null, 0, new ReplyCallback(_ => { }), null) { Notice = () => { } };

    /// <summary>The held requests, oldest first. They still count toward the bytes of the writer's queue.</summary>
    private readonly Queue<ReplicaWork> _held = new();
    private volatile bool _isHolding;

    /// <summary>All requests that are held here, so that the writer can refuse them when it stops.</summary>
    public IEnumerable<ReplicaWork> All => _held;

    /// <summary>Starts to hold requests. The caller must arrange for <see cref="End"/> to be called.</summary>
    public void Begin() => _isHolding = true;

    /// <summary>Lets the writer commit the held requests. Any thread.</summary>
    public void End()
    {
        if (!_isHolding) return;
        _isHolding = false;
        queue.AddNotice(WakeUp);
    }

    /// <summary>Takes the next work item that can join a batch. Writer thread only.</summary>
    public bool TryTake(Queue<ReplicaWork> taken, out ReplicaWork work)
    {
        if (!_isHolding) return _held.TryDequeue(out work) || cold.TryTake(taken, out work);
        while (cold.TryTake(taken, out work))
        {
            if (work.IsCopy || work.Request is null) return true;
            _held.Enqueue(work);
        }
        return false;
    }
}
