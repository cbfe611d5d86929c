using System.Buffers;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace OrleansKv.Client.Caching;

/// <summary>
/// An IDistributedCache on the store. The store expires the entries; an access extends a sliding entry without
/// sending its value again, but not beyond its absolute expiration. Calls have the cache's own deadline, and fail
/// immediately while the store is known to be unavailable.
/// </summary>
/// <exception cref="KeyValueException">The store did not complete the call within the deadline.</exception>
internal sealed class OrleansKvCache : IBufferDistributedCache
{
    /// <summary>
    /// The largest clock difference from the store at which an entry's absolute expiry is not corrected.
    /// </summary>
    private static readonly TimeSpan ClockTolerance = TimeSpan.FromSeconds(1);

    private readonly IKeyValueClient _client;
    private readonly TimeProvider _time;
    private readonly OrleansKvCacheOptions _options;
    private readonly CacheCircuit _circuit;
    private readonly CacheKeys _keys;

    /// <summary>Creates a cache that keeps its entries in the store.</summary>
    /// <param name="client">The client of the store. The cache's deadline replaces the client's.</param>
    /// <param name="options">The cache's options. Do not modify them after this call.</param>
    /// <param name="time">The clock that converts expiration dates to lifetimes, and times the circuit breaker.</param>
    /// <exception cref="ArgumentException">The options are not valid; the message says why.</exception>
    public OrleansKvCache(IKeyValueClient client, IOptions<OrleansKvCacheOptions> options, TimeProvider time)
        : this(client, options, time, circuitTime: time)
    {
    }

    private OrleansKvCache(
        IKeyValueClient client, IOptions<OrleansKvCacheOptions> options, TimeProvider time, TimeProvider circuitTime)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(time);
        new OrleansKvCacheOptionsValidator().ThrowUnlessValid(options.Value, nameof(options));
        (_client, _time, _options) = (client, time, options.Value);
        (_circuit, _keys) = (new(_options, circuitTime), new(_options.KeyPrefix));
    }

    /// <inheritdoc/>
    public async Task<byte[]?> GetAsync(string key, CancellationToken token = default) =>
        (await AccessAsync(key, token).ConfigureAwait(false))?.ToArray();

    /// <inheritdoc/>
    public async ValueTask<bool> TryGetAsync(
        string key, IBufferWriter<byte> destination, CancellationToken token = default)
    {
        ArgumentNullException.ThrowIfNull(destination);
        if (await AccessAsync(key, token).ConfigureAwait(false) is not { } bytes) return false;
        destination.Write(bytes.Span);
        return true;
    }

    /// <inheritdoc/>
    public Task SetAsync(
        string key, byte[] value, DistributedCacheEntryOptions options, CancellationToken token = default)
    {
        ArgumentNullException.ThrowIfNull(value);
        return StoreAsync(key, value, options, token);
    }

    /// <inheritdoc/>
    public async ValueTask SetAsync(
        string key, ReadOnlySequence<byte> value, DistributedCacheEntryOptions options,
        CancellationToken token = default) =>
        await StoreAsync(key, value.ToArray(), options, token).ConfigureAwait(false);

    /// <inheritdoc/>
    public Task RefreshAsync(string key, CancellationToken token = default) => AccessAsync(key, token);

    /// <inheritdoc/>
    public Task RemoveAsync(string key, CancellationToken token = default) =>
        CallAsync(key, (name, stop) => _client.DeleteAsync(name, new() { Deadline = _options.Deadline }, stop), token);

    // The synchronous calls of the interface block the thread, as in every cache behind a network.
#pragma warning disable RS0030

    /// <inheritdoc/>
    public byte[]? Get(string key) => GetAsync(key).GetAwaiter().GetResult();

    /// <inheritdoc/>
    public bool TryGet(string key, IBufferWriter<byte> destination) =>
        TryGetAsync(key, destination).AsTask().GetAwaiter().GetResult();

    /// <inheritdoc/>
    public void Set(string key, byte[] value, DistributedCacheEntryOptions options) =>
        SetAsync(key, value, options).GetAwaiter().GetResult();

    /// <inheritdoc/>
    public void Set(string key, ReadOnlySequence<byte> value, DistributedCacheEntryOptions options) =>
        SetAsync(key, value, options).AsTask().GetAwaiter().GetResult();

    /// <inheritdoc/>
    public void Refresh(string key) => RefreshAsync(key).GetAwaiter().GetResult();

    /// <inheritdoc/>
    public void Remove(string key) => RemoveAsync(key).GetAwaiter().GetResult();
