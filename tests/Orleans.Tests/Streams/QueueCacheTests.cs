using Microsoft.Extensions.Time.Testing;
using Orleans.Configuration;
using Orleans.Providers.Streams.Common;
using Orleans.Streams;
using OrleansKv.Streaming;

namespace OrleansKv.Providers.Tests.Streams;

/// <summary>The test plays the pulling agent and the reader, with a list as the store.</summary>
public sealed class QueueCacheTests
{
    private static readonly StreamId Orders = StreamId.Create("orders", "1");

    private readonly FakeTimeProvider _time = new();
    private readonly NotedLog _log = new();
    private readonly StreamPullingAgentOptions _agent = new();
    private readonly List<EventBatch> _stored = [];
    private QueueCache _cache = null!;

    public QueueCacheTests() => Start(1 << 20);

    [Fact]
    public void Every_cursor_gets_its_stream_in_order_and_holds_what_it_has_not_got_whatever_is_in_memory()
    {
        for (var seed = 0; seed < 60; seed++)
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
                _cache.Settle();
                var owed = readers.Select(reader => reader.Owed(_stored)).Append(_cache.End).Min();
                Assert.True(_cache.Needed() <= owed, $"Seed {seed}, step {step}: the checkpoint passes {owed}.");
            }
            for (var isBusy = true; isBusy;)
                isBusy = readers.Exists(reader => reader.Step(_stored)) || Restore(random.Next(1, 12));
            Assert.All(readers, reader => Assert.Equal(long.MaxValue, reader.Owed(_stored)));
            Assert.Equal(_cache.End, _cache.Needed());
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
    public void An_event_that_fails_is_offered_again_for_an_hour_and_then_skipped_with_an_error()
    {
        using var cursor = _cache.GetCacheCursor(Orders, null);
        Append(1, Orders);
        Append(1, Orders);
        Assert.Same(_stored[0], Next(cursor));
        for (var minute = 0; minute < 60; minute++)
        {
            cursor.RecordDeliveryFailure();
            Assert.Same(_stored[0], Next(cursor));
            _time.Advance(TimeSpan.FromMinutes(1));
            _cache.Settle();
            Assert.Equal(1, _cache.Needed());
        }
        cursor.RecordDeliveryFailure();
        Assert.Same(_stored[1], Next(cursor));
        Assert.StartsWith("Error: A subscriber of the stream orders/1 kept failing", Assert.Single(_log.Lines));
    }

    [Fact]
    public void The_last_checkpoint_keeps_what_an_agent_drops_when_it_shuts_down()
    {
        var cursor = _cache.GetCacheCursor(Orders, null);
        Append(1, Orders);
        Append(1, Orders);
        _cache.Settle();
        Next(cursor);
        Next(cursor);
        cursor.Dispose();
        Assert.Equal(2, _cache.Needed());
        _cache.Settle();
        Append(1, StreamId.Create("never", "registered"));
        Assert.Equal(3, _cache.Needed());
    }

    [Fact]
    public void A_subscriber_holds_the_checkpoint_before_it_has_a_cursor()
    {
        var subscription = Guid.NewGuid();
        _cache.BeginHandshake(subscription);
        Append(1, Orders);
        _cache.Settle();
        Assert.Equal(1, _cache.Needed());
        _cache.EndHandshake(subscription);
        Assert.Equal(2, _cache.Needed());
    }

    [Fact]
    public async Task Batches_that_the_agent_gathers_are_all_held_until_they_are_delivered()
    {
        _agent.BatchContainerBatchSize = 10;
        var turns = new TaskFactory(new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler);
        using var cursor = _cache.GetCacheCursor(Orders, null);
        for (var i = 0; i < 13; i++) Append(1, Orders);
        _cache.Settle();
        foreach (var (count, needed) in new[] { (10, 1), (4, 11), (1, 14) })
        {
            await turns.StartNew(() => Enumerable.Range(0, count).Select(_ => Next(cursor)).ToList());
            Assert.Equal(needed, await turns.StartNew(_cache.Needed));
        }
    }

    [Fact]
    public void A_token_of_another_provider_is_a_miss_and_not_a_wait_without_end() =>
        Assert.Throws<QueueCacheMissException>(
            () => _cache.GetCacheCursor(Orders, new EventSequenceTokenV2(DateTime.UnixEpoch.Ticks)));

    private static IBatchContainer? Next(IQueueCacheCursor cursor) =>
        cursor.MoveNextWithResult().Kind == QueueCacheCursorMoveResultKind.Success ? cursor.GetCurrent(out _) : null;

    private static long PositionOf(EventBatch batch) => batch.Sequence / EventBatch.PerEntry;

    private void Start(long maxBytes)
    {
        _cache = new(_agent, () => { }, _time, _log, maxBytes);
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
            if ((_delivering = (EventBatch?)Next(cursor)) is null) return false;
            Assert.Same(Expected(stored), _delivering);
            next = stored.IndexOf(_delivering) + 1;
            return true;
        }

        private EventBatch? Expected(List<EventBatch> stored) =>
            stored.Skip(next).FirstOrDefault(batch => batch.StreamId == stream);
    }
}
