using OrleansKv.Consensus;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Integrity;

/// <summary>
/// One replica's state of a key, with its catch-up position in each peer's changes just before the key was read.
/// </summary>
internal readonly record struct HeldCopy(
    NodeId Node, long Epoch, IReadOnlyDictionary<NodeId, long> Examined, StoredCopy Copy);

/// <summary>
/// Decides whether the replicas differ in one key (rules R53 and R54). It compares several readings, so that a
/// temporary difference, such as an accept in flight or a replica that is catching up, does not count.
/// </summary>
internal sealed class KeyComparison(Key key)
{
    private HeldCopy[]? _before;

    /// <summary>The highest ballot that any replica held in the first reading.</summary>
    private Ballot _first;

    public Key Key => key;

    /// <summary>Whether a difference was seen that cannot occur between intact replicas.</summary>
    public bool IsDifferent { get; private set; }

    /// <summary>
    /// The replicas whose entry differs from the one that a majority proves chosen; empty if there is no such majority.
    /// </summary>
    public IReadOnlyList<NodeId> Disputed { get; private set; } = [];

    /// <summary>Judges another reading of the key from all voters.</summary>
    /// <param name="held">What all voters hold, in the same order each time.</param>
    public ComparisonVerdict Add(HeldCopy[] held)
    {
        var epoch = held[0].Epoch;
        if (_before is { } earlier && earlier[0].Epoch != epoch)
        {
            _before = null;
            _first = Ballot.None;
        }
        if (held.Any(copy => copy.Epoch != epoch)) return ComparisonVerdict.Open; // a clear is on its way
        var verdict = Judge(held);
        _before = held;
        if (verdict != ComparisonVerdict.Different) return verdict;
        IsDifferent = true;
        Disputed = FindDisputed(held);
        return verdict;
    }

    private ComparisonVerdict Judge(HeldCopy[] held)
    {
        if (held.All(copy => copy.Copy.IsSameAs(held[0].Copy))) return ComparisonVerdict.Same;
        if (HasTwoEntriesForOneBallot(held) || LacksWhatItExamined(held)) return ComparisonVerdict.Different;
        if (!_first.IsNone && held.All(copy => copy.Copy.Accepted >= _first)) return ComparisonVerdict.Same;
        if (_first.IsNone) _first = held.Max(copy => copy.Copy.Accepted);
        return ComparisonVerdict.Open;
    }

    /// <summary>
    /// Whether replicas hold different entries under the same ballot. That proves damage, since a ballot is used for
    /// only one entry (rule R9).
    /// </summary>
    private static bool HasTwoEntriesForOneBallot(HeldCopy[] held) => held
        .Where(copy => !copy.Copy.Accepted.IsNone)
        .GroupBy(copy => copy.Copy.Accepted)
        .Any(same => same.Select(copy => copy.Copy.Hash).Distinct().Count() > 1);

    /// <summary>
    /// Whether a replica lacks the newest entry although its catch-up has passed the change that stored it at a peer.
    /// An intact replica would hold that entry or a later one (rules R31 and R32). Both rows must be unchanged since
    /// the previous reading.
    /// </summary>
    private bool LacksWhatItExamined(HeldCopy[] held)
    {
        if (_before is not { } before) return false;
        var newest = held.MaxBy(copy => copy.Copy.Accepted);
        var isUnchanged = before.Zip(held).ToDictionary(
            pair => pair.Second.Node, pair => pair.First.Copy == pair.Second.Copy);
        return isUnchanged[newest.Node] && before.Any(copy =>
            isUnchanged[copy.Node]
            && IsOutdated(copy.Copy, newest.Copy)
            && copy.Examined.GetValueOrDefault(newest.Node) >= newest.Copy.Change);
    }

    /// <summary>
    /// Whether a copy is older than the newest one. That does not count if neither has a value, because one replica may
    /// erase a tombstone before another (rule R28).
    /// </summary>
    private static bool IsOutdated(StoredCopy copy, StoredCopy newest) =>
        copy.Accepted < newest.Accepted && (copy.HasValue || newest.HasValue);

    /// <summary>
    /// Finds the replicas that disagree with the majority. Finds none if the majority may only be behind: a newer entry
    /// is wrong only if the catch-up of the whole majority has passed it.
    /// </summary>
    private static NodeId[] FindDisputed(HeldCopy[] held)
    {
        var majority = held
            .Select(copy => held.Where(other => other.Copy.IsSameAs(copy.Copy)).ToArray())
            .FirstOrDefault(same => same.Length >= Quorum.MajorityOf(held.Length));
        if (majority is null) return [];
        var others = held.Except(majority).ToArray();
        var accepted = majority.Max(copy => copy.Copy.Accepted);
        var isLate = others.Any(other => other.Copy.Accepted > accepted
            && majority.Any(copy => copy.Examined.GetValueOrDefault(other.Node) < other.Copy.Change));
        return isLate ? [] : [.. others.Select(copy => copy.Node)];
    }
}

internal enum ComparisonVerdict
{
    /// <summary>Undecided: the key must be read again.</summary>
    Open,

    /// <summary>The replicas agree, or all of them have stored a newer entry since the first reading.</summary>
    Same,

    /// <summary>At least one replica is damaged.</summary>
    Different,
}
