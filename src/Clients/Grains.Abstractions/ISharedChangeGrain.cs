using Orleans.Concurrency;

namespace OrleansKv.Grains;

/// <summary>
/// The store grain's interface for single-key changes that share a message. The changes are independent: each runs as
/// if it had been sent to <see cref="IStoreGrain.ChangeAsync"/>. It is only for this library's own client.
/// </summary>
[Alias("OrleansKv.SharedChanges")]
internal interface ISharedChangeGrain : IGrainWithIntegerKey
{
    /// <summary>Starts all changes, and responds shortly after the first one has ended.</summary>
    /// <exception cref="ArgumentException">There are no changes, or too many; nothing was changed.</exception>
    [AlwaysInterleave]
    [Alias("ChangeEach")]
    Task<SharedReply> ChangeEachAsync([Immutable] SharedChange[] changes);

    /// <summary>Returns further results, shortly after the next one is ready. A ticket can be used once.</summary>
    /// <exception cref="InvalidOperationException">
    /// This node does not know the ticket. The changes may have been applied, as after any other failure of this call.
    /// </exception>
    [AlwaysInterleave]
    [Alias("Collect")]
    Task<SharedReply> CollectAsync(Guid ticket);
}

/// <summary>One change in a shared message.</summary>
/// <param name="TraceParent">The W3C id of the caller's span; null if the call is not traced.</param>
[GenerateSerializer, Immutable, Alias("OrleansKv.SharedChange")]
internal readonly record struct SharedChange(
    [property: Id(0)] string Key, [property: Id(1)] KeyChange Change, [property: Id(2)] string? TraceParent = null,
    [property: Id(3)] string? TraceState = null)
{
    /// <summary>The most changes in one message. With more, the cost of the message is already negligible.</summary>
    public const int MaxPerMessage = 64;
}

/// <summary>The results that are ready, out of those that the client of a shared message still awaits.</summary>
/// <param name="Ticket">Identifies the remaining results; null if there are none.</param>
[GenerateSerializer, Immutable, Alias("OrleansKv.SharedReply")]
internal sealed record SharedReply([property: Id(0)] SharedResult[] Results, [property: Id(1)] Guid? Ticket);

/// <summary>
/// How one change of a shared message ended. An exception is sent as text, because one that the client cannot
/// deserialize would fail the whole reply.
/// </summary>
/// <param name="Index">The position of the change in its message.</param>
/// <param name="Write">The result; null if the change threw an exception.</param>
/// <param name="Error">The message of the exception.</param>
/// <param name="IsInvalid">Whether the exception rejected the arguments, so that nothing was changed.</param>
[GenerateSerializer, Immutable, Alias("OrleansKv.SharedResult")]
internal readonly record struct SharedResult(
    [property: Id(0)] int Index, [property: Id(1)] KeyWrite? Write, [property: Id(2)] string? Error = null,
    [property: Id(3)] bool IsInvalid = false);
