namespace OrleansKv.Consensus;

/// <summary>
/// What the proposers of one process share: the allocator of terms, the clear epoch of the replica, and the
/// configuration.
/// </summary>
internal interface ITermSource
{
    /// <summary>Allocates a new term, above every observed ballot.</summary>
    Ballot NewTerm();

    /// <summary>Raises all later terms above this ballot.</summary>
    void Observe(Ballot ballot);

    /// <summary>The clear epoch of the replica of this process.</summary>
    long Epoch { get; }

    /// <summary>The quorum of the configuration that the replica of this process has.</summary>
    Quorum Quorum { get; }

    /// <summary>The epoch of the configuration of this process's replica; 0 while there is none.</summary>
    long ConfigurationEpoch => Quorum.ConfigurationEpoch;
}
