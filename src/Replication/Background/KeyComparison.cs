using OrleansKv.Consensus;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Background;

/// <summary>What one replica held for a key, and how much it had examined of the others before it was read.</summary>
internal readonly record struct HeldCopy(
    NodeId Node, long Epoch, IReadOnlyDictionary<NodeId, long> Examined, StoredCopy Copy);

/// <summary>
/// Decides whether the replicas differ in one key (rules R53 and R54). It sees what they hold several times: a
/// difference of the moment, such as an accept on its way or a replica that is catching up, is none.
/// </summary>
internal sealed class KeyComparison(Key key)
{
    private HeldCopy[]? _before;

    /// <summary>The highest ballot that any replica held at first.</summary>
    private Ballot _first;

    public Key Key => key;

    /// <summary>Something that cannot happen between whole replicas was seen.</summary>
    public bool IsDifferent { get; private set; }

    /// <summary>
    /// The replicas that hold other than what a majority proves chosen; empty if no majority holds the same.
    /// </summary>
    public IReadOnlyList<NodeId> Disputed { get; private set; } = [];

    /// <param name="held">What all voters hold, in the same order each time.</param>
    public ComparisonVerdict Add(HeldCopy[] held)
    {
        var epoch = held[0].Epoch;
        if (_before is { } earlier && earlier[0].Epoch != epoch) (_before, _first) = (null, Ballot.None);
        if (held.Any(copy => copy.Epoch != epoch)) return ComparisonVerdict.Open; // a clear is on its way
        var verdict = Judge(held);
        _before = held;
        if (verdict != ComparisonVerdict.Different) return verdict;
        (IsDifferent, Disputed) = (true, FindDisputed(held));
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

    /// <summary>One ballot names one entry (rule R9).</summary>
    private static bool HasTwoEntriesForOneBallot(HeldCopy[] held) => held
        .Where(copy => !copy.Copy.Accepted.IsNone)
        .GroupBy(copy => copy.Copy.Accepted)
        .Any(same => same.Select(copy => copy.Copy.Hash).Distinct().Count() > 1);

    /// <summary>
    /// A replica that has examined the change by which another one stored an entry holds that entry or a later one
    /// (rules R31 and R32). Both must be unchanged since the last look, and nothing later be held by any replica.
    /// </summary>
    private bool LacksWhatItExamined(HeldCopy[] held)
    {
        if (_before is not { } before) return false;
        var newest = held.MaxBy(copy => copy.Copy.Accepted);
        var isUnchanged = before.Zip(held).ToDictionary(
            pair => pair.Second.Node, pair => pair.First.Copy == pair.Second.Copy);
        return isUnchanged[newest.Node] && before.Any(copy =>
            isUnchanged[copy.Node]
            && copy.Copy.Accepted < newest.Copy.Accepted
            && (copy.Copy.HasValue || newest.Copy.HasValue) // a tombstone may be erased here first (rule R28)
            && copy.Examined.GetValueOrDefault(newest.Node) >= newest.Copy.Change);
    }

    /// <summary>
    /// A majority that holds the same is right, unless it may only be late: a newer entry of another replica is wrong
    /// only if all of the majority have examined it.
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
    /// <summary>More looks may decide.</summary>
    Open,

    /// <summary>All replicas hold the same, or all have stored something newer than what they held at first.</summary>
    Same,

    /// <summary>At least one replica is damaged.</summary>
    Different,
}
