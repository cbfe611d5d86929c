using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Retries;

namespace OrleansKv.Replication.Routing;

/// <summary>
/// Sends a client's change to the owner of its key, and applies it at most once even if that owner fails (rules R68 to
/// R70). Each dispatch carries a fence: the highest term that may apply it. If no outcome comes back, this node moves
/// the key to a term above the fence, looks for the change's id, and dispatches again only if the change was not
/// applied.
/// </summary>
internal sealed class ChangeDispatcher(
    INodeState role, ReplicaSet replicas, ITermSource terms, OperationClock clock, StoreTime storeTime,
    RetryDates retryDates, EarlierAttempts earlierAttempts, KeyOwners owners, OwnerClient ownerClient,
    RetryGuard retries)
{
    /// <summary>
    /// How far a fence lies above the highest ballot counter that a proposer has reported. A smaller margin would be
    /// overtaken more often, which costs the changes in flight a round trip. A larger one would use up more counters
    /// each time a fence is closed.
    /// </summary>
    internal const long Reach = 1 << 16;

    /// <summary>Milliseconds before another try at closing a fence through this node's own proposer.</summary>
    private const int Pause = 10;

    /// <summary>
    /// The highest ballot counter that a proposer has reported. Races are harmless: any value gives a safe fence.
    /// </summary>
    private long _counter;
    /// <summary><see cref="RunAsync"/> as a delegate.</summary>
    public ChangeRoute Route => field ??= RunAsync;

    /// <summary>Dispatches a change until it has an outcome, or its time is up.</summary>
    /// <param name="deadline">No dispatch begins after it; one more round may be spent on the outcome.</param>
    public async Task<Outcome> RunAsync(Key key, Change change, Deadline deadline)
    {
        // A retry is recorded in the retry log before it is applied, so that a delayed first attempt is recognized
        // (rule R104). If that fails, as it may at a non-voter, the node that proposes the change tries again.
        if (change.IsRetry && !key.IsClusterMetadata) await retries.NoteAsync([change], Route, deadline);
        // Recheck the time of the first attempt: a node that was cut off may only now have learned of a clock jump
        // (rule R148).
        change = retryDates.WithoutDoubtfulDate(change);
        var epoch = ClearEpochs.Of(key, terms.Epoch);
        var failed = default(NodeSet);
        while (true)
        {
            var owner = owners.OwnerOf(key, failed);
            var sentAt = clock.Now;
            var fence = NewFence(epoch);
            var result = await ownerClient.ChangeAsync(owner, key, new Dispatch(change, fence), deadline);
            // If a proposer of this node has found no majority in time, more rounds would not either.
            var isOutOfTime = clock.IsPast(deadline) && owner == replicas.Self;
            // An owner that has been silent until the deadline would not answer an outcome lookup in the one remaining
            // round.
            if (clock.IsPast(deadline) && result is Outcome.Unknown { Cause: Cause.OwnerSilent })
                failed = failed.With(owner);

            // The dispatch may have been applied, or may still be. Sending another now could apply the change twice.
            if (result is Outcome.Unknown unknown && !isOutOfTime && CanResolve(change, unknown))
                (result, failed) = await CloseFenceAsync(new(key, change, fence, sentAt, unknown), failed, deadline);

            // Dispatch again only after a fence report, which proves that this dispatch was not applied and never will
            // be (rule R68).
            if (result is not Outcome.Fenced report) return result;
            Volatile.Write(ref _counter, Math.Max(Volatile.Read(ref _counter), report.Counter));
            if (clock.IsPast(deadline)) return new Outcome.NotApplied(Refusals.NoAnswer);
            epoch = report.Epoch;
        }
    }

    /// <summary>
    /// Dispatches first attempts of changes of different keys once, with one message to each owner (rule R210).
    /// </summary>
    /// <returns>The outcomes, in the same order; null for a change that was not applied, and never will be.</returns>
    public async Task<Outcome?[]> RunManyAsync(IReadOnlyList<(Key Key, Change Change)> all, Deadline deadline)
    {
        var outcomes = new Outcome?[all.Count];
        var sentAt = clock.Now;
        var fence = NewFence(terms.Epoch);
        await Task.WhenAll(Enumerable.Range(0, all.Count)
            .Where(i => all[i] is { Change.IsRetry: false, Key.IsClusterMetadata: false })
            .GroupBy(i => owners.OwnerOf(all[i].Key))
            .Select(own => DispatchAsync(own.Key, [.. own])));
        return outcomes;

        Fence FenceOf(Key key) => fence with { Epoch = ClearEpochs.Of(key, fence.Epoch) };

        async Task DispatchAsync(NodeId owner, int[] own)
        {
            var dispatches = Array.ConvertAll(own, i => (all[i].Key, new Dispatch(all[i].Change, FenceOf(all[i].Key))));
            var results = await ownerClient.ChangeManyAsync(owner, dispatches, deadline);
            foreach (var (i, result) in own.Zip(results)) outcomes[i] = result;
            await Task.WhenAll(own.Where(i => outcomes[i] is Outcome.Unknown).Select(i => ResolveAsync(owner, i)));
        }

        // The change may have been applied, or may still be. Only a fence report proves that it can be sent again.
        async Task ResolveAsync(NodeId owner, int i)
        {
            var (key, change) = all[i];
            var unknown = (Outcome.Unknown)outcomes[i]!;
            var failed = clock.IsPast(deadline) && unknown.Cause == Cause.OwnerSilent ? NodeSet.Of(owner) : default;
            var (found, _) = await CloseFenceAsync(new(key, change, FenceOf(key), sentAt, unknown), failed, deadline);
            outcomes[i] = found is Outcome.Fenced ? null : found;
        }
    }

    private Fence NewFence(long epoch) =>
        new(Volatile.Read(ref _counter) + Reach, epoch, new(Math.Max(1, storeTime.Median.Earliest)));

    /// <summary>
    /// Whether <see cref="CloseFenceAsync"/> may resolve an unknown outcome. Closing the fence shows only what became
    /// of this dispatch, so it must not be used if the outcome may concern another attempt by the client.
    /// </summary>
    /// <remarks>
    /// A timeout or a lost answer concerns this dispatch. "Forgotten" has three causes in <c>Batch.Decide</c>, and the
    /// result does not say which, so the change itself must exclude the last two:
    /// <list type="number">
    /// <item>The proposer sent this dispatch in an accept, and the entry has since dropped the ids of those revisions
    /// (rule R16). This is the case that closing the fence resolves.</item>
    /// <item>The change is a retry, and the known ids do not reach back to its first attempt (rule R60). That needs
    /// <see cref="Change.IsRetry"/>. The owner may also have set that from the retry log, which
    /// <see cref="CloseFenceAsync"/> checks.</item>
    /// <item>An attempt was applied, but the value that it returned was not kept (rule R18). That needs an operation
    /// that returns a value. It can concern another attempt if the id is the client's, as a fingerprint
    /// indicates.</item>
    /// </list>
    /// </remarks>
    private static bool CanResolve(Change change, Outcome.Unknown unknown) => !unknown.IsForgotten
        || (!change.IsRetry && (change.Fingerprint == 0 || change.Operation.Returns != Returns.Value));

    /// <summary>
    /// Resolves a dispatch whose outcome is unknown: closes its fence, so that it cannot be applied later, and then
    /// finds out whether it was applied already (rule R69).
    /// </summary>
    /// <returns>
    /// The outcome, which carries a fence report if the dispatch was not applied and never will be; and the nodes that
    /// have failed so far.
    /// </returns>
    private async Task<(Outcome, NodeSet)> CloseFenceAsync(LostDispatch lost, NodeSet failed, Deadline deadline)
    {
        var fence = lost.Fence;

        // If the retry log lists this change, the unknown outcome may concern another attempt, which this fence does
        // not cover.
        if (lost.Unknown.IsForgotten && await retries.MayBeNotedAsync(lost.Change, deadline))
            return (lost.Unknown, failed);
        // A proposer that reports "forgotten" will not propose the dispatch again, so the lookup can use any term.
        var closing = fence with { Counter = lost.Unknown.IsForgotten ? 0 : fence.Counter };
        var lookup = new OutcomeLookup(lost.Change.Id, lost.Change.Fingerprint, closing);

        // A known outcome is worth one round beyond the deadline, but only while a majority is reachable.
        var end = deadline.NotBefore(clock.RoundEnd);
        while (!clock.IsPast(replicas.ReachesMajority ? end : deadline) && !role.IsOutside)
        {
            var owner = owners.OwnerOf(lost.Key, failed);
            var answer = await ownerClient.ChangeAsync(owner, lost.Key, lookup, end);

            // The entry has the id, so the change was applied. "Forgotten" means that its returned value is gone.
            if (answer is Outcome.Committed or Outcome.Unknown { IsForgotten: true }) return (answer, failed);
            if (answer is Outcome.Fenced report)
            {
                // A missing id is final only under a term above the fence. Under a lower one, the lost dispatch could
                // still be chosen, and the next one would apply the change twice (rule R69).
                if (report.Counter > closing.Counter) return (await JudgeAsync(lost, fence, report, end), failed);
                continue;
            }

            // The lookup failed. Any node can close the fence, so the next owner is asked.
            if (owner != replicas.Self) failed = failed.With(owner);
            else await clock.PauseAsync(Pause, CancellationToken.None);
        }
        return (lost.Unknown, failed);
    }

    /// <summary>
    /// Finds out whether a dispatch was applied before its fence was closed, when the entry lacks its id. The ids that
    /// the entry has dropped are searched at the replicas.
    /// </summary>
    private async Task<Outcome> JudgeAsync(LostDispatch lost, Fence fence, Outcome.Fenced report, Deadline deadline)
    {
        // A clear removes all operation ids of a key. So does erasing its tombstone, which is possible after the grace
        // period.
        if (report.Epoch != fence.Epoch) return Outcome.Forgotten;
        if (clock.Now - lost.SentAt >= clock.Timing.Grace) return lost.Unknown;
        // If the clocks jumped meanwhile, a node that has not noticed may have mistaken the id's timestamp for a future
        // one, and lowered it. The search must then go all the way back (rule R151).
        if (retryDates.MayHaveStepped(clock.Now - lost.SentAt))
            fence = fence with { Mark = Change.SentLongAgo };
        var query = new IdQuery(lost.Key, lost.Change.Id, lost.Change.Fingerprint, fence.Mark, report.Horizon);
        var (result, horizon) = await earlierAttempts.RecallAsync(query, deadline);

        // "Not applied" is certain only if the search covered every id back to the time in the fence. Otherwise the id
        // could be among those that are lost.
        return result ?? (horizon.Covers(fence.Mark) ? report : Outcome.Forgotten);
    }

    /// <summary>A dispatch whose outcome is unknown.</summary>
    /// <param name="SentAt">When the dispatch was sent, on <see cref="OperationClock.Now"/>.</param>
    private sealed record LostDispatch(Key Key, Change Change, Fence Fence, long SentAt, Outcome.Unknown Unknown);
}
