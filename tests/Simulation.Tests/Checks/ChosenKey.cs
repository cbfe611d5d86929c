using OrleansKv.Consensus;

namespace OrleansKv.Simulation;

/// <summary>
/// The entries of one key: where each came from, and the chosen ones in the order of their ballots.
/// </summary>
internal sealed class ChosenKey(ChosenLog log, Key key)
{
    private readonly Dictionary<Ballot, Proposed> _ballots = [];
    private readonly SortedList<Ballot, Entry> _chosen = [];
    private readonly Dictionary<long, Entry> _revisions = [];
    private readonly Dictionary<OperationId, SortedDictionary<long, long>> _applied = [];
    private readonly HashSet<AppliedChange> _changes = [];

    /// <summary>The entry chosen under the highest ballot; null if none is chosen.</summary>
    public Entry? Latest => _chosen.Count == 0 ? null : _chosen.Values[^1];

    /// <summary>Every change that has taken effect, oldest first.</summary>
    public IEnumerable<AppliedChange> Changes => _changes.DistinctBy(one => one.Revision).OrderBy(one => one.Revision);

    public IReadOnlyList<long> Revisions(OperationId id) =>
        _applied.TryGetValue(id, out var seen) ? [.. seen.Keys] : [];

    /// <summary>This request was applied there, not another one under its id.</summary>
    public bool IsChosen(Change change, long revision) =>
        _changes.Any(applied => applied.Revision == revision && change.IsRequestOf(applied));

    public bool IsChosen(Ballot ballot) => _chosen.ContainsKey(ballot);

    public bool IsChosen(OperationId id, long revision) => Revisions(id).Contains(revision);

    /// <summary>
    /// Whether this value was chosen at this revision. A disk shows only the later of two accepts in one commit, so an
    /// entry also counts if a chosen one was made from it: then that contains its change.
    /// </summary>
    public bool IsChosen(long revision, Value value) =>
        (_revisions.TryGetValue(revision, out var entry) && value.Equals(entry.Value))
        || _ballots.Values.Any(proposed => proposed.Entry.Revision == revision && value.Equals(proposed.Entry.Value)
            && proposed.Entry.Applied.Any(applied => applied.Revision == revision && _changes.Contains(applied)));

    public void Propose(Ballot ballot, Ballot parent, Entry entry)
    {
        if (!_ballots.TryGetValue(ballot, out var known)) _ballots[ballot] = new(parent, entry);
        else if (!known.Entry.Equals(entry)) InnerChecks.Fail(key, $"two entries under ballot {ballot}");
    }

    public void Accept(NodeId node, Ballot ballot, Entry entry, Quorum quorum)
    {
        var proposed = _ballots[ballot];
        if (!proposed.Entry.Equals(entry))
            InnerChecks.Fail(key, $"{node} stored another entry under {ballot}");
        var holders = proposed.Holders[quorum] = proposed.Holders.GetValueOrDefault(quorum).With(node);
        if (quorum.IsMet(holders) && !_chosen.ContainsKey(ballot)) Choose(ballot, proposed);
    }

    private void Choose(Ballot ballot, Proposed proposed)
    {
        var entry = proposed.Entry;
        _chosen.Add(ballot, entry);
        var at = _chosen.IndexOfKey(ballot);
        if (at > 0) CheckFollows(_chosen.Values[at - 1], entry);
        if (at + 1 < _chosen.Count) CheckFollows(entry, _chosen.Values[at + 1]);
        if (!_revisions.TryAdd(entry.Revision, entry) && !IsSame(_revisions[entry.Revision], entry))
            InnerChecks.Fail(key, $"revision {entry.Revision} was chosen with two entries");
        CheckChanges(ballot, proposed);
    }

    /// <summary>A lock keeps the revision (rule R89), and so do a trim (R134) and lowered times (R151).</summary>
    private static bool IsSame(Entry a, Entry b) => a == b || WithinRevision(a) == WithinRevision(b);

    private static Entry WithinRevision(Entry entry) => entry with
    {
        Lock = null,
        History = null,
        SinceTime = 0,
        Applied = [.. entry.Applied.Select(applied => applied with { SentBy = 0 })],
    };

    /// <summary>Whether a later entry has the id as it was, or with a lowered time (rule R151).</summary>
    private static bool Keeps(Entry later, AppliedChange applied) => later.Find(applied.Id) is { } kept
        && kept.SentBy <= applied.SentBy && kept with { SentBy = applied.SentBy } == applied;

    private void CheckFollows(Entry before, Entry after)
    {
        // A new disk counts its terms from 1 again: above those of its epoch, which it has copied, but not above
        // those of rows that a clear has emptied.
        if (log.HasNewDisk && after.Epoch < before.Epoch) (before, after) = (after, before);
        if (after.Revision <= before.Revision && !IsSame(before, after))
            InnerChecks.Fail(key, $"revision {after.Revision} was chosen after {before.Revision}");
        if (after.Epoch < before.Epoch)
            InnerChecks.Fail(key, $"epoch {after.Epoch} was chosen after {before.Epoch}");
        if (after.Since < before.Since)
            InnerChecks.Fail(key, $"since fell from {before.Since} to {after.Since}");
        foreach (var applied in before.Applied)
            if (applied.Revision > after.Since && !Keeps(after, applied))
                InnerChecks.Fail(key, $"{applied.Id} is forgotten, though above since {after.Since}");
    }

    /// <summary>
    /// With an entry all it was made from took effect, down to entries that no majority ever held.
    /// </summary>
    private void CheckChanges(Ballot ballot, Proposed proposed)
    {
        if (proposed.Parent < ballot && !_chosen.ContainsKey(proposed.Parent)
            && _ballots.TryGetValue(proposed.Parent, out var parent))
            CheckChanges(proposed.Parent, parent);
        foreach (var applied in proposed.Entry.Applied) CheckOnce(applied, proposed.Entry);
    }

    /// <summary>
    /// A change is applied once; a client's own retry, or another request under its id, again only when the entry says
    /// that ids are missing.
    /// </summary>
    private void CheckOnce(AppliedChange applied, Entry entry)
    {
        _changes.Add(applied);
        if (!_applied.TryGetValue(applied.Id, out var seen)) _applied[applied.Id] = seen = [];
        if (seen.ContainsKey(applied.Revision)) return;
        foreach (var (revision, since) in seen)
        {
            // The later one must have had reason; it may be seen first, when the other is chosen late.
            var (again, reason) = (applied.Revision, revision > applied.Revision ? since : entry.Since);
            var isRepeated = _changes.Any(other => (other.Id, other.Revision) == (applied.Id, revision)
                && other.Fingerprint == applied.Fingerprint);
            if ((isRepeated && !log.IsRepeatable(applied.Id)) || reason < Math.Min(revision, again))
                InnerChecks.Fail(key, $"{applied.Id} was applied at {revision} and at {again}");
        }
        seen.Add(applied.Revision, entry.Since);
    }

    private sealed class Proposed(Ballot parent, Entry entry)
    {
        public Ballot Parent { get; } = parent;
        public Entry Entry { get; } = entry;

        /// <summary>For each configuration, the replicas that have held it while they were in that one.</summary>
        public Dictionary<Quorum, NodeSet> Holders { get; } = [];
    }
}
