namespace OrleansKv.Engine.Tests;

/// <summary>The limit of changes in progress, against a store whose throughput is known.</summary>
public sealed class WorkLimitTests
{
    private const int MiB = 1024 * 1024;

    private readonly SteppedTime _time = new();

    [Theory]
    [InlineData(1, 16, MiB)]
    [InlineData(1, 128, MiB)]
    [InlineData(5, 128, MiB)]
    [InlineData(20, 128, MiB)]
    [InlineData(100, 1000, MiB)]
    [InlineData(2, 1000, 100)]
    [InlineData(20, 5000, 100)]
    [InlineData(12, 8, MiB)]
    public void A_store_that_is_asked_for_far_more_than_it_can_do_acknowledges_four_fifths_of_it(
        int megabytesPerSecond, int clients, int valueBytes)
    {
        var run = new ClosedLoop(_time, megabytesPerSecond * (long)MiB, clients, valueBytes);
        Assert.InRange(run.Share(new WorkLimit(_time)), 0.8, 1.05);
    }

    /// <summary>What the limit is for: without one, every change waits for all the others until its deadline.</summary>
    [Fact]
    public void Without_a_limit_it_acknowledges_next_to_nothing()
    {
        var run = new ClosedLoop(_time, 5 * MiB, clients: 128, MiB);
        Assert.InRange(run.Share(limit: null), 0, 0.1);
    }

    [Fact]
    public void The_limit_recovers_after_a_disk_has_hung()
    {
        var limit = new WorkLimit(_time);
        for (var i = 0; i < 20; i++) Measure(limit, TimeSpan.FromSeconds(2.5));
        Assert.Equal(WorkLimit.MinBytes, limit.Limit);
        for (var i = 0; i < 20; i++)
        {
            while (limit.TryEnter(MiB) is not null) { }
            Measure(limit, TimeSpan.FromMilliseconds(100));
        }
        Assert.True(limit.Limit > WorkLimit.InitialBytes, $"{limit.Limit}");
    }

    [Fact]
    public void A_limit_that_was_not_reached_does_not_grow()
    {
        var limit = new WorkLimit(_time);
        for (var i = 0; i < 20; i++) Measure(limit, TimeSpan.FromMilliseconds(200));
        Assert.Equal(WorkLimit.InitialBytes, limit.Limit);
    }

    [Fact]
    public void A_slow_body_gives_its_place_to_others_and_needs_one_again()
    {
        var limit = new WorkLimit(_time);
        var slow = Fill(limit);
        Assert.Null(limit.TryEnter(MiB));
        _time.Pass(TimeSpan.FromSeconds(1.1));
        var others = Fill(limit);
        Assert.Equal(slow.Count, others.Count);

        Assert.True(others[0].TryStart(MiB));
        Assert.False(slow[0].TryStart(MiB));
        foreach (var place in others) place.Dispose();
        Assert.True(slow[1].TryStart(MiB));
        foreach (var place in slow) place.Dispose();
        Assert.Equal(slow.Count, Fill(limit).Count);
    }

    [Fact]
    public void A_body_that_is_longer_than_it_said_needs_room_for_the_rest()
    {
        var limit = new WorkLimit(_time);
        var chunked = limit.TryEnter(0)!;
        var others = Fill(limit);
        Assert.False(chunked.TryStart(MiB));
        others[0].Dispose();
        Assert.True(chunked.TryStart(MiB));
    }

    private static List<WorkLimit.Place> Fill(WorkLimit limit)
    {
        var places = new List<WorkLimit.Place>();
        while (limit.TryEnter(MiB) is { } place) places.Add(place);
        return places;
    }

    private void Measure(WorkLimit limit, TimeSpan taken)
    {
        var started = _time.GetTimestamp();
        _time.Pass(taken);
        limit.Measured(started, MiB);
    }

    /// <summary>
    /// Clients that send the next change when the last one has ended, and wait a second after a refusal. The store
    /// carries out one change after another at a constant rate, including those that have failed at their deadline.
    /// </summary>
    private sealed class ClosedLoop(SteppedTime time, long bytesPerSecond, int clients, int valueBytes)
    {
        private const long Deadline = 2500;
        private const long Pause = 1000;
        private const long WarmUp = 20_000;
        private const long End = 60_000;

        /// <summary>What happens next, by its time: a client sends, or a change ends.</summary>
        private readonly PriorityQueue<Action, (long At, int Order)> _events = new();
        private int _order;
        private double _storeIsFreeAt;
        private long _acknowledged;

        private double Work => WorkLimit.OfChange + valueBytes;

        /// <returns>The acknowledged part of what the store could have done.</returns>
        public double Share(WorkLimit? limit)
        {
            for (var i = 0; i < clients; i++) At(i % Pause, () => Send(limit));
            while (_events.TryDequeue(out var next, out var when) && when.At < End)
            {
                time.GoTo(when.At);
                next();
            }
            return _acknowledged * Work / (bytesPerSecond * (End - WarmUp) / 1000.0);
        }

        private void Send(WorkLimit? limit)
        {
            var now = time.GetTimestamp();
            var place = limit?.TryEnter(valueBytes);
            if (limit is not null && place is null)
            {
                At(now + Pause, () => Send(limit));
                return;
            }
            place?.TryStart(valueBytes);
            _storeIsFreeAt = Math.Max(now, _storeIsFreeAt) + (1000 * Work / bytesPerSecond);
            var isInTime = _storeIsFreeAt <= now + Deadline;
            At(isInTime ? (long)Math.Ceiling(_storeIsFreeAt) : now + Deadline, () =>
            {
                if (isInTime && time.GetTimestamp() >= WarmUp) _acknowledged++;
                place?.Dispose();
                limit?.Measured(now, valueBytes);
                Send(limit);
            });
        }

        private void At(long time, Action what) => _events.Enqueue(what, (time, _order++));
    }
}
