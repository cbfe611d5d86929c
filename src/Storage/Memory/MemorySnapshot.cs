using OrleansKv.Consensus;

namespace OrleansKv.Storage;

/// <summary>A snapshot of a <see cref="MemoryStore"/>, made by copying it.</summary>
internal sealed class MemorySnapshot(MemoryStore store) : IStoreSnapshot
{
    private readonly IAcceptorStore _copy = store.Copy();
    private volatile bool _isOpen = true;

    public ReplicaState State => _copy.State;

    public long ConfigurationEpoch => _copy.ConfigurationEpoch;

    public long LastChange => _copy.LastChange;

    public bool IsOpen => _isOpen;

    public bool IsSpaceNeeded => store.Room > _copy.Room;

    public void Visit(KeySpan span, bool descending, Func<Key, Register, bool> next)
    {
        if (_isOpen) _copy.Visit(span, descending, next);
    }

    public void Dispose() => _isOpen = false;
}
