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
    /// <summary>In Unix milliseconds, by the producer's clock; 0 from a producer of 0.4.</summary>
    [Id(4)] public long SentAt { get; init; }

    /// <summary>A dead letter that is sent again is for this subscription alone.</summary>
    [Id(5)] public Guid? Recipient { get; init; }

    /// <summary>The index of the one event that such a letter is limited to; 0: all events.</summary>
    [Id(6)] public int Only { get; init; }

    /// <summary>About what it takes in an entry.</summary>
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

    public Place Place => new(Sequence, Only);

    /// <summary>Why the request context could not be imported, which fails the delivery.</summary>
    [field: NonSerialized] public string? ContextError { get; private set; }

    /// <param name="index">A subscriber that resumes in the middle gets each remaining event by itself.</param>
    public IEnumerable<EventBatch> For(Guid? subscription, int index)
    {
        if ((Stored.Recipient ?? subscription) != subscription) return [];
        if (Stored.Only > 0) return index <= Stored.Only ? [Part(Stored.Only)] : [];
        if (index <= 0 || Stored.Count == 1) return [this];
        return Enumerable.Range(index, Math.Max(0, Stored.Count - index + 1)).Select(Part);

        EventBatch Part(int only) => new(_serializer) { Stored = Stored, Sequence = Sequence, Only = only };
    }

    /// <summary>As with Orleans' own providers, a consumer does not see events of other types.</summary>
    public IEnumerable<Tuple<T, StreamSequenceToken>> GetEvents<T>()
    {
        var events = Stored.Count == 0 ? [] : Payloads.Read<object?[]>(_serializer, Stored.Events);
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
        try
        {
            RequestContextExtensions.Import(Payloads.Read<Dictionary<string, object>>(_serializer, context));
            return true;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The agent calls this before the delivery holds the cursor, so an exception would skip the batch.
            ContextError = e.Message;
            return false;
        }
    }
}
