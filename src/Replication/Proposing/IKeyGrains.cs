using OrleansKv.Consensus;
using OrleansKv.Replication.Reads;

namespace OrleansKv.Replication.Proposing;

/// <summary>
/// The replica's interface to Orleans: the membership, and the key grains of this node's silo. Calls are one-way. They
/// may be delayed or lost, and activate the grain if necessary.
/// </summary>
internal interface IKeyGrains
{
    /// <summary>The nodes whose silos the membership shows as active.</summary>
    NodeSet ActiveSilos { get; }

    /// <summary>Has the grain of the key call <see cref="ActiveKey.Propose"/>.</summary>
    void Propose(ActiveKey activeKey, ProposerCall proposal);

    /// <summary>Has the grain of the key call <see cref="ActiveKey.Read"/>.</summary>
    /// <param name="activeKey">The key's state if its grain is active; otherwise null.</param>
    void Read(Key key, ActiveKey? activeKey, IGrainRead read);

    /// <summary>Activates the grain of the key where placement puts it.</summary>
    void Activate(Key key);
}

/// <summary>The activation of a key's grain, as the <see cref="ProposerCache"/> knows it.</summary>
internal interface IKeyActivation
{
    /// <summary>Asks the grain to deactivate. Called under a lock, so it must only queue the work.</summary>
    void Evict();
}
