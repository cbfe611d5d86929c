using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Proposing;

namespace OrleansKv.Replication.Keys;

/// <summary>Carries out many changes that were routed to this node as the owner of their keys (rule R210).</summary>
internal sealed class BulkChanges(KeyOperations keys, OwnShare share, BulkProposer proposer)
{
    /// <returns>The outcomes, in the same order; null for a change that was not proposed, and never will be.</returns>
    public async Task<Outcome?[]> RunAsync(IReadOnlyList<(Key Key, Dispatch Dispatch)> all, Deadline deadline)
    {
        await share.AwaitTermAsync(deadline);
        var attempts = new (Key, ChangeAttempt?)[all.Count];
        foreach (var (i, (key, (change, fence))) in all.Index())
        {
            var (attempt, refusal) = await keys.PrepareAsync(key, change, deadline, fence);

            // A refusal is rare, and usually concerns all keys. The changes get it when they are sent one by one.
            if (refusal is not null) return new Outcome?[all.Count];

            // The retry log may have shown that this first attempt was overtaken by its retry (rule R105).
            attempts[i] = (key, attempt.Change.IsRetry ? null : attempt);
        }
        return await proposer.ProposeAsync(attempts, deadline).OffScheduler();
    }
}
