namespace OrleansKv.Consensus;

/// <summary>
/// What the proposers of one process share: the allocator of terms, the clear epoch of the replica, and the
/// configuration.
/// </summary>
public interface ITermSource
{
    /// <summary>Allocates a new term, above every observed ballot.</summary>
    Ballot NewTerm();

    /// <summary>Raises all later terms above this ballot.</summary>
    void Observe(Ballot ballot);

    /// <summary>The clear epoch of the replica of this process.</summary>
    long Epoch { get; }

    /// <summary>That of the configuration of the replica of this process.</summary>
    Quorum Quorum { get; }

    /// <summary>The epoch of that configuration; 0 while there is none.</summary>
    long ConfigurationEpoch => Quorum.ConfigurationEpoch;
}
