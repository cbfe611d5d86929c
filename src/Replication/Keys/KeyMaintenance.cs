using System.Collections.Immutable;
using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Policies;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Keys;

/// <summary>
/// The writes that background work makes to single keys: expiries, trims, repairs, and the release of abandoned locks.
/// This node proposes them itself, whichever node owns the key.
/// </summary>
internal sealed class KeyMaintenance(
    ReplicaSet replicas, OperationClock clock, StoreTime storeTime, ClockWait clockWait, Refusals refusals,
    OperationIdAllocator ids, ProposerFactory proposerFactory, LockResolver locks, PolicyReader policyReader,
    KeyOperations keys, LocalProposers proposers)
{
    /// <summary>Deletes the key's value if it has this expiry, which has passed (rule R25).</summary>
    internal async Task<Outcome> ExpireAsync(Key key, UnixTime overdue)
    {
        var (expiry, deadline) = (new ValueExpiry(ids.Next(), overdue), clock.Deadline);
        if (await clockWait.UntilKnownAsync(deadline) is not { } now) return Refusals.ClocksUnknown;
        var covered = await policyReader.WithPolicyAsync(key, expiry with { LastSentBy = new(now) }, deadline);
        return covered is null ? refusals.Unanswered : (await keys.StepAsync(key, covered, deadline)).Result;
    }

    /// <summary>Removes the revisions that the policy of the key no longer allows (rule R134).</summary>
    /// <param name="held">A summary of this replica's entry. Nothing is proposed unless it is due for a trim.</param>
    internal async Task TrimAsync(Key key, EntryHint held)
    {
        var deadline = clock.Deadline;
        if ((await policyReader.GetAsync(deadline))?.RuleOf(key) is not { } policy) return;
        var now = storeTime.Median.Earliest;
        if (held.TrimAt(policy) <= now) await keys.TryStepAsync(key, new HistoryTrim(policy, now), deadline);
    }

    /// <summary>Ends a long-held transaction lock for which no operation is waiting (rule R100).</summary>
    /// <returns>Whether the lock is gone.</returns>
    internal Task<bool> EndLockAsync(Key key, KeyLock held, bool mustEnd) =>
        locks.EndLockAsync(proposers, key, held.Execution, mustEnd);

    /// <summary>
    /// Proposes the key's entry again, so that every reachable replica stores it. Uses a new proposer, because one that
    /// already holds a term would only confirm the entry, and write nothing.
    /// </summary>
    public Task<bool> RepairAsync(Key key) => RepairAmongAsync(key, null);

    /// <summary>
    /// Proposes the entry of a key again, without adopting anything from replicas whose copies are known to be wrong
    /// (rule R55). They still store what is proposed.
    /// </summary>
    internal Task<bool> RepairAsync(Key key, IReadOnlyList<NodeId> disputed) => RepairAmongAsync(
        key, replicas.Through(link => disputed.Contains(link.Node) ? new DisputedLink(link) : link));

    private async Task<bool> RepairAmongAsync(Key key, ReplicaSet? among) =>
        (await proposerFactory.ProposeOnceAsync(key, null, clock.Deadline, among)).Result is Outcome.Committed;
}
