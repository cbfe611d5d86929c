using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;

namespace OrleansKv.Redis.Commands;

/// <summary>
/// The commands that Redis would have carried out and this node has refused. Libraries swallow such errors, so the
/// operator must be able to see them.
/// </summary>
internal sealed class RefusedCommands(ILoggerFactory logs)
{
    internal const string Others = "(others)";
    private const string Unnamed = "an unnamed library";

    /// <summary>
    /// The most command names counted separately. Each is a metric series, and clients can send arbitrary names.
    /// </summary>
    private const int MostNames = 100;

    private readonly Lock _gate = new();
    private readonly SortedDictionary<string, long> _counts = new(StringComparer.Ordinal);
    private readonly ILogger _log = logs.CreateLogger("OrleansKv.Redis");

    /// <summary>The number of refused commands by name, since the start of the process.</summary>
    public IReadOnlyDictionary<string, long> Counts
    {
        get
        {
            lock (_gate) return new SortedDictionary<string, long>(_counts, StringComparer.Ordinal);
        }
    }

    public void Measure(Meter meter) => meter.CreateObservableCounter(
        "orleanskv.redis.refused", () => ByCommand(Counts), "{command}",
        "Commands of Redis that this node does not support, by name.");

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
