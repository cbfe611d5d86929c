using OrleansKv.Consensus;

namespace OrleansKv.Simulation.Shells;

/// <summary>
/// A client that watches all keys. It resumes with its last token at any node: after a crash, after silence, or for no
/// reason. Sometimes it begins again instead, with or without a snapshot.
/// </summary>
internal sealed class ShellWatcher(ShellWorld world)
{
    private const int Heartbeat = 200;

    /// <summary>The silence after which it resumes elsewhere.</summary>
    private const long Patience = 10 * Heartbeat;

    private readonly ShellRequests _ask = new(world);
    private readonly HashSet<Key> _unread = [];
    private WatchedKeys _keys = new(world);
    private WatchStream? _stream;
    private string? _token;
    private long _heard;

    /// <summary>The first key of which it does not know what is chosen; null: it knows all.</summary>
    public Key? Missed => world.ClientKeys
        .Where(key => _unread.Contains(key) || !_keys.IsRight(key, world.Chosen(key)))
        .Select(key => (Key?)key).FirstOrDefault();

    /// <summary>Its node sends it events or heartbeats.</summary>
    public bool IsServed => world.Loop.Now <= _heard + Patience;

    public void Resume()
    {
        if (_token is null || (!world.IsCalm && world.Dice.Chance(world.Plan.NewWatch))) BeginAgain();
        var node = world.Dice.Pick([.. world.Nodes]);
        var query = new WatchQuery("", _token, _token is null && world.Dice.Chance(0.5), Heartbeat);
        world.Note(null, $"a watch of {node.Id} begins after {_token ?? "nothing"}, with a snapshot: {query.Snapshot}");
        _heard = world.Loop.Now;
        _stream = new(world, Receive);
        _stream.Open(node, query);
        CheckLater(_stream);
    }

    public void Leave()
    {
        _stream?.Leave();
        _stream = null;
    }

    public string Shows(Key key) => $"{_keys.Shows(key)}{(_unread.Contains(key) ? ", not read yet" : "")}";

    private void BeginAgain()
    {
        (_token, _keys) = (null, new(world));
        _unread.Clear();
    }

    private void CheckLater(WatchStream stream) => world.Loop.After(100, () =>
    {
        if (_stream != stream) return;
        var isLost = stream.IsOver || !IsServed;
        if (!isLost && (world.IsCalm || !world.Dice.Chance(world.Plan.WatchEnds)))
        {
            CheckLater(stream);
            return;
        }
        Leave();
        world.Loop.After(world.Dice.Around(50), Resume);
    });

    private void Receive(WatchEvent told)
    {
        world.Note(told.Key, $"a watcher receives {told.Kind} {told.Revision}, {told.Token}");
        (_token, _heard) = (told.Token, world.Loop.Now);
        _keys.Receive(told);
        if (!IsExplained(told))
            world.Fail(new(told.Key, $"no request explains the event {told.Kind} at revision {told.Revision}"));
        if (told is { Key: { } shown, Value: { } value }) world.Shown(shown, told.Revision, value);
        if (told.Kind == WatchKind.Ready)
            foreach (var key in world.ClientKeys)
                if (_unread.Add(key))
                    Read(key, _keys);
        if (_unread.Count == 0 && !world.IsCalm && world.Dice.Chance(0.3)) world.Watchers.Add(Twin());
    }

    /// <summary>Whether the clients' requests explain the kind of an event, and the expiry that it shows.</summary>
    private bool IsExplained(WatchEvent told) => told switch
    {
        { Kind: WatchKind.Put, Key: { } key, Value: { } value } =>
            world.History.MayExpireAt(key, value, world.TimeOf(told.ExpiresAt?.ToUnixTimeMilliseconds())),
        { Kind: WatchKind.Delete, Key: { } key } => world.History.MayBeDeletedAt(key, told.Revision),
        { Kind: WatchKind.Expire, Key: { } key } => world.History.MayHaveExpiredAt(key, told.Revision),
        _ => true,
    };

    /// <summary>What was there before the watch, a client reads once the watch is ready.</summary>
    private void Read(Key key, WatchedKeys keys)
    {
        if (keys != _keys) return; // it has begun again
        var before = keys.Discarded;
        _ask.Get(world.Dice.Pick([.. world.Nodes]), key, result =>
        {
            if (result is ReadResult.Unavailable || keys.Discarded != before)
            {
                world.Loop.After(world.Dice.Around(50), () => Read(key, keys));
                return;
            }
            if (result is ReadResult.Found found) keys.Read(key, found.Revision);
            if (keys == _keys) _unread.Remove(key);
        });
    }

    /// <summary>A copy of this client, as if it had lost its connection now.</summary>
    private ShellWatcher Twin() => new(world) { _keys = _keys.Copy(), _token = _token };
}

/// <summary>
/// The watchers. Some lose their connection and reconnect only once the cluster is quiet, so that no later event hides
/// a change that their tokens skip.
/// </summary>
internal sealed class ShellWatchers(ShellWorld world)
{
    private const long Patience = 30_000;

    private readonly List<ShellWatcher> _connected = [];
    private readonly List<ShellWatcher> _away = [];

    public void Start()
    {
        for (var i = 0; i < world.Plan.Watchers; i++)
        {
            var watcher = new ShellWatcher(world);
            _connected.Add(watcher);
            world.Loop.After(world.Dice.Around(100), watcher.Resume);
        }
    }

    /// <summary>Adds a client that has lost its connection.</summary>
    public void Add(ShellWatcher away) => _away.Add(away);

    /// <summary>Each client must come to know the last revision of each key.</summary>
    public void Demand(string when)
    {
        foreach (var watcher in _away) watcher.Resume();
        List<ShellWatcher> all = [.. _connected, .. _away];
        for (var end = world.Loop.Now + Patience; all.Exists(watcher => watcher.Missed is not null);)
        {
            if (world.Loop.Now >= end) throw Missing(all, when);
            world.Loop.Run(20, () => false);
        }
        foreach (var watcher in _away) watcher.Leave();
        _away.Clear();
    }

    private Violation Missing(List<ShellWatcher> all, string when)
    {
        var watcher = all.First(watcher => watcher.Missed is not null);
        var key = watcher.Missed!.Value;
        var chosen = world.Chosen(key) is { } entry ? $"revision {entry.Revision}" : "no value";
        return watcher.IsServed
            ? new(key, $"a watcher knows {watcher.Shows(key)} {when}, and the key has {chosen}")
            : new(key, $"a watcher hears nothing {when}");
    }
}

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
