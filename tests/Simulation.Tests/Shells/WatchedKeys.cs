using OrleansKv.Consensus;

namespace OrleansKv.Simulation.Shells;

/// <summary>What a client knows of each key, by the events of its watch and by what it has read.</summary>
internal sealed class WatchedKeys(ShellWorld world)
{
    private readonly Dictionary<Key, Known> _keys = [];

    /// <summary>How often all was discarded: an answer to an earlier read counts no longer.</summary>
    public int Discarded { get; private set; }

    public WatchedKeys Copy()
    {
        var copy = new WatchedKeys(world) { Discarded = Discarded };
        foreach (var (key, known) in _keys) copy._keys[key] = known;
        return copy;
    }

    public void Read(Key key, long revision)
    {
        var known = _keys.GetValueOrDefault(key);
        if (revision > known.Revision) _keys[key] = known with { Revision = revision, IsThere = true };
    }

    public void Receive(WatchEvent told)
    {
        if (told.Kind is WatchKind.Resync or WatchKind.Clear) Discard(told.Kind);
        if (told.Key is not { } key) return;
        var known = _keys.GetValueOrDefault(key);
        if (told.Revision < known.Delivered)
            world.Fail(new(key, $"a watcher receives revision {told.Revision} after {known.Delivered}"));
        if (told.Revision >= known.Revision)
            known = known with { Revision = told.Revision, IsThere = told.Kind == WatchKind.Put };
        _keys[key] = known with { Delivered = told.Revision };
    }

    /// <summary>Whether the client knows of a key what is chosen; null: it has no value.</summary>
    public bool IsRight(Key key, Entry? chosen)
    {
        var known = _keys.GetValueOrDefault(key);
        return chosen is null ? !known.IsThere : known.IsThere && known.Revision == chosen.Revision;
    }

    public string Shows(Key key) => $"{_keys.GetValueOrDefault(key)}";

    private void Discard(WatchKind why)
    {
        Discarded++;
        foreach (var key in _keys.Keys.ToList())
            _keys[key] = why == WatchKind.Resync ? default : _keys[key] with { IsThere = false };
    }

    /// <param name="Delivered">The revision of the last event.</param>
    private readonly record struct Known(long Revision, bool IsThere, long Delivered);
}
