using System.Text.Json;

namespace OrleansKv.Streaming;

/// <summary>How far a queue has been delivered, and since when. It is stored as JSON, and only moves forward.</summary>
/// <param name="Next">
/// The first position that may not have reached all its subscribers: a new reader starts there.
/// </param>
/// <param name="Oldest">The entries below this position are deleted, or about to be.</param>
/// <param name="Marks">Earlier values of <paramref name="Next"/> within the retention, the oldest first.</param>
internal sealed record QueueCheckpoint(long Next, long Oldest, QueueCheckpoint.Mark[] Marks)
{
    /// <summary>Marks in one retention: an entry is kept for up to a sixteenth longer.</summary>
    private const int Steps = 16;

    public static readonly QueueCheckpoint Start = new(1, 1, []);

    /// <exception cref="JsonException">The value is not a checkpoint.</exception>
    public static QueueCheckpoint Parse(Value value) =>
        JsonSerializer.Deserialize<QueueCheckpoint>(value.Bytes.Span, JsonSerializerOptions.Web) is
        { Next: >= 1, Oldest: >= 1, Marks: not null } valid
            ? valid
            : throw new JsonException("The value is not a checkpoint.");

    /// <param name="needed">
    /// The first position that a subscriber still needs. It is below <see cref="Next"/> while one reads old events.
    /// </param>
    /// <returns>The same object if nothing has changed.</returns>
    public QueueCheckpoint Advance(long needed, DateTimeOffset now, TimeSpan retention)
    {
        var (time, kept) = (now.ToUnixTimeMilliseconds(), (long)retention.TotalMilliseconds);
        var moved = this;
        if (needed > Next)
        {
            var step = Math.Max(1, kept / Steps);
            var by = (time + step - 1) / step * step;
            moved = new(needed, Oldest, [.. Marks.Where(mark => mark.By < by), new(needed, by)]);
        }
        if (moved.Marks.LastOrDefault(mark => mark.By + kept <= time) is not { } due) return moved;
        var oldest = Math.Max(Oldest, Math.Min(due.Next, needed));
        Mark[] marks = [.. moved.Marks.Where(mark => mark.Next > oldest && mark.By >= due.By)];
        return oldest == Oldest && marks.Length == moved.Marks.Length ? moved : new(moved.Next, oldest, marks);
    }

    /// <summary>The entries below a position had been delivered by a time, in Unix milliseconds.</summary>
    public sealed record Mark(long Next, long By);
}
