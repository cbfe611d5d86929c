namespace OrleansKv.Consensus;

/// <summary>
/// Saves ("parks") the terms of evicted proposers, so that a key's next proposer can skip its prepare (rule R12). A
/// term is saved as the ballot of its last accept, which is known to be chosen. The next proposer resumes the term if
/// this node's row of the key still has that ballot.
/// </summary>
/// <remarks>
/// Thread-safe. In memory only: the next process has another boot number and other terms. Bounded, evicted in two
/// generations: when the newer half is full, the older half is dropped, which costs its keys a prepare. All of them
/// belong to one boot and one configuration, because the terms of earlier ones are void (rule R45).
/// </remarks>
internal sealed class ParkedTerms
{
    private const int PreallocateFrom = 10_000;

    private readonly Lock _gate = new();
    private readonly int _half;
    private HashSet<Parked> _newer = [];
    private HashSet<Parked> _older = [];
    private long _boot;
    private long _configuration;

    /// <param name="capacity">The maximum number of terms; each takes about 30 bytes.</param>
    public ParkedTerms(int capacity = Limits.ParkedTerms) => _half = Math.Max(1, capacity / 2);

    /// <summary>The number of terms that fit into the given memory.</summary>
    public static int Within(long bytes) => (int)Math.Min(bytes / 30, 100_000_000);

    /// <summary>Keeps the term of an evicted proposer, for the next proposer of its key.</summary>
    /// <param name="term">
    /// From <see cref="Proposer.Park"/>: a ballot of this process, and the configuration epoch of its term. None is
    /// ignored.
    /// </param>
    public void Add((Ballot Last, long ConfigurationEpoch) term)
    {
        if (term.Last.IsNone) return;
        lock (_gate)
        {
            if (term.ConfigurationEpoch < _configuration) return;
            if ((term.Last.Boot, term.ConfigurationEpoch) != (_boot, _configuration))
            {
                _boot = term.Last.Boot;
                _configuration = term.ConfigurationEpoch;
                _newer = [];
                _older = [];
            }
            if (_newer.Count >= _half)
            {
                _older = _newer;
                _newer = [];
            }
            // Grow in large steps. A full set would only double, and the arrays that it outgrows would waste as much
            // heap as it uses. The unused end of a large array takes no physical memory.
            if (_newer.Count >= PreallocateFrom && _newer.Count == _newer.Capacity)
                _newer.EnsureCapacity((int)Math.Min(_half, 32L * _newer.Count));
            _newer.Add(Parked.Of(term.Last));
        }
    }

    /// <summary>
    /// Removes and returns the saved term that matches the key's row, so that no two proposers resume that term.
    /// </summary>
    /// <param name="row">The row of the key in this node's own replica, as it is on disk.</param>
    /// <param name="configuration">The configuration epoch: a term of another one is void (rule R45).</param>
    /// <returns>What <see cref="Proposer.Resume"/> needs; null when the proposer must prepare.</returns>
    public (Ballot Last, Entry Chosen)? TryTake(Register? row, NodeId node, long configuration)
    {
        if (row is not { Accepted: var last, Entry: { } chosen, Promised: var promised }) return null;

        // Another node's ballot could match by its numbers alone, and a higher promise has ended the term.
        if (last.Node != node || promised.Term > last.Term) return null;
        return TryTake(last, configuration) ? (last, chosen) : null;
    }

    private bool TryTake(Ballot last, long configuration)
    {
        var term = Parked.Of(last);
        lock (_gate)
            return (last.Boot, configuration) == (_boot, _configuration)
                && (_newer.Remove(term) || _older.Remove(term));
    }

    private readonly record struct Parked(long Counter, long Seq)
    {
        public static Parked Of(Ballot last) => new(last.Counter, last.Seq);
    }
}
