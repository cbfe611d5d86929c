using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Scripting;

/// <summary>The scripts that a node knows by their digests. The one unused for longest is evicted (LRU).</summary>
internal sealed class ScriptCache
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, LinkedListNode<Script>> _known = new(StringComparer.OrdinalIgnoreCase);
    private readonly LinkedList<Script> _byUse = new();

    /// <summary>The scripts that only callers with the read role have loaded.</summary>
    private readonly HashSet<Script> _ofReaders = [];
    private long _bytes;

    public Script? Find(string digest)
    {
        lock (_gate)
        {
            if (!_known.TryGetValue(digest, out var found)) return null;
            _byUse.Remove(found);
            _byUse.AddLast(found);
            return found.Value;
        }
    }

    /// <param name="isReader">
    /// Whether the caller may only read. Its script then evicts those of readers first, or it could flush the cache.
    /// </param>
    public Script Load(byte[] source, bool isReader)
    {
        var digest = Script.DigestOf(source);
        var script = Find(digest) ?? Script.Compile(source, digest);
        lock (_gate)
        {
            if (!isReader) _ofReaders.Remove(script);
            if (_known.ContainsKey(digest)) return script;
            _known[digest] = _byUse.AddLast(script);
            _bytes += script.Bytes;
            while (_known.Count > RedisLimits.Scripts || _bytes > RedisLimits.CachedScriptBytes * MemoryLimit.Share)
                Evict(isReader && _ofReaders.Count > 0 ? _byUse.First(_ofReaders.Contains) : _byUse.First!.Value);
            if (isReader && _known.ContainsKey(digest)) _ofReaders.Add(script);
        }
        return script;
    }

    public void Clear()
    {
        lock (_gate)
            while (_known.Count > 0)
                Evict(_byUse.First!.Value);
    }

    private void Evict(Script script)
    {
        _byUse.Remove(_known[script.Digest]);
        _known.Remove(script.Digest);
        _ofReaders.Remove(script);
        _bytes -= script.Bytes;
    }
}
