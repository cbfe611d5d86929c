namespace Orleans.Streams;

/// <summary>
/// The events that an OrleansKv stream provider has given up delivering. It is registered in the silo as a keyed
/// service under the provider's name. Store failures throw <see cref="OrleansException"/>.
/// </summary>
public interface IStreamDeadLetters
{
    /// <summary>Lists all dead letters. Those of one stream are in the order of their events.</summary>
    IAsyncEnumerable<StreamDeadLetter> ListAsync(CancellationToken cancellationToken = default);

    /// <summary>Appends the events of a letter to their stream, with new tokens, and then deletes the letter.</summary>
    /// <param name="id">The id of the letter.</param>
    /// <param name="toAllSubscribers">
    /// Whether all subscribers get the events. By default, only the subscription that failed does.
    /// </param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>False if there is no such letter.</returns>
    /// <exception cref="InvalidOperationException">That subscription no longer exists. The letter is kept.</exception>
    Task<bool> ResendAsync(string id, bool toAllSubscribers = false, CancellationToken cancellationToken = default);

    /// <summary>Discards a letter.</summary>
    /// <returns>False if there is no such letter.</returns>
    Task<bool> DeleteAsync(string id, CancellationToken cancellationToken = default);
}

/// <summary>The events of one producer call that a subscriber failed to process.</summary>
public sealed class StreamDeadLetter
{
    private readonly IBatchContainer _batch;

    internal StreamDeadLetter(
        string id, IBatchContainer batch, GrainId subscriber, DateTimeOffset givenUpAt, string error) =>
        (Id, _batch, Subscriber, GivenUpAt, Error) = (id, batch, subscriber, givenUpAt, error);

    /// <summary>Identifies the letter within its provider.</summary>
    public string Id { get; }

    /// <summary>The stream of the events.</summary>
    public StreamId Stream => _batch.StreamId;

    /// <summary>The grain or client that failed.</summary>
    public GrainId Subscriber { get; }

    /// <summary>The time of the last attempt.</summary>
    public DateTimeOffset GivenUpAt { get; }

    /// <summary>The type and message of the last exception, up to 500 characters.</summary>
    public string Error { get; }

    /// <summary>The events that are of this type.</summary>
    /// <exception cref="OrleansException">This program does not know the class of an event.</exception>
    public IReadOnlyList<T> GetEvents<T>() => [.. _batch.GetEvents<T>().Select(each => each.Item1)];
}