#pragma warning restore RS0030

    /// <summary>
    /// Creates the cache from a host's services. The circuit breaker uses real time, because an application's fake
    /// clock could keep it open forever.
    /// </summary>
    public static OrleansKvCache Create(
        IServiceProvider services, IKeyValueClient client, IOptions<OrleansKvCacheOptions> options) =>
        new(client, options, services.GetService<TimeProvider>() ?? RealClock.Time, circuitTime: RealClock.Time);

    private async Task<ReadOnlyMemory<byte>?> AccessAsync(string key, CancellationToken token)
    {
        var (name, found) = await CallAsync(key, ReadAsync, token).ConfigureAwait(false);
        if (found is null) return null;
        var lifetime = CacheLifetime.Parse(found.Value.ContentType);
        // The store expires the entry by its own time, from which this machine's clock may be far off.
        var now = found.StoreTime ?? _time.GetUtcNow();
        if (lifetime.Sliding is not null && IsWorthExtending(found, lifetime, now))
            await ExtendAsync(name, lifetime.LeftAt(now), found.Revision, token).ConfigureAwait(false);
        return found.Value.Bytes;
    }

    private async Task<(string Name, ReadResult.Found? Found)> ReadAsync(string name, CancellationToken token)
    {
        var read = await _client.TryGetAsync(name, new() { Deadline = _options.Deadline }, token).ConfigureAwait(false);
        return (name, read.OrThrow());
    }

    /// <summary>
    /// Extends a sliding entry, unless it was overwritten after the read and so has a new lifetime. The result is
    /// ignored, because the value that was read is valid either way.
    /// </summary>
    private Task ExtendAsync(string key, TimeSpan? left, long revision, CancellationToken token) =>
        _client.TryTouchAsync(
            key, left, WriteOptions.IfRevision(revision) with { Deadline = _options.Deadline }, token);

    private bool IsWorthExtending(ReadResult.Found found, CacheLifetime lifetime, DateTimeOffset now)
    {
        // If the transport does not report the expiry, the entry is always extended.
        if (found.ExpiresAt is not { } end || lifetime.LeftAt(now) is not { } left) return true;
        return now + left - end > lifetime.Sliding * _options.SlidingSlack;
    }

    private Task StoreAsync(
        string key, ReadOnlyMemory<byte> bytes, DistributedCacheEntryOptions given, CancellationToken token)
    {
        ArgumentNullException.ThrowIfNull(given, "options");
        // The same error as from a node whose limit is lower, so that callers handle one kind.
        if (bytes.Length > Limits.ValueBytes)
            return Task.FromException(new RequestRefusedException(
                413, "value-too-long", $"The value is longer than {Limits.ValueBytes} bytes."));
        var now = _time.GetUtcNow();
        var lifetime = CacheLifetime.Of(given, now);
        if (lifetime.Absolute <= now) return RemoveAsync(key, token);
        var value = new Value(bytes, lifetime.ContentType);
        var options = new WriteOptions { TimeToLive = lifetime.LeftAt(now), Deadline = _options.Deadline };
        return CallAsync(key, WriteAsync, token);

        async Task<WriteResult> WriteAsync(string name, CancellationToken stop)
        {
            var written = (await _client.TrySetAsync(name, value, options, stop).ConfigureAwait(false)).OrThrow(name);
            if (lifetime is { Sliding: not null, Absolute: not null })
                await CorrectEndAsync(name, value, lifetime, stop).ConfigureAwait(false);
            return written;
        }
    }

    /// <summary>
    /// Rewrites the absolute expiry of a sliding entry if this machine's clock differs from the store's, because
    /// readers compare that expiry with the store's time. It takes a read to learn that time. The entry is already
    /// stored, so a failed result is ignored.
    /// </summary>
    private async Task CorrectEndAsync(string name, Value stored, CacheLifetime lifetime, CancellationToken token)
    {
        var read = await _client.TryGetAsync(name, new() { Deadline = _options.Deadline }, token).ConfigureAwait(false);
        if (read is not ReadResult.Found { StoreTime: { } storeTime } found || found.Value != stored) return;
        var lead = storeTime - _time.GetUtcNow();
        if (lead.Duration() <= ClockTolerance) return;
        var corrected = lifetime with { Absolute = lifetime.Absolute + lead };
        var options = WriteOptions.IfRevision(found.Revision) with
        {
            TimeToLive = corrected.LeftAt(storeTime),
            Deadline = _options.Deadline,
        };
        await _client.TrySetAsync(name, new(stored.Bytes, corrected.ContentType), options, token).ConfigureAwait(false);
    }

    /// <summary>Runs a call for a cache key through the circuit breaker.</summary>
    /// <param name="call">The call, which receives the entry's key in the store.</param>
    private Task<T> CallAsync<T>(string key, Func<string, CancellationToken, Task<T>> call, CancellationToken token)
    {
        ArgumentNullException.ThrowIfNull(key);
        return _circuit.RunAsync(stop => _keys.CallAsync(key, name => call(name, stop)), token);
    }
}
