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
        Assert.Equal(Value.FromText(Stored).Bytes.ToArray(), Value.FromJson(checkpoint).Bytes.ToArray());
    }
}
