using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Orleans.Streams;

namespace OrleansKv.Streaming;

/// <summary>
/// Publishes backlog and dead letter gauges for the stream queues that this silo reads, and for those that no silo
/// reads.
/// </summary>
internal sealed class StreamMetrics
{
    private readonly ConcurrentDictionary<string, Provider> _providers = new();

    public StreamMetrics(IMeterFactory meters)
    {
        var meter = meters.Create("OrleansKv.Orleans");
        Gauge("backlog", "{entry}", "Entries from the oldest undelivered one on.", queue => queue.Backlog.Entries);
        Gauge("undelivered.age", "s", "How long the oldest undelivered event has waited.", queue => queue.Backlog.Age);
        Gauge("failing", "{subscription}", "Subscriptions whose next event fails.", queue => queue.Backlog.Failing);
        Gauge("dead_letters", "{letter}", "Events that were given up and are kept.", queue => queue.Letters);

        void Gauge(string name, string unit, string description, Func<Figures, double> read) =>
            meter.CreateObservableGauge($"orleanskv.stream.{name}", () => Observe(read), unit, description);
    }

    public void Add(string provider, IReadOnlyDictionary<QueueId, QueueReader> readers, UnreadQueues unread) =>
        _providers[provider] = new(readers, unread);

    private IEnumerable<Measurement<double>> Observe(Func<Figures, double> read) =>
        from provider in _providers
        from queue in provider.Value.Queues
        select new Measurement<double>(
            read(queue), new("orleanskv.provider", provider.Key), new("orleanskv.queue", queue.Queue));

    private sealed record Figures(int Queue, Backlog Backlog, int Letters);

    private sealed record Provider(IReadOnlyDictionary<QueueId, QueueReader> Readers, UnreadQueues Unread)
    {
        public IEnumerable<Figures> Queues => Readers.Where(queue => !queue.Value.HasEnded)
            .Select(queue => new Figures((int)queue.Key.GetNumericId(), queue.Value.Backlog, queue.Value.Letters.Count))
            .UnionBy(Unread.Backlogs.Select(queue => new Figures(queue.Queue, queue.Backlog, 0)), queue => queue.Queue);
    }
}

/// <summary>The undelivered entries and failing subscriptions of a queue, for metrics.</summary>
/// <param name="Age">The age of the oldest undelivered event, in seconds.</param>
internal sealed record Backlog(long Entries, double Age, int Failing)
{
    /// <param name="unreadSince">When the entries not yet read began to wait, in Unix milliseconds.</param>
    public static Backlog Of(Lag[] lags, QueueCache cache, long head, long unreadSince)
    {
        var needed = Math.Max(cache.Oldest, lags.Select(lag => lag.Position).Append(cache.End).Min());
        var entries = Math.Max(0, head + 1 - Math.Max(1, needed));
        var since = lags.Select(lag => lag.Since > 0 ? lag.Since : lag.Failure?.Since ?? long.MaxValue)
            .Append(unreadSince).Min();
        return new(
            entries, entries == 0 ? 0 : Math.Max(0, cache.Now - since) / 1000.0,
            lags.Count(lag => lag.Failure is not null));
    }
}
