using OrleansKv.Consensus;

namespace OrleansKv.Replication.Transactions;

/// <summary>Transactions that share one execution, in arrival order, and the keys they lock (rule R112).</summary>
internal sealed class TransactionGroup
{
    /// <summary>For each key, how many members may write it.</summary>
    private readonly OrderedDictionary<Key, int> _writers = [];

    public TransactionGroup(GroupMember first) => Add(first);

    public List<GroupMember> Members { get; } = new(1);

    public IReadOnlyList<Key> Keys => _writers.Keys;

    /// <summary>Completes when the keys are released after a commit, or when that has failed.</summary>
    public Task Released { get; set; } = Task.CompletedTask;

    /// <summary>
    /// Whether the group runs alone on its node, and shares no key with the last one that did. Releasing its locks is
    /// then not urgent (rule R128).
    /// </summary>
    public bool IsIsolated { get; init; }

    public int IndexOf(Key key) => _writers.IndexOf(key);

    /// <summary>Creates the lock for one of the keys, with the priority of the group's oldest transaction.</summary>
    public KeyLock LockOf(int index, SlotExecution execution) =>
        new(execution, Members[0].Stamp.LastSentBy.Milliseconds) { Span = Math.Max(1, _writers.GetAt(index).Value) };

    public bool TryAdd(GroupMember next)
    {
        var plan = next.Plan;
        if (next.IsAlone || Members[0].IsAlone || Members.Count == Limits.SmallTransactionKeys) return false;
        // System and ordinary keys have different clear epochs, but a group's locks must share one (rule R90).
        if (plan.Keys[0].IsSystem != Keys[0].IsSystem) return false;
        // A retry of a member waits for the next group, where it finds the stored result in a chosen entry.
        if (Members.Exists(member => member.Stamp.Change.Id == next.Stamp.Change.Id)) return false;
        // Bound the writers per key: every operation id must be chosen before it is dropped (rules R13 and R70).
        if (plan.MayWrite.Any(i => _writers.GetValueOrDefault(plan.Keys[i]) == Limits.BatchChanges)) return false;
        if (Keys.Count + plan.Keys.Count(key => !_writers.ContainsKey(key)) > Limits.SmallTransactionKeys) return false;
        Add(next);
        return true;
    }

    /// <summary>Adds the keys that the group's only transaction locks in its second round.</summary>
    public void Extend(TransactionPlan extended)
    {
        foreach (var key in extended.Keys) _writers.TryAdd(key, 1);
    }

    private void Add(GroupMember member)
    {
        Members.Add(member);
        foreach (var (i, key) in member.Plan.Keys.Index())
            _writers[key] = _writers.GetValueOrDefault(key) + (member.Plan.MayWrite.Contains(i) ? 1 : 0);
    }
}
