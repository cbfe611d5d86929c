using OrleansKv.Replication.Proposing;

namespace OrleansKv.Replication.Support;

/// <summary>An activation that only notes its eviction.</summary>
internal sealed class Activation : IKeyActivation
{
    public bool IsEvicted { get; private set; }

    public void Evict() => IsEvicted = true;
}
