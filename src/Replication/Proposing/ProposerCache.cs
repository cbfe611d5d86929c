using System.Collections.Concurrent;
using OrleansKv.Replication.Quorums;

namespace OrleansKv.Replication.Proposing;

/// <summary>
/// The keys that are in use at this node, each with its single proposer. A key's grain holds its entry, and evicting
/// the entry deactivates the grain. An evicted proposer saves its term for the key's next proposer (rule R12).
/// </summary>
/// <remarks>
/// The policy is a variant of 2Q. A new entry joins a short FIFO queue, so the keys of a scan evict each other. It is
/// promoted to the main queue if it is used again there, or soon after its eviction. A key that is read without a grain
/// enters the main queue on its second read. The main queue uses CLOCK (second chance): its oldest key is evicted
/// unless it was used since the previous sweep.
/// </remarks>
/// <param name="capacity">In bytes.</param>
internal sealed class ProposerCache(ReplicaSet replicas, Func<Key, KeyProposer> newProposer, long capacity)
{
    /// <summary>The memory of an activation without its value. An entry without a grain is charged the same.</summary>
    public const int EntryBytes = 14 * 1024;

    /// <summary>
    /// The most keys in the FIFO queue. It is short because every garbage collection copies the new entries.
    /// </summary>
    private readonly int _maxNewcomers = (int)Math.Clamp(capacity / EntryBytes / 16, 1, 64);

    private readonly GhostKeys _evicted = new((int)(capacity / EntryBytes));

    /// <summary>
    /// The keys without a grain that were recently read once. The list is short, or reads that are spread over a large
    /// store would keep activating grains.
    /// </summary>
    private readonly GhostKeys _usedOnce = new((int)Math.Max(256, capacity / EntryBytes / 8));

    private readonly ConcurrentDictionary<Key, ActiveKey> _activeKeys = new();
    private readonly Lock _gate = new();
    private readonly LinkedList<ActiveKey> _newcomers = new();
    private readonly LinkedList<ActiveKey> _residents = new();
    private long _bytes;
    private long _newcomerBytes;
    private int _grains;

    /// <summary>The number of entries that have a grain.</summary>
    public int Grains => Volatile.Read(ref _grains);

    /// <summary>Whether the key has an entry, or an operation at this node is using its proposer.</summary>
    public bool Contains(Key key) => _activeKeys.ContainsKey(key);

    /// <summary>Makes an activation the holder of the key's entry, until it is detached.</summary>
    public ActiveKey Attach(Key key, IKeyActivation grain)
    {
        lock (_gate)
        {
            var activeKey = ActiveKeyOf(key);
            if (activeKey.Grain is null) _grains++;
            activeKey.Grain = grain;
            Keep(activeKey);
            return activeKey;
        }
    }

    /// <summary>Ends an activation's hold on its entry, unless another activation has taken the entry over.</summary>
    public void Detach(ActiveKey activeKey, IKeyActivation grain)
    {
        lock (_gate)
        {
            if (activeKey.Grain != grain) return;
            activeKey.Grain = null;
            _grains--;
            Unlist(activeKey);
            EndIfUnused(activeKey);
        }
    }

    /// <summary>Detaches all activations, because a silo that is killed does not deactivate its grains.</summary>
    internal void DetachAll()
    {
        foreach (var activeKey in _activeKeys.Values)
            if (activeKey.Grain is { } grain)
                Detach(activeKey, grain);
    }

    /// <summary>Gets or creates the entry of a key, and keeps its proposer alive until <see cref="Return"/>.</summary>
    /// <param name="keeps">Whether to cache the entry afterward, even if no grain holds it.</param>
    internal ActiveKey Rent(Key key, bool keeps)
    {
        lock (_gate)
        {
            var activeKey = ActiveKeyOf(key);
            activeKey.Users++;
            if (keeps) Keep(activeKey);
            return activeKey;
        }
    }

