using System.Diagnostics;
using OrleansKv.Replication.Clocks;

namespace OrleansKv.Replication.Transactions;

/// <summary>
/// Batches this node's transactions into group commits (rule R112). Only one group at a time locks a given key;
/// transactions that arrive meanwhile form the next group. A transaction without conflicts starts immediately, and none
/// overtakes an earlier one that waits for the same key.
/// </summary>
/// <param name="execution">Runs one execution for a group, and gives some or all of its members their results.</param>
/// <param name="outOfTime">The result for a transaction that misses its deadline or may not be retried.</param>
internal sealed class TransactionQueue(
    OperationClock clock, Func<TransactionGroup, Task> execution, Func<Outcome> outOfTime)
{
    private readonly Lock _gate = new();

    /// <summary>
    /// The waiting transactions, oldest first. The engine's limits on requests bound the list. Guarded by the lock,
    /// like the two sets.
    /// </summary>
    private readonly List<GroupMember> _waiting = [];

    /// <summary>The keys of the running groups.</summary>
    private readonly HashSet<Key> _busy = [];

    /// <summary>The keys of the waiting transactions.</summary>
    private readonly HashSet<Key> _wanted = [];

    /// <summary>The keys of the last transaction that ran alone.</summary>
    private IReadOnlyList<Key> _lastKeys = [];
    private int _count;

    /// <summary>The number of transactions that run or wait.</summary>
    public int Count => Volatile.Read(ref _count);

    public async Task<Outcome?> RunAsync(GroupMember member)
    {
        var arrived = clock.Now;
        bool waits, isIsolated;
        lock (_gate)
        {
            waits = IsBlocked(member);
            if (waits && member.Plan.Sharing == Sharing.Optional) return outOfTime();
            if (waits) _waiting.Add(member);
            var isAlone = _busy.Count == 0 && !waits;
            (waits ? _wanted : _busy).UnionWith(member.Plan.Keys);
            isIsolated = isAlone && !_busy.Overlaps(_lastKeys);
            if (isAlone) _lastKeys = member.Plan.Keys;
        }
        using var limit = !waits ? null : clock.At(member.Deadline, () => Reschedule(null, []));
        Interlocked.Increment(ref _count);
        try
        {
            if (!waits) _ = RunAsync(new TransactionGroup(member) { IsIsolated = isIsolated });
            var result = await member.Task;

            // If waiting for conflicts took most of the time, blame the timeout on them, whichever step ran last.
            var wasStarved = member.LastStart - arrived > Math.Abs(member.Deadline.Milliseconds - member.LastStart);
            return wasStarved && result is Outcome.NotApplied && clock.IsPast(member.Deadline)
                ? outOfTime()
                : result;
        }
        finally
        {
            Interlocked.Decrement(ref _count);
        }
    }

    private async Task RunAsync(TransactionGroup group)
    {
        Key[] keys = [.. group.Keys]; // the execution may add more
        foreach (var member in group.Members) member.LastStart = clock.Now;
        try
        {
            var running = execution(group);
            // Yield, or a queue of transactions that all fail immediately would cause deep recursion.
            if (running.IsCompleted) await Task.Yield();
            await running.OffScheduler();
        }
        catch (Exception e)
        {
            foreach (var member in group.Members) member.TrySetException(e);
        }
        foreach (var member in group.Members)
            if (member is { Plan.Sharing: Sharing.Optional, Outcome: null })
                member.TrySetResult(outOfTime());
        var committed = group.Members.FindAll(member => member.Outcome is not null);
        Activity.Current = null; // the next groups are no part of this caller's trace
        if (MayGather(committed.Count))
        {
            foreach (var member in committed) member.SetResult(member.Outcome);
            await Task.WhenAny(group.Released).OffScheduler();
        }
        Reschedule(group.Members.FindAll(member => !member.Task.IsCompleted && member.Outcome is null), keys);
        foreach (var member in committed) member.TrySetResult(member.Outcome);
    }

    /// <summary>
    /// Whether the next group should wait until this group's locks are released. That lets this group's callers get
    /// their next transactions into it; otherwise they would miss every other group.
    /// </summary>
    private bool MayGather(int committed)
    {
        lock (_gate) return committed > 1 && _waiting.Count < Limits.BatchChanges;
    }

    /// <summary>Frees the keys of a group, and starts the groups that can now be formed.</summary>
    /// <param name="unfinished">The unfinished members of the group that ended; null: a deadline has passed.</param>
    /// <param name="freed">The keys of that group.</param>
    private void Reschedule(List<GroupMember>? unfinished, Key[] freed)
    {
        List<TransactionGroup> groups;
        lock (_gate)
        {
            _busy.ExceptWith(freed);
            if (unfinished is [] && !_wanted.Overlaps(freed)) return;
            _waiting.InsertRange(0, unfinished ?? []);
            groups = FormGroups();
        }
        foreach (var group in groups) _ = RunAsync(group);
    }

    private List<TransactionGroup> FormGroups()
    {
        var groups = new List<TransactionGroup>();
        var queue = _waiting.ToArray();
        _waiting.Clear();
        _wanted.Clear();
        foreach (var member in queue)
            if (clock.IsPast(member.Deadline)) member.SetResult(outOfTime());
            else if (IsBlocked(member) || !TryPlace(member, groups))
            {
                _waiting.Add(member);
                _wanted.UnionWith(member.Plan.Keys);
            }
        foreach (var group in groups) _busy.UnionWith(group.Keys);
        return groups;
    }

    /// <summary>
    /// Puts a transaction into one of the new groups, or into its own. It joins a group even without a common key,
    /// because a later transaction that overlaps two groups could join neither.
    /// </summary>
    private static bool TryPlace(GroupMember member, List<TransactionGroup> groups)
    {
        var sharing = groups.FindAll(group => member.Plan.Keys.Any(key => group.IndexOf(key) >= 0));
        if (sharing.Count > 0) return sharing is [var only] && only.TryAdd(member);
        if (!groups.Exists(group => group.TryAdd(member))) groups.Add(new(member));
        return true;
    }

    private bool IsBlocked(GroupMember member) =>
        _busy.Overlaps(member.Plan.Keys) || _wanted.Overlaps(member.Plan.Keys);
}
