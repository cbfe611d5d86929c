using Orleans.Concurrency;

namespace OrleansKv.Grains;

/// <summary>
/// One key of the store: the virtual actor that holds its value, answers its gets and proposes its changes.
/// </summary>
/// <remarks>
/// The grain's string key is the store's key. Requests interleave; the grain orders the changes itself. A canceled call
/// throws <see cref="OperationCanceledException"/>, but its change may have taken effect. If the Orleans client was set
/// up with AddOrleansKvGrainClient or UseGateways, a call that loses its node is retried with the same operation id,
/// and returns a result instead of throwing an Orleans exception.
/// </remarks>
[Alias("OrleansKv.Key")]
public interface IKeyGrain : IGrainWithStringKey
{
    /// <summary>Reads the key's value, linearizably.</summary>
    [AlwaysInterleave]
    [Alias("Get")]
    Task<KeyRead> GetAsync(CancellationToken cancellationToken = default);

    /// <summary>Reads the key's history, linearizably.</summary>
    [AlwaysInterleave]
    [Alias("History")]
    Task<HistoryRead> GetHistoryAsync(CancellationToken cancellationToken = default);

    /// <summary>Applies one change. A committed change is on the disks of a majority of the nodes.</summary>
    /// <returns>The result, which must be checked: <see cref="KeyWrite.EnsureCommitted"/> throws on failure.</returns>
    /// <exception cref="ArgumentException">The change is malformed, or over a limit.</exception>
    [AlwaysInterleave]
    [Alias("Change")]
    Task<KeyWrite> ChangeAsync(KeyChange change, CancellationToken cancellationToken = default);
}
