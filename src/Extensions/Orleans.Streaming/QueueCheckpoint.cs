using System.Text.Json;
using System.Text.Json.Serialization;

namespace OrleansKv.Streaming;

/// <summary>
/// The delivery progress of a queue, with the times that decide when entries may be deleted. Stored as JSON.
/// </summary>
/// <remarks>
/// It includes the lagging subscribers, because a key per subscriber would cost a write per delivery.
/// </remarks>
/// <param name="Next">The first position that may not have reached all its subscribers.</param>
/// <param name="Oldest">The entries below this position are deleted, or about to be.</param>
/// <param name="Marks">Earlier values of <paramref name="Next"/> within the retention, the oldest first.</param>
internal sealed record QueueCheckpoint(long Next, long Oldest, QueueCheckpoint.Mark[] Marks)
{
    /// <summary>
    /// How many progress marks cover one retention period. An entry may thus be kept up to a sixteenth longer.
    /// </summary>
    private const int Steps = 16;

    /// <summary>
    /// The size limit for a checkpoint's list of lagging subscribers. It fits about 5,000, and keeps the checkpoint
    /// within the value limit of 1 MiB.
    /// </summary>
    private const int MaxBytes = 1_000_000;

    /// <summary>How many lagging subscribers are stored with their names and errors.</summary>
    private const int Named = 100;

    private static readonly JsonSerializerOptions Json =
        new(JsonSerializerOptions.Web) { DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault };

    public static readonly QueueCheckpoint Start = new(1, 1, []);

    /// <summary>The position at which a new reader starts. Only the lagging subscribers need earlier entries.</summary>
    public long? Read { get; init; }

    public Lag[]? Lagging { get; init; }

    /// <summary>The first position that has not been read, according to this checkpoint.</summary>
    [JsonIgnore]
    public long Unread => Read ?? Next;

    /// <exception cref="JsonException">The value is not a checkpoint.</exception>
    public static QueueCheckpoint Parse(Value value) =>
        JsonSerializer.Deserialize<QueueCheckpoint>(value.Bytes.Span, Json) is
        { Next: >= 1, Oldest: >= 1, Marks: not null } valid
        && Array.TrueForAll(valid.Lagging ?? [], lag => Lag.StreamOf(lag?.Stream) is not null)
            ? valid
            : throw new JsonException("The value is not a checkpoint.");

    public Value ToValue() => new(JsonSerializer.SerializeToUtf8Bytes(this, Json), Value.Json);

    /// <summary>
    /// Returns a checkpoint that lists the subscribers furthest behind. If some do not fit, its read position is moved
    /// back to cover them.
    /// </summary>
    /// <param name="end">The position after the last entry that was read.</param>
    /// <param name="recent">Subscribers from this position on are merely busy, and listed only if they are few.</param>
    /// <returns>This object if nothing has changed.</returns>
    public QueueCheckpoint With(IEnumerable<Lag> lags, long end, long recent)
    {
        var (listed, bytes) = (new List<Lag>(), 0);
        foreach (var lag in lags.OrderBy(lag => lag.Sequence))
        {
            var stored = listed.Count < Named ? lag : lag.Brief();
            bytes += JsonSerializer.SerializeToUtf8Bytes(stored, Json).Length + 1;
            if (bytes > MaxBytes || (listed.Count >= Named && lag.Position >= recent))
            {
                end = Math.Min(end, lag.Position);
                break;
            }
            listed.Add(stored);
        }
        return end == Read && listed.SequenceEqual(Lagging ?? [])
            ? this
            : this with { Read = end, Lagging = [.. listed] };
    }

    /// <summary>
    /// Records delivery progress, and moves <see cref="Oldest"/> past the entries whose retention has ended.
    /// </summary>
    /// <param name="needed">
    /// The first position that a subscriber still needs. It is below <see cref="Next"/> while one reads old events.
    /// </param>
    /// <returns>This object if nothing has changed.</returns>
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

    /// <summary>
    /// Records that all entries below position Next were delivered by the time By, in Unix milliseconds.
    /// </summary>
    public sealed record Mark(long Next, long By);
}
