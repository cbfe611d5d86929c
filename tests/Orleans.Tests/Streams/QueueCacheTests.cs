using Microsoft.Extensions.Time.Testing;
using Orleans.Streams;
using OrleansKv.Streaming;

namespace OrleansKv.Providers.Tests.Streams;

/// <summary>The test plays the pulling agent and the reader, with a list as the store.</summary>
public sealed class QueueCacheTests
{
    private static readonly StreamId Orders = StreamId.Create("orders", "1");

    private readonly FakeTimeProvider _time = new();
    private readonly NotedLog _log = new();
    private readonly List<EventBatch> _stored = [];
    private QueueCache _cache = null!;

    public QueueCacheTests() => Start(1 << 20);

    [Fact, Tier(2)]
    public void Every_cursor_gets_its_stream_in_order_and_holds_what_it_has_not_got_whatever_is_in_memory()
    {
        for (var seed = 0; seed < 30; seed++)
        {
            var random = new Random(seed);
            var streams = Enumerable.Range(0, 1 + seed % 7).Select(i => StreamId.Create("s", $"{i}")).ToArray();
            var readers = new List<Reader>();
            _stored.Clear();
            Start(random.Next(1_000_000));
            for (var step = 0; step < 600; step++)
            {
                var stream = streams[random.Next(streams.Length)];
                var choice = random.Next(20);
                if (choice < 5)
                    Append(random.Next(40_000), [.. random.GetItems(streams, random.Next(1, 4))]);
                else if (choice == 5 && random.Next(_stored.Count + 1) is var at && at < _stored.Count)
                    readers.Add(new(_cache.GetCacheCursor(stream, _stored[at].SequenceToken), stream, at));
                else if (choice == 6) readers.Add(new(_cache.GetCacheCursor(stream, null), stream, _stored.Count));
                else if (choice < 10) Restore(random.Next(1, 12));
                else if (readers.Count > 0) readers[random.Next(readers.Count)].Step(_stored);
                var owed = readers.Select(reader => reader.Owed(_stored)).Append(_cache.End).Min();
                Assert.True(Needed() <= owed, $"Seed {seed}, step {step}: the checkpoint passes {owed}.");
            }
            for (var isBusy = true; isBusy;)
                isBusy = readers.Exists(reader => reader.Step(_stored)) || Restore(random.Next(1, 12));
            Assert.All(readers, reader => Assert.Equal(long.MaxValue, reader.Owed(_stored)));
            Assert.Equal(_cache.End, Needed());
        }
    }

    [Fact]
    public void A_cursor_reads_only_the_evicted_entries_that_have_events_of_its_stream()
    {
        Start(maxBytes: 0);
        Append(300_000, Orders);
        for (var i = 0; i < 20; i++) Append(300_000, StreamId.Create("other", $"{i}"));
        using var cursor = _cache.GetCacheCursor(Orders, _stored[0].SequenceToken);
        Assert.Null(Next(cursor));
        Assert.True(Restore(100));
        Assert.Same(_stored[0], Next(cursor));
        Assert.Null(Next(cursor));
        Assert.Null(_cache.Wanted());
    }

    [Fact]
    public void A_stored_place_is_kept_until_a_lookup_shows_that_its_subscription_is_gone()
    {
        _cache.Start(new(2, 1, []) { Read = 9, Lagging = [new("orders/1", Guid.NewGuid(), 2000, 0)] });
        Assert.Equal([Orders], _cache.TakeWoken());
        _cache.GetCacheCursor(Orders, null).Dispose();
        Assert.Equal(2, Needed());
        using (_cache.GetCacheCursor(Orders, null)) _cache.Subscriptions.NoteLookup(Orders, subscribers: 0);
        Assert.Equal(9, Needed());
        Assert.Contains("no longer exists", Assert.Single(_log.Lines));
    }

    [Fact]
    public void Many_lagging_streams_are_looked_up_a_few_at_a_time()
    {
        Lag[] lags = [.. Enumerable.Range(0, 70).Select(n => new Lag($"orders/{n}", null, 1000, 0))];
        _cache.Start(QueueCheckpoint.Start with { Lagging = lags });
        Assert.Equal([32, 32, 6, 0], Enumerable.Range(0, 4).Select(_ => _cache.TakeWoken().Length).ToArray());
    }

    [Fact]
    public void Entries_that_reach_a_stopping_agent_do_not_count_as_read()
    {
        _cache.IsClosed = true;
        Append(1, Orders);
        Assert.Equal(1, Needed());
    }

    private static IBatchContainer? Next(IQueueCacheCursor cursor) =>
        cursor.MoveNextWithResult().Kind == QueueCacheCursorMoveResultKind.Success ? cursor.GetCurrent(out _) : null;

    private static long PositionOf(EventBatch batch) => batch.Sequence / EventBatch.PerEntry;

    private long Needed() => _cache.Subscriptions.Lags.Select(lag => lag.Position).Append(_cache.End).Min();

    private void Start(long maxBytes)
    {
        _cache = new(() => { }, _time, _log, maxBytes);
        _cache.Start(QueueCheckpoint.Start);
    }

    /// <summary>One entry, with a batch for each stream.</summary>
    private void Append(int bytes, params StreamId[] streams)
    {
        var (position, events) = (_cache.End, new byte[bytes]);
        var batches = streams.Select((stream, i) => new EventBatch(null!)
        {
            Stored = new(stream, 1, events, null),
            Sequence = position * EventBatch.PerEntry + i,
        }).ToList();
        _stored.AddRange(batches);
        _cache.AddToCache([.. _cache.Offer(new(position, position + 1, batches))]);
    }

    /// <returns>False if no cursor waits.</returns>
    private bool Restore(int entries)
    {
        if (_cache.Wanted() is not var (from, to)) return false;
        to = Math.Min(to, from + entries);
        _cache.Restore(new(from, to, _stored.FindAll(batch => PositionOf(batch) >= from && PositionOf(batch) < to)));
        return true;
    }

    /// <param name="next">The index of the first stored batch that it may get.</param>
    private sealed class Reader(IQueueCacheCursor cursor, StreamId stream, int next)
    {
        private EventBatch? _delivering;

        /// <summary>The position of the first batch that is not known to be delivered.</summary>
        public long Owed(List<EventBatch> stored) =>
            (_delivering ?? Expected(stored)) is { } batch ? PositionOf(batch) : long.MaxValue;

        public bool Step(List<EventBatch> stored)
        {
            ((StreamCursor)cursor).Release();
            if ((_delivering = (EventBatch?)Next(cursor)) is null) return false;
            ((StreamCursor)cursor).Hold(_delivering);
            Assert.Same(Expected(stored), _delivering);
            next = stored.IndexOf(_delivering) + 1;
            return true;
        }

        private EventBatch? Expected(List<EventBatch> stored) =>
            stored.Skip(next).FirstOrDefault(batch => batch.StreamId == stream);
    }
}
