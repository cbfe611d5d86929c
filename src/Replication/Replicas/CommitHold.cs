namespace OrleansKv.Replication.Replicas;

/// <summary>
/// A pause of the replica's writer between two commits, during which a backup takes snapshots of other replicas (rule
/// R79). The replica still answers reads.
/// </summary>
/// <param name="began">Called on the writer thread when the pause begins. It must arrange for the pause to end.</param>
internal sealed class CommitHold(Replica replica, ReplicaQueue queue, Action<CommitHold> began)
{
    private volatile bool _isOver;
    private long _commits;

    /// <summary>Whether no commit has begun since the hold began, even if it is over (rule R80).</summary>
    public bool IsUnbroken => replica.CommitsBegun == _commits;

    public void End()
    {
        if (_isOver) return;
        _isOver = true;
        queue.Wake();
    }

    /// <summary>Called by the writer; returns when the hold is over, or the replica is closed.</summary>
    public void Wait()
    {
        _commits = replica.CommitsBegun;
        began(this);
        queue.SleepUntil(() => _isOver);
    }
}
