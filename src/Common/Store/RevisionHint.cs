namespace OrleansKv;

/// <summary>
/// The revision of an entry in one node's replica. If that entry was never chosen, another value gets the same
/// revision. So a hint can be compared, but cannot become a <see cref="Condition"/> (rule R162). The default stands for
/// a key without an entry.
/// </summary>
internal readonly struct RevisionHint(long revision)
{
    private readonly long _revision = revision;

    public bool IsAbove(long other) => _revision > other;

    public bool IsAbove(RevisionHint other) => _revision > other._revision;

    public bool IsBelow(long other) => _revision < other;
}
