using System.Text;
using OrleansKv.Streaming;

namespace OrleansKv.Providers.Tests.Streams;

public sealed class CheckpointTests
{
    private static readonly DateTimeOffset Noon = new(2030, 1, 1, 12, 0, 0, TimeSpan.Zero);

    [Theory, InlineData(0), InlineData(10), InlineData(3600)]
    public void An_entry_is_kept_for_the_retention_after_its_delivery_and_not_much_longer(int seconds)
    {
        var (retention, checkpoint) = (TimeSpan.FromSeconds(seconds), QueueCheckpoint.Start);
        // In second n, the entry n is delivered.
        for (var now = 1; now < 10_000; now++)
        {
            checkpoint = checkpoint.Advance(now + 1, Noon.AddSeconds(now), retention);
            Assert.InRange(
                checkpoint.Oldest, Math.Max(1, now - seconds - seconds / 16 - 1), Math.Max(1, now - seconds + 1));
            Assert.InRange(checkpoint.Marks.Length, 0, 18);
        }
        var idle = checkpoint.Advance(10_000, Noon.AddDays(1), retention);
        Assert.Equal((10_000, 10_000, 0), (idle.Next, idle.Oldest, idle.Marks.Length));
        Assert.Same(idle, idle.Advance(10_000, Noon.AddDays(2), retention));
    }

    [Fact]
    public void A_subscriber_that_reads_old_entries_keeps_them_and_does_not_move_the_checkpoint_back()
    {
        var hour = TimeSpan.FromHours(1);
        var held = QueueCheckpoint.Start.Advance(100, Noon, hour).Advance(40, Noon.AddDays(1), hour);
        Assert.Equal((100, 40), (held.Next, held.Oldest));
        Assert.Equal(100, held.Advance(100, Noon.AddDays(1), hour).Oldest);
    }

    [Fact]
    public void Its_stored_form_does_not_change()
    {
        const string Stored = """{"next":9,"oldest":3,"marks":[{"next":9,"by":1000}]}""";
        var checkpoint = QueueCheckpoint.Parse(Value.FromText(Stored));
        Assert.Equal(
            (9, 3, new QueueCheckpoint.Mark(9, 1000)),
            (checkpoint.Next, checkpoint.Oldest, checkpoint.Marks[0]));
        Assert.Equal(Value.FromText(Stored).Bytes.ToArray(), checkpoint.ToValue().Bytes.ToArray());
        var id = Guid.AllBitsSet;
        var lag = new Lag("a/1", id, 9001, 2) { Since = 5, Subscriber = "b/1", Failure = new(9, 6, "No") };
        Assert.Equal(
            Stored[..^1] + $$""","read":12,"lagging":[{"stream":"a/1","subscription":"{{id}}","sequence":"""
            + """9001,"index":2,"since":5,"subscriber":"b/1","failure":{"sequence":9,"since":6,"error":"No"}}]}""",
            Encoding.UTF8.GetString(checkpoint.With([lag], 12, 0).ToValue().Bytes.Span));
    }

    [Theory, InlineData(0, 100, 100), InlineData(500, 499, 499), InlineData(long.MaxValue, 5000, 9000)]
    public void Subscribers_that_are_not_listed_hold_back_the_queue(long recent, int least, int most)
    {
        var lags = Enumerable.Range(1, 10_000).Reverse().Select(n =>
            new Lag($"orders/{n}", Guid.AllBitsSet, n * 1000, 0) { Failure = new(n * 1000, 1, new('x', 500)) });
        var stored = QueueCheckpoint.Parse(QueueCheckpoint.Start.With(lags, 20_000, recent).ToValue());
        Assert.InRange(stored.Lagging!.Length, least, most);
        Assert.Equal(stored.Lagging.Length + 1, stored.Read);
        Assert.Same(stored, stored.With(lags, 20_000, recent));
    }

    [Fact]
    public void The_name_of_any_stream_can_be_reversed()
    {
        var (random, bytes) = (new Random(1), (byte[])[.. "/%+ a2F"u8, 0, 0xC3, 0xFF]);
        for (var i = 0; i < 1000; i++)
        {
            var stream = StreamId.Create(random.GetItems(bytes, i % 5), random.GetItems(bytes, 1 + i % 7));
            Assert.Equal(stream, Lag.StreamOf(Lag.NameOf(stream)));
        }
    }
}
