using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Scripting;

/// <summary>The scripts that a node knows by their digests. The one unused for longest is evicted (LRU).</summary>
internal sealed class ScriptCache
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, LinkedListNode<Script>> _known = new(StringComparer.OrdinalIgnoreCase);
    private readonly LinkedList<Script> _byUse = new();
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

    public Script Load(byte[] source)
    {
        var digest = Script.DigestOf(source);
        if (Find(digest) is { } known) return known;
        var script = Script.Compile(source, digest);
        lock (_gate)
        {
            if (_known.ContainsKey(digest)) return script;
            (_known[digest], _bytes) = (_byUse.AddLast(script), _bytes + script.Bytes);
            while (_known.Count > RedisLimits.Scripts || _bytes > RedisLimits.CachedScriptBytes * MemoryLimit.Share)
                Evict();
        }
        return script;
    }

    public void Clear()
    {
        lock (_gate)
            while (_known.Count > 0)
                Evict();
    }

    private void Evict()
    {
        var oldest = _byUse.First!.Value;
        _byUse.RemoveFirst();
        _known.Remove(oldest.Digest);
        _bytes -= oldest.Bytes;
    }
}
