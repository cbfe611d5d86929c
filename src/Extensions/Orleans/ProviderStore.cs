using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using OrleansKv.Client;

namespace OrleansKv.Providers;

/// <summary>One provider's access to the keys of its application.</summary>
/// <remarks>
/// Every failure is an <see cref="OrleansException"/> without an inner exception: it travels to the caller of a grain,
/// and Orleans cannot serialize the exceptions of the client.
/// </remarks>
internal sealed class ProviderStore : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    private readonly string _provider;
    private readonly ClusterOptions _ids;
    private readonly Lazy<IKeyValueClient> _client;

    /// <summary>
    /// The client that this object created and must dispose; null if the program supplies the client.
    /// </summary>
    private readonly HttpKeyValueClient? _own;

    /// <summary>
    /// Whether this provider holds data of grains, such as states or reminders. If so, its calls are retried throughout
    /// a deactivation or shutdown.
    /// </summary>
    private readonly bool _holdsState;

    /// <param name="provider">The provider's name in messages, such as "grain storage 'Default'".</param>
    /// <exception cref="OrleansConfigurationException">The options are not valid.</exception>
    public ProviderStore(string provider, OrleansKvProviderOptions options, IServiceProvider services)
    {
        (_provider, _ids) = ($"OrleansKv {provider}", services.GetRequiredService<IOptions<ClusterOptions>>().Value);
        Stop = services.GetRequiredService<SiloStop>();
        Failures = new(services.GetRequiredService<ILogger<StorageFailures>>(), RealTime.Clock);
        _holdsState = options is not (OrleansKvClusteringOptions or OrleansKvDirectoryOptions);
        var isShared = options.GetClient is null;
        var application = ProviderKeys.Application(Named(_ids.ServiceId, nameof(_ids.ServiceId), isShared));
        if (options.GetClient is { } get) _client = new(() => get(services, application));
        else _client = new(_own = Connect(options, application, services));
    }

    /// <summary>The underlying client. Its exceptions are not translated, so the caller must handle them.</summary>
    public IKeyValueClient Client => _client.Value;

    /// <summary>The provider's name in messages, such as "OrleansKv grain storage 'Default'".</summary>
    public string Name => _provider;

    public SiloStop Stop { get; }

    public StorageFailures Failures { get; }

    /// <exception cref="OrleansConfigurationException">The program has not set a cluster id.</exception>
    public string ClusterId => Named(_ids.ClusterId, nameof(_ids.ClusterId), isShared: _own is not null);

    /// <returns>A copy of the options that the program gave to the client of that name; null if it gave none.</returns>
    public static OrleansKvHttpOptions? OptionsOfClient(IServiceProvider services, string name) =>
        services.GetServices<IConfigureOptions<OrleansKvHttpOptions>>()
            .Any(step => step is ConfigureNamedOptions<OrleansKvHttpOptions> named && named.Name == name)
            ? services.GetRequiredService<IOptionsFactory<OrleansKvHttpOptions>>().Create(name)
            : null;

    /// <summary>
    /// Reads a key at startup, so that a wrong address or token fails the silo's start, not the first grain call.
    /// </summary>
    public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe(
        _provider, ServiceLifecycleStage.RuntimeServices, cancellation => GetAsync(ProviderKeys.Probe, cancellation));

    /// <returns>Null if there is no such key.</returns>
    public async Task<ReadResult.Found?> GetAsync(string key, CancellationToken cancellation)
    {
        try
        {
            var reading = _holdsState
                ? Stop.PersistAsync(_ => ReadAsync(), result => result is ReadResult.Unavailable, cancellation)
                : ReadAsync();
            return (await reading.ConfigureAwait(false)).OrThrow();
        }
        catch (KeyValueException e)
        {
            throw Failed("read", key, e);
        }

        Task<ReadResult> ReadAsync() => _client.Value.TryGetAsync(key, null, cancellation);
    }

    /// <summary>
    /// Reads a key so that a write which only an absent node has stored cannot take effect afterward. A plain read
    /// leaves that open, so it must not be the reason to skip a change.
    /// </summary>
    /// <returns>Null if there is no such key.</returns>
    public async Task<ReadResult.Found?> GetSettledAsync(string key, CancellationToken cancellation)
    {
        await SettleAsync(key, cancellation).ConfigureAwait(false);
        return await GetAsync(key, cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Decides a write that only an absent node has stored, by a delete at a revision that no key reaches. A failed
    /// condition has the current entry chosen (rule R10), by nodes of every release.
    /// </summary>
    public Task SettleAsync(string key, CancellationToken cancellation) =>
        DeleteAsync(key, long.MaxValue, cancellation);

    /// <summary>Sets a key, or deletes it if the value is null. The client retries it under one id.</summary>
    /// <returns>Committed, ConditionFailed or Unknown.</returns>
    /// <exception cref="OrleansException">The change was definitely not applied.</exception>
    public async Task<WriteResult> TryChangeAsync(
        string key, Value? value, WriteOptions? options, CancellationToken cancellation)
    {
        WriteResult.Unknown? unknown = null;
        try
        {
            var result = await (_holdsState
                ? Stop.PersistAsync(AttemptAsync, IsOpen, cancellation)
                : AttemptAsync(isLast: false)).ConfigureAwait(false);
            // A retry that fails says nothing about the attempt whose answer was lost.
            if (result is not WriteResult.Committed && unknown is not null) return unknown;
            return result is WriteResult.ConditionFailed or WriteResult.Unknown ? result : result.OrThrow(key);
        }
        catch (KeyValueException e)
        {
            return unknown ?? throw Failed("change", key, e);
        }

        Task<WriteResult> AttemptAsync(bool isLast)
        {
            // With an idempotency key, the store recognizes our retries instead of reporting a conflict with our own
            // first attempt. A stop may begin during any call, which is then repeated. Unless a revision guards that
            // call, it needs the key too: arriving late under another id, it would overwrite a newer value.
            var mayArriveLate = _holdsState && options?.Condition.Kind != ConditionKind.Revision;
            if ((isLast || mayArriveLate) && options?.IdempotencyKey is null)
                options = (options ?? new()) with { IdempotencyKey = NewId(), NeedsNoReceipt = true };
            return value is null
                ? _client.Value.TryDeleteAsync(key, options, cancellation)
                : _client.Value.TrySetAsync(key, value, options, cancellation);
        }

        bool IsOpen(WriteResult result)
        {
            unknown ??= result as WriteResult.Unknown;
            return result is WriteResult.NotApplied or WriteResult.Unknown { IsForgotten: false };
        }
    }

    /// <returns>The new revision; null if the condition failed.</returns>
    /// <exception cref="OrleansException">The change was not applied, or its outcome is unknown.</exception>
    public async Task<long?> SetAsync(string key, Value value, WriteOptions? options, CancellationToken cancellation) =>
        Known(key, await TryChangeAsync(key, value, options, cancellation).ConfigureAwait(false))?.Revision;

    /// <summary>Changes a key if it has the expected bytes. For both values, null stands for an absent key.</summary>
    /// <returns>False if the key holds something else.</returns>
    /// <exception cref="OrleansException">The change was not applied, or its outcome is unknown.</exception>
    public async Task<bool> ReplaceAsync(string key, Value? expected, Value? value, CancellationToken cancellation)
    {
        var options = expected is null
            ? WriteOptions.IfAbsent
            : new() { Condition = Condition.ValueEquals(expected.Bytes.Span) };
        return Known(key, await TryChangeAsync(key, value, options, cancellation).ConfigureAwait(false)) is not null;
    }

    /// <summary>Sets two keys in one transaction, if the conditions of both hold.</summary>
    /// <returns>Committed with the revision of the first, or ConditionFailed.</returns>
    /// <exception cref="OrleansException">The transaction was not applied, or its outcome is unknown.</exception>
    public async Task<WriteResult> SetBothAsync(
        BatchOperation.Set first, BatchOperation.Set second, CancellationToken cancellation)
    {
        try
        {
            var done = await _client.Value.TransactAsync(new Transaction().Then(first, second), cancellation)
                .ConfigureAwait(false);
            return ((BatchResult.Written)done.Results[0]).Result;
        }
        catch (ConditionFailedException)
        {
            return new WriteResult.ConditionFailed(null);
        }
        catch (KeyValueException e)
        {
            throw Failed("change", first.Key, e);
        }
    }

    /// <param name="revision">The revision that the key must have; null deletes it unconditionally.</param>
    /// <returns>False if the key has another revision, or does not exist.</returns>
    /// <exception cref="OrleansException">The change was not applied, or its outcome is unknown.</exception>
    public async Task<bool> DeleteAsync(string key, long? revision, CancellationToken cancellation)
    {
        var options = revision is { } known ? WriteOptions.IfRevision(known) : null;
        return Known(key, await TryChangeAsync(key, null, options, cancellation).ConfigureAwait(false)) is not null;
    }

    /// <summary>Gives a key a new revision, and no expiry.</summary>
    /// <returns>The outcome, which may be a failure or unknown.</returns>
    public async Task<WriteResult> TouchAsync(string key, WriteOptions? options, CancellationToken cancellation)
    {
        try
        {
            return await _client.Value.TryTouchAsync(key, null, options, cancellation).ConfigureAwait(false);
        }
        catch (KeyValueException e)
        {
            throw Failed("change", key, e);
        }
    }

    /// <summary>Lists one page of keys with their values.</summary>
    public async Task<EntryPage> ListPageAsync(ListQuery query, CancellationToken cancellation)
    {
        try
        {
            return await _client.Value.ListPageAsync(query, values: true, cancellation).ConfigureAwait(false);
        }
        catch (KeyValueException e)
        {
            throw Failed("list", query.Prefix, e);
        }
    }

    /// <returns>Null if the range is empty.</returns>
    public async Task<string?> FirstKeyAsync(KeyRange range, CancellationToken cancellation)
    {
        try
        {
            return (await _client.Value.ListRangeAsync(range, values: false, limit: 1, cancellation)
                .FirstOrDefaultAsync(cancellation).ConfigureAwait(false))?.Key;
        }
        catch (KeyValueException e)
        {
            throw Failed("list", range.Prefix, e);
        }
    }

    /// <summary>Lists the keys with a prefix and their values, page by page.</summary>
    public IAsyncEnumerable<KeyEntry> ListAsync(string prefix, CancellationToken cancellation) =>
        ListAsync(new KeyRange { Prefix = prefix }, cancellation);

    /// <inheritdoc cref="ListAsync(string, CancellationToken)"/>
    public async IAsyncEnumerable<KeyEntry> ListAsync(
        KeyRange range, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await using var entries = _client.Value.ListRangeAsync(range, values: true, limit: null, cancellation)
            .GetAsyncEnumerator(cancellation);
        while (await NextAsync().ConfigureAwait(false)) yield return entries.Current;

        async ValueTask<bool> NextAsync()
        {
            try
            {
                return await entries.MoveNextAsync().ConfigureAwait(false);
            }
            catch (KeyValueException e)
            {
                throw Failed("list", range.Prefix, e);
            }
        }
    }

    public void Dispose() => _own?.Dispose();

#pragma warning disable RS0030 // it must differ from those of all other silos
    public static string NewId() => Guid.NewGuid().ToString("N");
#pragma warning restore RS0030

    private HttpKeyValueClient Connect(OrleansKvProviderOptions options, string application, IServiceProvider services)
    {
        var given = options.Http;
        if ((given.Application ?? application) != application)
            throw new OrleansConfigurationException(
                $"{_provider} uses the application '{application}', after its service id: remove Http.Application.");
        var http = given.Nodes.Count > 0 ? given : OptionsOfClient(services, Options.DefaultName)
            ?? throw new OrleansConfigurationException(
                $"{_provider} has no nodes: add them to Nodes in its options, or call services.AddOrleansKvHttp.");
        http.Application = application;
        if (options is not OrleansKvClusteringOptions)
            http.WhileBusy = ProviderDeadline.WhileBusy(services, http.Retry);
        try
        {
            return new(http, services.GetService<ILogger<HttpKeyValueClient>>());
        }
        catch (ArgumentException e)
        {
            throw new OrleansConfigurationException($"The options of {_provider} are not valid. {e.Message}", e);
        }
    }

    /// <summary>Returns a service id or cluster id, or throws if the program has not set it.</summary>
    /// <param name="isShared">
    /// Whether other applications may use the store. If so, Orleans' default id is rejected, since they would collide.
    /// </param>
    private string Named(string? id, string option, bool isShared) =>
        string.IsNullOrWhiteSpace(id) || (isShared && id == ClusterOptions.DefaultServiceId)
            ? throw new OrleansConfigurationException(
                $"{_provider} needs a {option} other than '{id}', to keep this application apart from others in the "
                + $"store: set ClusterOptions.{option}, or Orleans:{option} in the configuration.")
            : id;

    private WriteResult.Committed? Known(string key, WriteResult result) => result is WriteResult.Unknown unknown
        ? throw Failed("change", key, new OutcomeUnknownException(unknown.Reason))
        : result as WriteResult.Committed;

    private OrleansException Failed(string verb, string key, KeyValueException reason) =>
        new($"{_provider} failed to {verb} '{key}'. {reason.Message}");
}
