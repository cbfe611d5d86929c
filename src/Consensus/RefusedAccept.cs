namespace OrleansKv.Consensus;

/// <summary>
/// Collects the late replies to an accept that failed. If all replicas rejected it, nothing was stored, so its changes
/// count as never proposed (rule R16).
/// </summary>
internal sealed class RefusedAccept(long round, Batch batch, Tally answers)
{
    private bool _isStored;

    public long Round => round;

    public void Add(NodeId from, Reply reply)
    {
        if (!answers.Add(from, false)) return;

        // After a clear, a replica refuses even the duplicate of an accept that it has stored.
        _isStored |= !Proposer.IsRefusal(reply) || reply is Reply.StaleEpoch;
        if (!_isStored && answers.IsComplete) batch.MarkRefused();
    }
}
