using OrleansKv.Consensus;
using OrleansKv.Consensus.Codec;
using OrleansKv.Consensus.Slots;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Retries;

namespace OrleansKv.Replication.Transactions;

/// <summary>
/// Decides the transactions of a group commit in order, each seeing the writes of the earlier ones, and collects the
/// writes in one commit record (rules R113 and R114). A member that is not decided or answered returns to the queue.
/// </summary>
/// <param name="locked">The entry of each key of the group.</param>
internal sealed class GroupDecision(
    OperationClock clock, StoreTime storeTime, ClockAgreement agreement, EarlierCommits earlierCommits,
    TransactionGroup group, Entry[] locked, PolicyTable policies)
{
    /// <summary>
    /// The encoded commit record while at most one transaction has writes; null if it must be encoded again.
    /// </summary>
    private Value? _record = SlotState.Empty;

    /// <summary>An upper bound for the size of the commit record.</summary>
    private int _bytes;

    /// <summary>The members that were decided. Their decisions count once the record is committed.</summary>
    public List<GroupMember> Decided { get; } = new(group.Members.Count);

    public Dictionary<Key, LockedWrite> Writes { get; } = [];

    public Value Record => _record ?? LockCodec.WriteRecord(Writes)!;

    /// <summary>The time for all decisions, in ms. Other nodes abort a group that holds its locks too long.</summary>
    private long Budget => clock.Timing.Suspicion / 10;

    /// <summary>Decides as many of the transactions as the time budget allows.</summary>
    /// <param name="extended">For a group of one, its plan with the additional keys; null if there are none.</param>
    public async ValueTask RunAsync(TransactionPlan? extended)
    {
        var began = clock.Now;
        foreach (var member in group.Members)
        {
            var start = clock.Now;
            if (start - began > Budget) return;
            if (clock.IsPast(member.Deadline) && group.Members.Count > 1) continue;
            try
            {
                if (await DecideAsync(member, extended ?? member.Plan) is { } result) member.SetResult(result);
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                // An earlier member's write, which may never commit, could be the cause. If so, retry this one alone.
                if (Writes.Count > 0) member.IsAlone = true;
                else member.SetException(e);
            }
            member.IsAlone |= clock.Now - start > Budget;
        }
    }

    /// <summary>Decides one transaction and adds its writes to the record, or leaves it for the next group.</summary>
    /// <returns>Its result, if that does not depend on the commit.</returns>
    private async ValueTask<Outcome?> DecideAsync(GroupMember member, TransactionPlan plan)
    {
        Entry[] chosen = [.. plan.Keys.Select(key => locked[group.IndexOf(key)])];
        var entries = Writes.Count == 0 ? chosen : [.. plan.Keys.Zip(chosen, Current)];
        // An earlier member has written a value that must expire first (rule R89).
        if (Writes.Count > 0 && entries.Any(storeTime.IsDue)) return null;
        if (entries.Sum(entry => (long)(entry.Value?.Bytes.Length ?? 0)) > plan.MaxValueBytes)
            return Writes.Count > 0 ? null : TransactionRules.TooMuchRead(plan);
        var states = TransactionRules.States(entries);

        // Look for an earlier attempt only in the chosen entries, because this group may never commit (rule R113).
        var (earlier, stamp) =
            await earlierCommits.FindAsync(plan, member.Stamp, chosen, states, member.Deadline);
        if (earlier is not null) return earlier;
        // The store's time is unknown, as after a pause. Leave the member for the next group, which waits for it.
        var median = storeTime.Median;
        if (!median.IsKnown || agreement.IsPremature(median)) return null;

        var decision = await plan.Decide(states, new(median.Latest));
        var writes = TransactionRules.Writes(plan, stamp, entries, decision, PolicyOf);
        foreach (var key in writes.Keys)
            if (!plan.Identity.Options.IsRestore && policies.Restores.RefusalOfWrite(key) is { } restoring)
                return restoring; // rule R176
        if (LockCodec.WriteRecord(writes) is not { } record)
            return Writes.Count > 0 ? null : TransactionPlan.TooMuchWritten;
        if (Writes.Count > 0 && _bytes + record.Bytes.Length > Limits.ValueBytes) return null;
        if (writes.Count > 0)
        {
            _record = Writes.Count == 0 ? record : null;
            _bytes += record.Bytes.Length;
        }
        foreach (var (key, write) in writes)
            Writes[key] = Writes.TryGetValue(key, out var last) ? Joined(last, write) : write;

        // Even a member without writes waits for the commit: it may have read those of earlier members (rule R114).
        Decided.Add(member);
        return null;
    }

    /// <summary>
    /// The key's entry after the group's writes so far. It records the operation id of only the last of those writes.
    /// </summary>
    private Entry Current(Key key, Entry entry) => Writes.TryGetValue(key, out var write)
        ? new(entry.Epoch, write.Change.Revision, write.Value, write.ExpiresAt, entry.Since, [write.Change])
        : entry;

    /// <summary>
    /// The history policy to record with the write of a key. A locked key's history cannot change, so the same policy
    /// still applies when the lock is released.
    /// </summary>
    /// <returns>Null if the key has no history, and gets none.</returns>
    private HistoryRule? PolicyOf(Key key)
    {
        var entry = locked[group.IndexOf(key)];
        var policy = HistoryRules.RuleOf(entry, policies.RuleOf(key))!;
        return policy.Keeps || entry.History is not null ? policy : null;
    }

    private static LockedWrite Joined(LockedWrite first, LockedWrite next) => next with
    {
        Before = first.Before.Add(first.Change),
        ValuesBefore = next.Policy is null ? [] : [.. first.ValuesBefore, first.Written],
        LogRevision = Math.Max(first.LogRevision, next.LogRevision),
    };
}
