namespace OrleansKv.Consensus;

/// <summary>
/// The only source of ballot counters in a process (rule R1). Two proposers with the same counter could both win
/// a round with the same ballot.
/// </summary>
/// <param name="boot">
/// The boot number for new terms, which depends on the configuration in which the disk got its vote (rule R44).
/// </param>
internal sealed class TermAllocator(NodeId node, Func<long> boot)
{
    private long _counter;

    public Ballot NewTerm() => new(Interlocked.Increment(ref _counter), node, boot(), 0);

    public void Observe(Ballot ballot)
    {
        var seen = Volatile.Read(ref _counter);
        while (ballot.Counter > seen)
        {
            var before = Interlocked.CompareExchange(ref _counter, ballot.Counter, seen);
            if (before == seen) return;
            seen = before;
        }
    }
}