    internal void Return(ActiveKey activeKey)
    {
        lock (_gate)
        {
            activeKey.Users--;
            Measure(activeKey);
            EndIfUnused(activeKey);
        }
    }

    /// <returns>Null unless the key's grain is active, and not about to end.</returns>
    internal ActiveKey? FindActive(Key key) =>
        _activeKeys.TryGetValue(key, out var activeKey) && activeKey is { Grain: not null, Place: not null }
            ? activeKey
            : null;

    /// <summary>Notes a read of a key without a grain. A race only costs a wrong guess.</summary>
    /// <returns>Whether the key was read a moment ago too, so that its grain is worth activating.</returns>
    internal bool IsUsedAgain(Key key)
    {
        var isRepeated = _usedOnce.TryRemove(key);
        (isRepeated ? _evicted : _usedOnce).Add(key);

        // A change may have left the key in the FIFO queue, from which only a further use promotes it.
        if (isRepeated && _activeKeys.TryGetValue(key, out var activeKey)) activeKey.MarkUsed();
        return isRepeated;
    }

    /// <summary>Charges an entry for the value that it holds now. An evicted entry does not keep its reads.</summary>
    internal void Measure(ActiveKey activeKey)
    {
        lock (_gate)
        {
            if (activeKey.Place is null)
            {
                activeKey.ForgetRead();
                return;
            }
            Charge(activeKey, EntryBytes + activeKey.HeldBytes);
            EvictExcess();
        }
    }

    private ActiveKey ActiveKeyOf(Key key) =>
        _activeKeys.TryGetValue(key, out var activeKey)
            ? activeKey
            : _activeKeys[key] = new(key, replicas, newProposer, this);

    private void Keep(ActiveKey activeKey)
    {
        if (activeKey.Place is not null) return;
        activeKey.Place = (_evicted.TryRemove(activeKey.Key) ? _residents : _newcomers).AddLast(activeKey);
        Measure(activeKey);
    }

    private void EvictExcess()
    {
        while (_bytes > capacity || _newcomers.Count > _maxNewcomers)
        {
            var areNewcomersTooMany = _newcomers.Count > _maxNewcomers || _newcomerBytes > capacity / 4;
            var activeKey = (areNewcomersTooMany ? _newcomers : _residents).First!.Value;
            var stays = activeKey.TakeUses() > (areNewcomersTooMany ? 1 : 0);
            var bytes = activeKey.ChargedBytes;
            Unlist(activeKey);
            if (stays)
            {
                activeKey.Place = _residents.AddLast(activeKey);
                Charge(activeKey, bytes);
                continue;
            }
            if (areNewcomersTooMany) _evicted.Add(activeKey.Key);
            activeKey.Grain?.Evict();
            EndIfUnused(activeKey);
        }
    }

    private void Unlist(ActiveKey activeKey)
    {
        if (activeKey.Place is not { List: { } queue } place) return;
        Charge(activeKey, 0);
        queue.Remove(place);
        activeKey.Place = null;
    }

    private void Charge(ActiveKey activeKey, int bytes)
    {
        _bytes += bytes - activeKey.ChargedBytes;
        if (activeKey.Place!.List == _newcomers) _newcomerBytes += bytes - activeKey.ChargedBytes;
        activeKey.ChargedBytes = bytes;
    }

    /// <summary>
    /// Ends an evicted entry once nothing holds it. A large value is freed sooner, because it is no longer charged, and
    /// a busy silo may take seconds to deactivate and dispose the grain.
    /// </summary>
    private void EndIfUnused(ActiveKey activeKey)
    {
        if (activeKey is not { Users: 0, Place: null }) return;
        if (activeKey.Grain is not null)
        {
            if (activeKey.HeldBytes > EntryBytes) activeKey.Renew();
            return;
        }
        activeKey.End();
        _activeKeys.TryRemove(activeKey.Key, out _);
    }
}
