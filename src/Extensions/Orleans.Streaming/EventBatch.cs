using Orleans.Providers.Streams.Common;
using Orleans.Serialization;
using Orleans.Streams;

namespace OrleansKv.Streaming;

/// <summary>
/// The stored form of the events of one OnNextAsync or OnNextBatchAsync call. A queue entry is an array of these, in
/// Orleans' serialization format. An empty one only makes the pulling agent look up the stream's subscribers.
/// </summary>
/// <param name="Events">A serialized array of objects. Only consumers need to know their types.</param>
/// <param name="Context">The serialized request context of the producer, if it had one.</param>
[GenerateSerializer, Immutable, Alias("OrleansKv.StoredEvents")]
internal sealed record StoredEvents(
    [property: Id(0)] StreamId Stream, [property: Id(1)] int Count, [property: Id(2)] byte[] Events,
    [property: Id(3)] byte[]? Context)
{
    /// <summary>
    /// When the events were sent, in Unix milliseconds by the producer's clock; 0 if written by version 0.4.
    /// </summary>
    [Id(4)] public long SentAt { get; init; }

    /// <summary>
    /// The only subscription that receives these events, for a resent dead letter; null for all subscriptions.
    /// </summary>
    [Id(5)] public Guid? Recipient { get; init; }

    /// <summary>For a resent dead letter, the 1-based index of the only event to deliver; 0 for all events.</summary>
    [Id(6)] public int Only { get; init; }

    /// <summary>The approximate serialized size.</summary>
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
    /// <summary>
    /// The most batches in one queue entry. A batch's sequence number is the entry's position times this, plus its
    /// index in the entry.
    /// </summary>
    public const int PerEntry = 1000;

    [NonSerialized] private readonly Serializer _serializer;

    [GeneratedActivatorConstructor]
    public EventBatch(Serializer serializer) => _serializer = serializer;

    [Id(0)] public StoredEvents Stored { get; init; } = null!;

    [Id(1)] public long Sequence { get; init; }

    /// <summary>The 1-based index of the only event to deliver from this batch; 0 for all events.</summary>
    [Id(2)] public int Only { get; init; }

    public StreamId StreamId => Stored.Stream;

    public StreamSequenceToken SequenceToken => new EventSequenceTokenV2(Sequence, Only);

    public Place Place => new(Sequence, Only);

    /// <summary>Why the request context could not be imported, which fails the delivery.</summary>
    [field: NonSerialized] public string? ContextError { get; private set; }

    /// <summary>The parts of this batch that a subscription should receive.</summary>
    /// <param name="index">
    /// The first event wanted, or 0 for the whole batch. From the middle of a batch, events are delivered one by one.
    /// </param>
    public IEnumerable<EventBatch> For(Guid? subscription, int index)
    {
        if ((Stored.Recipient ?? subscription) != subscription) return [];
        if (Stored.Only > 0) return index <= Stored.Only ? [Part(Stored.Only)] : [];
        if (index <= 0 || Stored.Count == 1) return [this];
        return Enumerable.Range(index, Math.Max(0, Stored.Count - index + 1)).Select(Part);

        EventBatch Part(int only) => new(_serializer) { Stored = Stored, Sequence = Sequence, Only = only };
    }

    /// <summary>
    /// Returns the events of the given type with their tokens. Other types are skipped, as in Orleans' providers.
    /// </summary>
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
            // Fail the delivery later instead. The cursor is not yet pinned to this batch, so throwing here would make
            // the agent skip it.
            ContextError = e.Message;
            return false;
        }
    }
}
