using OrleansKv.Consensus;
using OrleansKv.Consensus.Slots;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Operations;

/// <summary>What an operation does about the lock of a transaction that it meets (rules R95 and R97).</summary>
internal static class ForeignAttempts
{
    /// <summary>Between two quorum reads of a slot, in milliseconds: usually its accept is in flight.</summary>
    private static readonly int[] Pauses = [2, 8];

    /// <summary>
    /// Asks the attempt's own node to abort it: that node holds the term of the slot, and releases all its keys. If the
    /// request is lost, the waiter aborts the attempt by its age.
    /// </summary>
    public static void Wound(ClusterContext cluster, SlotAttempt attempt)
    {
        if (attempt.Node == cluster.Self) cluster.Transactions.Wound(attempt);
        else LinkOf(cluster, attempt)?.Send(new PeerRequest.Wound(attempt), _ => { });
    }

    /// <summary>
    /// Releases the lock if its attempt is decided. An open one of a suspected node is aborted first.
    /// </summary>
    /// <param name="mustEnd">So is any other open one.</param>
    /// <returns>Whether the lock is gone.</returns>
    public static async Task<bool> EndLockAsync(
        ClusterContext cluster, IProposer proposer, Key key, SlotAttempt attempt, bool mustEnd)
    {
        var slot = await ShareReadAsync(cluster, attempt, cluster.Clock.Deadline);
        if (slot?.IsOpen(attempt) is true && (mustEnd || LinkOf(cluster, attempt) is not { IsReachable: true }))
            slot = await ProposeAsync(
                cluster, attempt, Decision(cluster, attempt, SlotState.Empty), cluster.Clock.Deadline);
        if (slot is null || slot.IsOpen(attempt)) return false;
        var released = await proposer.StepAsync(key, slot.ReleaseOf(attempt, key), cluster.Clock.Deadline);
        return released.Result is WriteResult.Committed;
    }

    /// <summary>
    /// What a get shows of a chosen entry, which may be locked (rule R97). It is not checked for expiry.
    /// </summary>
    /// <param name="again">Reads the chosen entry once more.</param>
    /// <returns>Null if there is no proof.</returns>
    public static async Task<ProvenEntry?> VisibleAsync(
        ClusterContext cluster, Key key, Entry locked, Deadline deadline, Func<Task<ProvenEntry?>> again)
    {
        var attempt = locked.Lock!.Attempt;
        if (await ShareReadAsync(cluster, attempt, deadline) is not { } slot) return null;
        if (slot.IsOpen(attempt)) return new(locked);
        return slot.Resolve(key, locked) is var after && after.Revision != locked.Revision ? new(after) : await again();
    }

    /// <summary>The compare-and-set that commits an attempt, or with an empty record aborts it (rule R91).</summary>
    public static Change Decision(ClusterContext cluster, SlotAttempt attempt, Value record) =>
        Change.Set(cluster.Ids.Next(), record, Condition.At(attempt.Revision));

    /// <summary>
    /// The operations that meet the locks of one attempt share the next read of its slot: it may have a thousand keys,
    /// and a record of megabytes. A read that is already under way could be too old (rule R97).
    /// </summary>
    private static async Task<SlotState?> ShareReadAsync(ClusterContext cluster, SlotAttempt attempt, Deadline deadline)
    {
        var (readers, reader) = (cluster.Transactions.Readers, new SlotReader());
        using var limit = cluster.Clock.At(deadline, () => reader.TrySetResult(null));
        if (readers.Add(attempt, reader))
            _ = readers.RunAsync(attempt, async round =>
            {
                var slot = await ReadAsync(cluster, attempt, cluster.Clock.Deadline).OffScheduler();
                round.ForEach(one => one.TrySetResult(slot));
            });
        return await reader.Task;
    }

    /// <returns>Null if no majority answered in time.</returns>
    private static async Task<SlotState?> ReadAsync(ClusterContext cluster, SlotAttempt attempt, Deadline deadline)
    {
        for (var turn = 0; ; turn++)
        {
            if (await QuorumRead.RunAsync(cluster, attempt.SlotKey, deadline) is { } read)
                return SlotState.Of(read.Entry);
            if (turn == Pauses.Length) return await ProposeAsync(cluster, attempt, null, deadline);
            await Task.Delay(TimeSpan.FromMilliseconds(Pauses[turn]), cluster.Time);
        }
    }

    private static async Task<SlotState?> ProposeAsync(
        ClusterContext cluster, SlotAttempt attempt, Change? change, Deadline deadline)
    {
        using var proposer = new KeyProposer(attempt.SlotKey, cluster);
        return (await proposer.ProposeAsync(change, deadline)).Entry is { } chosen ? SlotState.Of(chosen) : null;
    }

    private static IReplicaLink? LinkOf(ClusterContext cluster, SlotAttempt attempt) =>
        cluster.Replicas.Links.FirstOrDefault(link => link.Node == attempt.Node);
}
