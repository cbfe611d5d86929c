using OrleansKv.Consensus;
using OrleansKv.Replication.Operations.Context;
using OrleansKv.Replication.Operations.Reads;

namespace OrleansKv.Replication.Operations.Proposing;

/// <summary>
/// Reads and changes through proposers. An overdue entry expires first, by a chosen tombstone.
/// </summary>
public sealed class KeyOperations(ClusterContext cluster, IProposer proposer)
{
    internal static readonly WriteResult ClocksUnknown =
        new WriteResult.NotApplied("The clocks of a majority of the nodes are not known yet.");

    public async Task<WriteResult> ChangeAsync(Key key, Change change, Deadline deadline)
    {
        if (await cluster.WaitForClocksAsync(deadline) is not { } now) return cluster.Refusals.Explain(ClocksUnknown);
        cluster.Agreement.NoteStamp(change.Fence?.Mark.Milliseconds ?? 0, now);
        change = Stamped(change, now).ExpiringFrom(new(now));
        if (await cluster.WithPolicyAsync(key, change, deadline) is not { } covered) return cluster.Refusals.Unanswered;
        change = covered;
        var usesLog = UsesLog(key, change);
        for (Entry[] seen = []; ;)
        {
            if (usesLog && (change.Log is null || (seen is [var entry] && change.Log.IsBehind(entry))))
            {
                if (await cluster.GetRetryLogAsync([change], seen, deadline) is not { } log)
                    return cluster.Refusals.Unanswered;
                change = cluster.RetryLog.LookUp(log, change);
                if (log.Lacks(change))
                    return cluster.RetryLog.Counted(
                        await FindAsync(key, change, deadline) ?? cluster.Refusals.NoRoom ?? cluster.RetryLog.Full);
            }
            change = cluster.RetryLog.WithoutDoubtfulDate(change);
            if (change.BuildsOnValue) change = change with { ProposedAt = new(cluster.StoreTime.Median.Earliest) };
            var proposed = await proposer.ProposeAsync(key, change, deadline).OffScheduler();
            var (result, chosen) = proposed;
            if (result is WriteResult.NotApplied { Cause: Cause.RetryLogIsBehind }) seen = [chosen!];
            else if (result is WriteResult.Unknown { IsForgotten: true } && usesLog && change.IsRetry)
            {
                // The log does not know of this clear, which may have taken the change's own accept.
                if (change.Log!.Epoch < chosen!.Epoch) return result;
                if (await EarlierAttempts.FindAsync(cluster, key, change, chosen, deadline) is { } earlier)
                    return earlier;
                change = change with { AbsentUpTo = chosen.Revision };
            }
            else if (result is WriteResult.InsufficientStorage && (change.IsRetry || change.Fingerprint != 0))
                return await FindAsync(key, change, deadline) ?? result;
            else if (OverdueEntry(proposed) is { } overdue) await ExpireAsync(key, overdue, deadline);
            else if (!result.MetOverdue()) return result;
        }
    }

    /// <summary>The chosen entry, whatever its lock and its expiry; without a write if the replicas agree.</summary>
    /// <returns>Null if no majority answered in time.</returns>
    internal async Task<ProvenEntry?> ChosenAsync(Key key, Deadline deadline) =>
        await QuorumRead.RunAsync(cluster, key, deadline) ?? (await proposer.ProposeAsync(key, null, deadline)).Proven;

    /// <summary>A step of a transaction. An overdue value expires before it is locked (rule R89).</summary>
    /// <param name="step">Null: reads the chosen entry, whatever its lock and its expiry.</param>
    public async Task<Proposed> StepAsync(Key key, LockStep? step, Deadline deadline)
    {
        if (step is null) return await proposer.ProposeAsync(key, null, deadline).OffScheduler();
        while (true)
        {
            if (step is LockStep.Take take) step = take with { ProposedAt = new(cluster.StoreTime.Median.Earliest) };
            var proposed = await proposer.StepAsync(key, step, deadline).OffScheduler();
            if (OverdueEntry(proposed) is { } overdue) await ExpireAsync(key, overdue, deadline);
            else if (!proposed.Result.MetOverdue()) return proposed;
        }
    }

