using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;

namespace OrleansKv.Redis.Commands;

/// <summary>
/// The commands that Redis would have carried out and this node has refused, and those that it has split into several
/// steps. Libraries swallow such errors, and no reply shows a split, so the operator must be able to see them.
/// </summary>
public sealed class RefusedCommands(ILoggerFactory logs)
{
    internal const string Others = "(others)";
    private const string Unnamed = "an unnamed library";

    /// <summary>
    /// The most command names counted separately. Each is a metric series, and clients can send arbitrary names.
    /// </summary>
    private const int MostNames = 100;

    private readonly Lock _gate = new();
    private readonly SortedDictionary<string, long> _counts = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, long> _splits = new(StringComparer.Ordinal);
    private readonly ILogger _log = logs.CreateLogger("OrleansKv.Redis");

    /// <summary>The number of refused commands by name, since the start of the process.</summary>
    public IReadOnlyDictionary<string, long> Counts
    {
        get
        {
            lock (_gate) return new SortedDictionary<string, long>(_counts, StringComparer.Ordinal);
        }
    }

    /// <summary>
    /// The number of commands that ran in several steps instead of atomically, by name, since the start of the process.
    /// </summary>
    public IReadOnlyDictionary<string, long> Splits => _splits.ToImmutableSortedDictionary(StringComparer.Ordinal);

    public void Measure(Meter meter)
    {
        meter.CreateObservableCounter(
            "orleanskv.redis.refused", () => ByCommand(Counts), "{command}",
            "Commands of Redis that this node does not support, by name.");
        meter.CreateObservableCounter(
            "orleanskv.redis.split", () => ByCommand(Splits), "{command}",
            "Commands of Redis that were carried out in several steps, and not atomically, by name.");
    }

    internal void NoteSplit(string name, RedisSession session)
    {
        if (_splits.AddOrUpdate(name, 1, (_, count) => count + 1) == 1)
            Log.Split(_log, name, session.Address, session.Library ?? Unnamed);
    }

    internal void Note(string name, RedisSession session)
    {
        lock (_gate)
        {
            if (_counts.Count >= MostNames && !_counts.ContainsKey(name)) name = Others;
            if ((_counts[name] = _counts.GetValueOrDefault(name) + 1) > 1) return;
        }
        Log.Refused(_log, name, session.Address, session.Library ?? Unnamed);
    }

    private static IEnumerable<Measurement<long>> ByCommand(IReadOnlyDictionary<string, long> counts) =>
        counts.Select(one => new Measurement<long>(one.Value, new KeyValuePair<string, object?>("command", one.Key)));
}
