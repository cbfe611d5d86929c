using OrleansKv.Consensus;

namespace OrleansKv.Replication.Replicas;

/// <summary>
/// The tombstones that this replica erased most recently. On disk, an erased key looks like one that the replica has
/// missed, and catch-up must tell the two apart for entries that it has just fetched (rule R147).
/// </summary>
/// <remarks>Thread-safe. Evicted in two generations: when the newer one is full, the older one is dropped.</remarks>
internal sealed class RecentErasures
{
    /// <summary>
    /// How many erased tombstones each of the two generations holds: more than all voters erase at one time.
    /// </summary>
    internal const int Capacity = 8192;

    private readonly Lock _gate = new();
    private Dictionary<(Key, long Epoch), Ballot> _newer = [];
    private Dictionary<(Key, long Epoch), Ballot> _older = [];
    private volatile int _generation = 1;

    /// <summary>The number of the newer generation; never 0.</summary>
    public int Generation => _generation;

    /// <summary>Remembers an erased tombstone. Called by the writer.</summary>
    public void Add(Key key, long epoch, Ballot accepted)
    {
        lock (_gate)
        {
            if (_newer.Count >= Capacity)
            {
                (_older, _newer) = (_newer, _older);
                _newer.Clear();
                _generation++;
            }
            _newer[(key, epoch)] = accepted;
        }
    }

    /// <summary>Whether the replica is known to have erased this entry, or a later one of its key.</summary>
    public bool Covers(Request.Accept copy)
    {
        var register = (copy.Key, copy.Epoch);
        lock (_gate)
            return _newer.GetValueOrDefault(register) >= copy.Ballot
                || _older.GetValueOrDefault(register) >= copy.Ballot;
    }

    /// <summary>
    /// Whether the replica may have erased this entry, or a later one of its key, in the given generation or since.
    /// Also true if that generation is forgotten. Called by the writer.
    /// </summary>
    public bool MayCover(Request.Accept copy, int generation) => _generation > generation + 1 || Covers(copy);
}
