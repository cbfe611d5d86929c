using System.Collections.Concurrent;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Operations;

/// <summary>
/// The keys that are in use at this node, each with its one proposer. With a silo, an entry is kept by the activation
/// of the key's grain, and evicting the entry deactivates the grain. An evicted proposer parks its term (rule R12).
/// </summary>
/// <remarks>
/// The policy is a variant of 2Q. A key that is written enters a short FIFO queue. It is promoted to the main queue if
/// it is used again there, or soon after its eviction. A key that is read enters the main queue with its second read,
/// so a scan evicts nothing. The main queue is a clock: its oldest key is evicted unless it was used since its last
/// turn.
/// </remarks>
/// <param name="capacity">In bytes.</param>
public sealed class ProposerCache(ClusterContext cluster, Replica own, long capacity)
{
    /// <summary>The memory of an activation without its value. An entry without a grain is charged the same.</summary>
    public const int EntryBytes = 14 * 1024;

    /// <summary>Every garbage collection copies the new grains: 256 would cost a tenth of a cold put.</summary>
    private readonly int _maxNewcomers = (int)Math.Clamp(capacity / EntryBytes / 16, 1, 64);

    private readonly GhostKeys _evicted = new((int)(capacity / EntryBytes));

    /// <summary>It is short, or reads that are spread over a large store would keep activating grains.</summary>
    private readonly GhostKeys _usedOnce = new((int)Math.Max(256, capacity / EntryBytes / 8));

    private readonly ConcurrentDictionary<Key, KeyHome> _homes = new();
    private readonly Lock _gate = new();
    private readonly LinkedList<KeyHome> _newcomers = new();
    private readonly LinkedList<KeyHome> _residents = new();
    private long _bytes;
    private long _newcomerBytes;
    private int _grains;

    /// <summary>The number of entries that have a grain.</summary>
    public int Grains => Volatile.Read(ref _grains);

    /// <summary>Whether the key has an entry, or an operation at this node is using its proposer.</summary>
    public bool Contains(Key key) => _homes.ContainsKey(key);

    /// <summary>Makes an activation the holder of the key's entry, until it is detached.</summary>
    public KeyHome Attach(Key key, IKeyActivation grain)
    {
        lock (_gate)
        {
            var home = HomeOf(key);
            if (home.Grain is null) _grains++;
            home.Grain = grain;
            Keep(home);
            return home;
        }
    }

    /// <summary>Does nothing if another activation has taken the entry over.</summary>
    public void Detach(KeyHome home, IKeyActivation grain)
    {
        lock (_gate)
        {
            if (home.Grain != grain) return;
            (home.Grain, _grains) = (null, _grains - 1);
            Unlist(home);
            EndIfUnused(home);
        }
    }

    /// <summary>A silo that is killed does not deactivate its grains.</summary>
    internal void DetachAll()
    {
        foreach (var home in _homes.Values)
            if (home.Grain is { } grain)
                Detach(home, grain);
    }

    /// <summary>The proposer of the key stays until the entry is returned.</summary>
    /// <param name="keeps">It stays afterward too, although no grain holds it.</param>
    internal KeyHome Rent(Key key, bool keeps)
    {
        lock (_gate)
        {
            var home = HomeOf(key);
            home.Users++;
            if (keeps) Keep(home);
            return home;
        }
    }

    internal void Return(KeyHome home)
    {
        lock (_gate)
        {
            home.Users--;
            Measure(home);
            EndIfUnused(home);
        }
    }

    /// <returns>Null unless the key's grain is active, and not about to end.</returns>
    internal KeyHome? FindActive(Key key) =>
        _homes.TryGetValue(key, out var home) && home is { Grain: not null, Place: not null } ? home : null;

    /// <summary>Notes a read of a key without a grain. A race only costs a wrong guess.</summary>
    /// <returns>Whether it had one a moment ago too, so that its grain is worth activating.</returns>
    internal bool IsUsedAgain(Key key)
    {
        var isRepeated = _usedOnce.TryRemove(key);
        (isRepeated ? _evicted : _usedOnce).Add(key);
        return isRepeated;
    }

    /// <summary>Charges an entry for the value that it holds now.</summary>
    internal void Measure(KeyHome home)
    {
        lock (_gate)
        {
            if (home.Place is null) return;
            Charge(home, EntryBytes + home.HeldBytes);
            EvictExcess();
        }
    }

    private KeyHome HomeOf(Key key) =>
        _homes.TryGetValue(key, out var home) ? home : _homes[key] = new(key, cluster, own, this);

    private void Keep(KeyHome home)
    {
        if (home.Place is not null) return;
        home.Place = (_evicted.TryRemove(home.Key) ? _residents : _newcomers).AddLast(home);
        Measure(home);
    }

    private void EvictExcess()
    {
        while (_bytes > capacity || _newcomers.Count > _maxNewcomers)
        {
            var areNewcomersTooMany = _newcomers.Count > _maxNewcomers || _newcomerBytes > capacity / 4;
            var home = (areNewcomersTooMany ? _newcomers : _residents).First!.Value;
            var stays = home.TakeUses() > (areNewcomersTooMany ? 1 : 0);
            var bytes = home.ChargedBytes;
            Unlist(home);
            if (stays)
            {
                home.Place = _residents.AddLast(home);
                Charge(home, bytes);
                continue;
            }
            if (areNewcomersTooMany) _evicted.Add(home.Key);
            home.Grain?.Evict();
            EndIfUnused(home);
        }
    }

    private void Unlist(KeyHome home)
    {
        if (home.Place is not { List: { } queue } place) return;
        Charge(home, 0);
        queue.Remove(place);
        home.Place = null;
    }

    private void Charge(KeyHome home, int bytes)
    {
        _bytes += bytes - home.ChargedBytes;
        if (home.Place!.List == _newcomers) _newcomerBytes += bytes - home.ChargedBytes;
        home.ChargedBytes = bytes;
    }

    private void EndIfUnused(KeyHome home)
    {
        if (home is not { Users: 0, Grain: null, Place: null }) return;
        home.End();
        _homes.TryRemove(home.Key, out _);
    }
}
