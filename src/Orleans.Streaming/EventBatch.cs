using Orleans.Providers.Streams.Common;
using Orleans.Serialization;
using Orleans.Streams;

namespace OrleansKv.Streaming;

/// <summary>
/// The events of one OnNextAsync or OnNextBatchAsync, as they are stored: an entry of a queue is an array of these, in
/// the format of Orleans' serializer. Without events, it only makes the pulling agent look at its stream.
/// </summary>
/// <param name="Events">A serialized array of objects. Only consumers need to know their types.</param>
/// <param name="Context">The serialized request context of the producer, if it had one.</param>
[GenerateSerializer, Immutable, Alias("OrleansKv.StoredEvents")]
internal sealed record StoredEvents(
    [property: Id(0)] StreamId Stream, [property: Id(1)] int Count, [property: Id(2)] byte[] Events,
    [property: Id(3)] byte[]? Context)
{
    /// <summary>No less than it takes in an entry.</summary>
    public int Bytes => Stream.FullKey.Length + Events.Length + (Context?.Length ?? 0) + 64;

    public static StoredEvents None(StreamId stream) => new(stream, 0, [], null);
}

/// <summary>Stored events at their place in a queue, as the pulling agent passes them to consumers.</summary>
/// <remarks>
/// The token of the batch has the event index 0, and so has a single event. Several events count from 1, so that a
/// consumer that has processed the first is not mistaken for one that has processed all.
/// </remarks>
[GenerateSerializer, Immutable, Alias("OrleansKv.EventBatch")]
internal sealed class EventBatch : IBatchContainer
{
    /// <summary>A sequence number is the position of the entry times this, plus the index in the entry.</summary>
    public const int PerEntry = 1000;

    [NonSerialized] private readonly Serializer _serializer;

    [GeneratedActivatorConstructor]
    public EventBatch(Serializer serializer) => _serializer = serializer;

    [Id(0)] public StoredEvents Stored { get; init; } = null!;

    [Id(1)] public long Sequence { get; init; }

    /// <summary>The index of the one event that it is limited to; 0: all events.</summary>
    [Id(2)] public int Only { get; init; }

    public StreamId StreamId => Stored.Stream;

    public StreamSequenceToken SequenceToken => new EventSequenceTokenV2(Sequence, Only);

    /// <summary>For a consumer that resumes in the middle: its remaining events, each with its own token.</summary>
    public IEnumerable<EventBatch> From(int index) => index <= 0 || Stored.Count == 1
        ? [this]
        : Enumerable.Range(index, Math.Max(0, Stored.Count - index + 1))
            .Select(only => new EventBatch(_serializer) { Stored = Stored, Sequence = Sequence, Only = only });

    /// <summary>As with Orleans' own providers, a consumer does not see events of other types.</summary>
    public IEnumerable<Tuple<T, StreamSequenceToken>> GetEvents<T>()
    {
        var events = Stored.Count == 0 ? [] : _serializer.Deserialize<object?[]>(Stored.Events)!;
        for (var i = 0; i < events.Length; i++)
        {
            var index = events.Length == 1 ? 0 : i + 1;
            if ((Only == 0 || Only == index) && (events[i] is T || (events[i] is null && default(T) is null)))
                yield return new((T)events[i]!, new EventSequenceTokenV2(Sequence, index));
        }
    }

    public bool ImportRequestContext()
    {
        if (Stored.Context is not { } context) return false;
        RequestContextExtensions.Import(_serializer.Deserialize<Dictionary<string, object>>(context));
        return true;
    }
}
