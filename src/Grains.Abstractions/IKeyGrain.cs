using Orleans.Concurrency;

namespace OrleansKv.Grains;

/// <summary>
/// One key of the store: the virtual actor that holds its value, answers its gets and proposes its changes.
/// </summary>
/// <remarks>
/// The grain's string key is the store's key. Requests interleave; the grain orders the changes itself. A
/// call that is canceled ends with an <see cref="OperationCanceledException"/>; its change may have taken
/// effect. In an Orleans client that AddOrleansKv or UseGateways has set up, a call is retried under the id of its
/// change when a node is lost, and ends with a result instead of an exception of Orleans.
/// </remarks>
[Alias("OrleansKv.Key")]
public interface IKeyGrain : IGrainWithStringKey
{
    /// <summary>Reads the key's value, linearizably.</summary>
    [AlwaysInterleave]
    [Alias("Get")]
    Task<KeyRead> GetAsync(CancellationToken cancellationToken = default);

    /// <summary>Reads the revisions that the key has kept, linearizably.</summary>
    [AlwaysInterleave]
    [Alias("History")]
    Task<HistoryRead> GetHistoryAsync(CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not implement {nameof(GetHistoryAsync)}.");

    /// <summary>Applies one change. Committed means: on the disks of a majority.</summary>
    /// <returns>The result, which must be checked: <see cref="KeyWrite.EnsureCommitted"/> throws on failure.</returns>
    /// <exception cref="ArgumentException">The change is malformed, or over a limit.</exception>
    [AlwaysInterleave]
    [Alias("Change")]
    Task<KeyWrite> ChangeAsync(KeyChange change, CancellationToken cancellationToken = default);
}
