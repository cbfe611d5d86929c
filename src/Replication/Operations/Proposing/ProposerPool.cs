using OrleansKv.Consensus;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Operations;

/// <summary>
/// The proposers of this node, one for each key, so that changes and locks meet in one queue. The key's grain holds its
/// proposer while it is active. Without a grain, one is kept for a while after its last use: a held term saves the
/// prepare.
/// </summary>
public sealed class ProposerPool(ClusterContext cluster, Replica own) : IProposer
{
    /// <summary>
    /// Idle proposers kept; each costs a few hundred bytes plus the key's last entry.
    /// </summary>
    private const int MaxIdle = 4096;

    private readonly Lock _gate = new();
    private readonly Dictionary<Key, Slot> _slots = [];
    private readonly LinkedList<Key> _idle = new();
    private long _idleBytes;

    /// <summary>The number of proposers. For tests.</summary>
    internal int Count
    {
        get
        {
            lock (_gate) return _slots.Count;
        }
    }

    public Task<Proposed> ProposeAsync(Key key, Change? change, Deadline deadline) =>
        RunAsync(key, change, null, deadline);

    public Task<Proposed> StepAsync(Key key, LockStep lockStep, Deadline deadline) =>
        RunAsync(key, null, lockStep, deadline);

    /// <summary>Keeps the proposer of the key for its grain, which bounds the memory.</summary>
    /// <param name="used">Gets the bytes that the proposer holds, after each use that has bypassed the grain.</param>
    public HeldProposer Hold(Key key, Action<int> used)
    {
        var slot = Rent(key);
        lock (_gate) slot.Used += used;
        return new(slot.Proposer, () =>
        {
            lock (_gate)
            {
                slot.Used -= used;
                if (--slot.Users == 0 && _slots.Remove(key)) slot.Proposer.Dispose();
            }
        });
    }

    private async Task<Proposed> RunAsync(Key key, Change? change, LockStep? step, Deadline deadline)
    {
        var slot = Rent(key);
        try
        {
            return await slot.Proposer.ProposeAsync(change, step, deadline);
        }
        finally
        {
            slot.Used?.Invoke(slot.Proposer.HeldBytes);
            Return(key, slot);
        }
    }

    private Slot Rent(Key key)
    {
        lock (_gate)
        {
            if (!_slots.TryGetValue(key, out var slot))
                _slots.Add(key, slot = new(new KeyProposer(key, cluster, own)));
            if (slot.Idle is { } node) Wake(slot, node);
            slot.Users++;
            return slot;
        }
    }

    private void Return(Key key, Slot slot)
    {
        lock (_gate)
        {
            if (--slot.Users > 0) return;
            slot.Idle = _idle.AddLast(key);
            slot.Bytes = slot.Proposer.HeldBytes;
            _idleBytes += slot.Bytes;
            while (_idle.Count > MaxIdle || _idleBytes > Limits.IdleProposerBytes) Evict(_idle.First!);
        }
    }

    private void Evict(LinkedListNode<Key> oldest)
    {
        _slots.Remove(oldest.Value, out var slot);
        Wake(slot!, oldest);
        slot!.Proposer.Dispose();
    }

    private void Wake(Slot slot, LinkedListNode<Key> node)
    {
        _idle.Remove(node);
        _idleBytes -= slot.Bytes;
        slot.Idle = null;
    }

    private sealed class Slot(KeyProposer proposer)
    {
        public KeyProposer Proposer { get; } = proposer;

        public int Users { get; set; }

        public Action<int>? Used { get; set; }

        public LinkedListNode<Key>? Idle { get; set; }

        /// <summary>The bytes it held when it was returned.</summary>
        public int Bytes { get; set; }
    }
}

/// <summary>A proposer that stays in memory until this is disposed.</summary>
public sealed class HeldProposer(KeyProposer proposer, Action release) : IDisposable
{
    private Action? _release = release;

    public KeyProposer Proposer => proposer;

    public void Dispose() => Interlocked.Exchange(ref _release, null)?.Invoke();
}
