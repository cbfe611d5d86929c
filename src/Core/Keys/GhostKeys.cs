using System.Numerics;
using System.Runtime.InteropServices;

namespace OrleansKv;

/// <summary>
/// The ghost list of a cache: remembers which keys were evicted last, without their values. A key that returns
/// while it is here has been used twice, and is admitted to the main part of the cache (2Q, T. Johnson and D.
/// Shasha 1994; S3-FIFO, J. Yang et al. 2023).
/// </summary>
/// <remarks>
/// Not thread-safe. A direct-mapped table of hashes, 8 bytes per key: a key may be forgotten early or, rarely, mistaken
/// for another. Either only causes a poor caching decision.
/// </remarks>
internal sealed class GhostKeys
{
    private readonly int[] _hashes;

    /// <summary>Creates an empty list.</summary>
    /// <param name="capacity">
    /// The number of keys to remember. The table has at least twice as many slots, to keep collisions rare.
    /// </param>
    public GhostKeys(int capacity) =>
        _hashes = new int[BitOperations.RoundUpToPowerOf2((uint)Math.Max(1, capacity) * 2)];

    /// <summary>Adds a key; it replaces the key that had the same slot.</summary>
    public void Add(Key key)
    {
        var hash = Hash(key);
        _hashes[Slot(hash)] = hash;
    }

    /// <summary>Removes the key.</summary>
    /// <returns>False when the key is not here.</returns>
    public bool TryRemove(Key key)
    {
        var hash = Hash(key);
        ref var at = ref _hashes[Slot(hash)];
        if (at != hash) return false;
        at = 0;
        return true;
    }

    /// <summary>A hash of the key that is the same in every process. Never 0, which marks an empty slot.</summary>
    private static int Hash(Key key) =>
        (int)Crc32C.Of(MemoryMarshal.AsBytes(key.Text.AsSpan())) is var hash and not 0 ? hash : 1;

    private int Slot(int hash) => hash & (_hashes.Length - 1);
}
