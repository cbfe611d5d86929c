using OrleansKv.Consensus;

namespace OrleansKv.Simulation;

/// <summary>
/// Sees all disks, which no replica can: so it knows which entries were chosen, and holds each
/// against what
/// the design promises of chosen entries, of promises and of acknowledgments.
/// </summary>
internal sealed class ChosenLog(int voters)
{
    private readonly Quorum _first = Quorum.Of(NodeSet.First(voters), 1);
    private readonly Dictionary<Key, ChosenKey> _keys = [];
    private readonly Dictionary<OperationId, ConditionKind> _retried = [];

    /// <summary>The voters have been changed.</summary>
    public bool HasNewDisk { get; private set; }

    /// <summary>A client asks for this change more than once.</summary>
    public void Retried(Change change) => _retried[change.Id] = change.Condition.Kind;

    /// <summary>
    /// A retry may be applied again outside its window, unless it names a revision: that is over by then.
    /// </summary>
    public bool IsRepeatable(OperationId id) =>
        _retried.TryGetValue(id, out var condition) && condition is not ConditionKind.Revision;

    /// <summary>An accept is about to leave.</summary>
    /// <param name="parent">The ballot of the entry it was made from.</param>
    public void Proposed(Key key, Ballot ballot, Ballot parent, Entry entry) =>
        Of(key).Propose(ballot, parent, entry);

    /// <summary>A row was synced.</summary>
    /// <param name="quorum">That of the configuration of the disk; null: the first one.</param>
    public void Stored(
        NodeId node,
        Key key,
        (ReplicaState State, Register? Row) before,
        (ReplicaState State, Register? Row) after,
        Quorum? quorum = null)
    {
        var (was, now) = (Promised(before), Promised(after));
        if (now < was) InnerChecks.Fail(key, $"{node} promised {was} and now only {now}");
        if (after.State.Epoch < before.State.Epoch) InnerChecks.Fail(key, $"{node} went back an epoch");
        if (after.Row is not { } row) return;
        if (row.Accepted > row.Promised)
            InnerChecks.Fail(key, $"{node} accepted above its promise: {row}");
        if (row.Entry is not { } entry || before.Row?.Accepted == row.Accepted) return;
        // Only an entry that is chosen already, and cannot be erased, may be stored below a promise (rule R147).
        if (row.Accepted < was && (entry.IsVacant || !Of(key).IsChosen(row.Accepted)))
            InnerChecks.Fail(key, $"{node} promised {was} and accepted {row.Accepted}");
        Of(key).Accept(node, row.Accepted, entry, quorum ?? _first);
    }

    /// <summary>A disk enters another configuration with the rows that it has.</summary>
    public void Entered(NodeId node, Quorum quorum, Func<Key, Register?> read)
    {
        HasNewDisk = true;
        foreach (var (key, entries) in _keys)
            if (read(key) is { Entry: { } entry } row)
                entries.Accept(node, row.Accepted, entry, quorum);
    }

    /// <summary>A client was told that its change is committed at this revision.</summary>
    public void Acknowledged(Key key, OperationId id, long revision)
    {
        if (!Of(key).IsChosen(id, revision))
            InnerChecks.Fail(key, $"{id} was acknowledged at {revision}, which no majority has on disk");
    }

    /// <summary>This request was applied there, not another one under its id.</summary>
    public bool IsChosen(Key key, Change change, long revision) => Of(key).IsChosen(change, revision);

    /// <summary>A client was shown this.</summary>
    public void Shown(Key key, long revision, Value value)
    {
        if (!Of(key).IsChosen(revision, value))
            InnerChecks.Fail(key, $"revision {revision} was shown to a reader and never chosen");
    }

    /// <summary>Where the change took effect: once, or never, or again after its window.</summary>
    public IReadOnlyList<long> Revisions(Key key, OperationId id) => Of(key).Revisions(id);

    /// <inheritdoc cref="ChosenKey.Changes"/>
    public IEnumerable<AppliedChange> Changes(Key key) => Of(key).Changes;

    /// <inheritdoc cref="ChosenKey.Latest"/>
    public Entry? Latest(Key key) => Of(key).Latest;

    private ChosenKey Of(Key key)
    {
        if (_keys.TryGetValue(key, out var found)) return found;
        return _keys[key] = new(this, key);
    }

    private static Ballot Promised((ReplicaState State, Register? Row) at) =>
        at.Row?.Promised ?? at.State.Floor.Ballot;
}