    /// <summary>Reads with proof: a confirm of the term, or an identity change.</summary>
    public async Task<ReadResult> ReadAsync(Key key, Deadline deadline)
    {
        var proposed = await proposer.ProposeAsync(key, null, deadline);
        if (proposed.Entry is { Lock: not null } locked)
        {
            var visible = await LockResolver.VisibleAsync(cluster, key, locked, deadline, async () =>
                (await proposer.ProposeAsync(key, null, deadline)).Proven);
            if (visible is null) return new ReadResult.Unavailable(Refusals.NoAnswer);
            proposed = proposed with { Entry = visible.Entry };
        }
        return proposed.Result switch
        {
            WriteResult.Committed =>
                await ResultOrExpireAsync(key, proposed.Entry, deadline) ?? await ReadAsync(key, deadline),
            WriteResult.NotApplied lost => new ReadResult.Unavailable(lost.Reason),
            _ => new ReadResult.Unavailable(Refusals.NoAnswer),
        };
    }

    /// <summary>The result of a read that found a chosen entry, and has seen through its lock.</summary>
    /// <returns>Null if it was overdue, and another change came before its expiry: read again.</returns>
    public async ValueTask<ReadResult?> ResultOrExpireAsync(Key key, Entry? entry, Deadline deadline)
    {
        if (entry is null || !cluster.StoreTime.IsDue(entry)) return ResultOf(entry, confirmed: true);
        return await ExpireAsync(key, entry, deadline) switch
        {
            WriteResult.Committed => new ReadResult.Absent(),
            WriteResult.ConditionFailed => null,
            _ => new ReadResult.Unavailable(Refusals.NoAnswer),
        };
    }

    /// <summary>The tombstone keeps the expiry, by which a watcher distinguishes expiry from deletion.</summary>
    public static Change Expiry(ClusterContext cluster, Entry overdue) =>
        Change.Delete(cluster.Ids.Next(), overdue.Revision) with { Expiry = new(overdue.ExpiresAt), IsBulk = true };

    public static ReadResult ResultOf(Entry? entry, bool confirmed)
    {
        if (entry?.Value is not { } value) return new ReadResult.Absent();
        DateTimeOffset? expires = entry.ExpiresAt == 0
            ? null
            : DateTimeOffset.FromUnixTimeMilliseconds(entry.ExpiresAt);
        return new ReadResult.Found(value, entry.Revision, expires, confirmed);
    }

    /// <summary>A change that names a revision cannot be applied twice, and no client changes a vital key.</summary>
    private static bool UsesLog(Key key, Change change) =>
        !key.IsVital && (change.IsRetry || change.Condition.Kind != ConditionKind.Revision);

    /// <summary>A change that cannot be applied now still gets the result of an earlier attempt (rule R109).</summary>
    private async Task<WriteResult?> FindAsync(Key key, Change change, Deadline deadline) =>
        await ChosenAsync(key, deadline) is { } read
            ? await EarlierAttempts.FindAsync(cluster, key, change, EarlierAttempts.EntryOf(read), deadline)
            : cluster.Refusals.Unanswered;

    /// <summary>Notes that the change has been sent by now (rule R60).</summary>
    private static Change Stamped(Change change, long now) => change with { LastSentBy = new(now) };

    /// <summary>
    /// Handles a condition that was judged on an overdue entry: the entry expires first, then the condition is judged
    /// again.
    /// </summary>
    private Entry? OverdueEntry(Proposed proposed) =>
        proposed is { Result: WriteResult.ConditionFailed, Entry: { } entry }
        && cluster.StoreTime.IsDue(entry)
            ? entry
            : null;

    private async Task<WriteResult> ExpireAsync(Key key, Entry overdue, Deadline deadline) =>
        await cluster.WaitForClocksAsync(deadline) is not { } now ? ClocksUnknown
        : await cluster.WithPolicyAsync(key, Stamped(Expiry(cluster, overdue), now), deadline) is { } expiry
            ? (await proposer.ProposeAsync(key, expiry, deadline)).Result
            : cluster.Refusals.Unanswered;
}
