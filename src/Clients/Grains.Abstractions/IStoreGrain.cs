using Orleans.Concurrency;

namespace OrleansKv.Grains;

/// <summary>
/// The entry point to the whole store, with one activation on each node. It routes a call to the grain of its key, and
/// fails over if the key's owner is down.
/// </summary>
/// <remarks>
/// A canceled call throws <see cref="OperationCanceledException"/>, but its change may have taken effect. An invalid
/// key throws <see cref="ArgumentException"/>. Calls are retried in the same way as those of <see cref="IKeyGrain"/>.
/// </remarks>
[Alias("OrleansKv.Store")]
public interface IStoreGrain : IGrainWithIntegerKey
{
    /// <summary>Reads a key's value, linearizably.</summary>
    [AlwaysInterleave]
    [Alias("Get")]
    Task<KeyRead> GetAsync(string key, CancellationToken cancellationToken = default);

    /// <summary>
    /// Reads a key's value, and decides its earlier changes whose outcome was unknown: see
    /// <see cref="Consistency.Settled"/>.
    /// </summary>
    [AlwaysInterleave]
    [Alias("GetSettled")]
    Task<KeyRead> GetSettledAsync(string key, CancellationToken cancellationToken = default);

    /// <summary>Reads a key's history, linearizably.</summary>
    [AlwaysInterleave]
    [Alias("History")]
    Task<HistoryRead> GetHistoryAsync(string key, CancellationToken cancellationToken = default);

    /// <summary>
    /// Applies one change through the key's grain. A committed change is on the disks of a majority of the nodes.
    /// </summary>
    /// <returns>The result, which must be checked: <see cref="KeyWrite.EnsureCommitted"/> throws on failure.</returns>
    [AlwaysInterleave]
    [Alias("Change")]
    Task<KeyWrite> ChangeAsync(
        string key, KeyChange change, CancellationToken cancellationToken = default);

    /// <summary>Stores a value under the next key of a sequence.</summary>
    /// <param name="put">The value, with its id and its time to live, and without a condition.</param>
    /// <returns>The result. If committed, <see cref="KeyWrite.Number"/> is the position in the sequence.</returns>
    [AlwaysInterleave]
    [Alias("Push")]
    Task<KeyWrite> PushAsync(string prefix, KeyChange put, CancellationToken cancellationToken = default);

    /// <summary>Deletes everything, atomically.</summary>
    /// <remarks>
    /// When a connection breaks, Orleans may resend a call that has already taken effect. A resent clear would delete
    /// everything written since. <see cref="BeginClearAsync"/> and <see cref="ClearEpochAsync"/> prevent that.
    /// </remarks>
    /// <returns>The result, which must be checked: <see cref="KeyWrite.EnsureCommitted"/> throws on failure.</returns>
    [AlwaysInterleave]
    [Alias("Clear")]
    Task<KeyWrite> ClearAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Reads the current clear epoch, which makes <see cref="ClearEpochAsync"/> safe to retry. Changes nothing.
    /// </summary>
    /// <returns>If committed, its revision is the epoch to clear.</returns>
    [AlwaysInterleave]
    [Alias("BeginClear")]
    Task<KeyWrite> BeginClearAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Atomically deletes everything that was written up to the end of this clear epoch. Safe to retry at any node:
    /// writes made after the clear took effect survive.
    /// </summary>
    /// <param name="epoch">From <see cref="BeginClearAsync"/>, called for this clear.</param>
    /// <returns>The result, which must be checked: <see cref="KeyWrite.EnsureCommitted"/> throws on failure.</returns>
    /// <exception cref="ArgumentException">The epoch is negative.</exception>
    [AlwaysInterleave]
    [Alias("ClearEpoch")]
    Task<KeyWrite> ClearEpochAsync(long epoch, CancellationToken cancellationToken = default);

    /// <summary>
    /// The next events of a watch, or an empty page after <see cref="KeyWatch.Wait"/> without any.
    /// <see cref="StoreWatch"/> turns the pages into an endless stream.
    /// </summary>
    [AlwaysInterleave]
    [Alias("Watch")]
    [ResponseTimeout("00:00:30")]
    Task<WatchPage> WatchAsync(KeyWatch watch, CancellationToken cancellationToken = default);

    /// <summary>Lists one page of keys in byte order, each read linearizably.</summary>
    /// <param name="after">The cursor of the previous page; null for the first page.</param>
    /// <param name="limit">The maximum number of keys. All their values are sent in one message.</param>
    [AlwaysInterleave]
    [Alias("List")]
    Task<KeyPage> ListAsync(
        string prefix, string? after, int limit, bool withValues,
        CancellationToken cancellationToken = default);

    /// <summary>
    /// Lists one page of a range of keys. The query's mode may ask for a count or the next key of a queue instead.
    /// </summary>
    [AlwaysInterleave]
    [Alias("ListRange")]
    Task<KeyPage> ListRangeAsync(ListQuery query, bool withValues, CancellationToken cancellationToken = default);

    /// <summary>The status of the cluster as known to this node.</summary>
    [AlwaysInterleave]
    [Alias("Status")]
    Task<ClusterStatus> GetStatusAsync(CancellationToken cancellationToken = default);
}
