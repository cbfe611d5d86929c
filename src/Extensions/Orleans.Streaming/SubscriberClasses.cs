using System.Collections.Immutable;
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Metadata;
using Orleans.Streams;
using OrleansKv.Client;
using OrleansKv.Providers;

namespace OrleansKv.Streaming;

/// <summary>
/// The cluster's manifest, extended by the classes of implicit subscribers whose silos are away. Orleans finds implicit
/// subscribers only in the manifests of running silos, so it would drop the events of a class whose silo restarts.
/// </summary>
/// <remarks>
/// Each class has a key with its bindings, for silos that start during its absence. The class counts as removed only
/// once an operator deletes the key, because its events are then dropped, and no length of absence proves a removal.
/// The key has no expiry and is restored from backups, because the waiting events also outlast a stopped application.
/// </remarks>
#pragma warning disable CA1001 // the semaphore has no wait handle
internal sealed class SubscriberClasses(ProviderStore store, IServiceProvider services, ILogger log)
#pragma warning restore CA1001
    : IClusterManifestProvider
{
    private const string Prefix = "subscribers/";

    /// <summary>How often the keys are read while a class is absent.</summary>
    private static readonly TimeSpan ShortPause = TimeSpan.FromSeconds(5);

    /// <summary>How often they are read otherwise. An operator may have deleted one.</summary>
    private static readonly TimeSpan LongPause = TimeSpan.FromMinutes(1);

    private readonly IClusterManifestProvider _cluster = services.GetRequiredService<IClusterManifestProvider>();
    private readonly SemaphoreSlim _refreshing = new(1);

    private volatile ClusterManifest? _current;
    private volatile Snapshot _last = new(null, 0, ImmutableDictionary<GrainType, GrainProperties>.Empty, [], []);

    /// <summary>The classes that are known to have had a key. Guarded by the semaphore.</summary>
    private HashSet<GrainType> _stored = [];

    public ClusterManifest Current
    {
        get
        {
            // Orleans takes a class from the first manifest that has it, and caches by the version.
            var (live, last) = (_cluster.Current, _last);
            var version = new MajorMinorVersion(live.Version.Major, live.Version.Minor + last.At);
            if (_current is { } cached && cached.Version == version) return cached;
            return _current = new(version, live.Silos, live.AllGrainManifests.Add(last.Manifest));
        }
    }

    public IAsyncEnumerable<ClusterManifest> Updates => _cluster.Updates.Select(_ => Current);

    public GrainManifest LocalGrainManifest => _cluster.LocalGrainManifest;

    private bool IsFresh => _last is var last && last.Version == _cluster.Current.Version
        && RealTime.Clock.GetElapsedTime(last.At) < (last.Absent.Length > 0 ? ShortPause : LongPause);

    public static string KeyOf(GrainType type) => Prefix + ProviderKeys.Part($"{type}");

    public static Value ValueOf(GrainType type, GrainProperties grain) =>
        Value.FromJson(new Row($"{type}", new(BindingsOf(grain).ToDictionary(), StringComparer.Ordinal)));

    /// <summary>Whether a running silo has the class.</summary>
    public bool IsPresent(GrainType type)
    {
        foreach (var silo in _cluster.Current.AllGrainManifests)
            if (silo.Grains.ContainsKey(type))
                return true;
        return false;
    }

    /// <summary>Whether the key of an absent class was deleted.</summary>
    public bool IsRemoved(GrainType type) => _last.Removed.Contains(type);

    /// <summary>Loads and stores the classes, if the silos have changed or some time has passed.</summary>
    /// <exception cref="OrleansException">The keys cannot be read.</exception>
    public ValueTask RefreshAsync(CancellationToken cancellation) => RefreshAsync(isForced: false, cancellation);

    /// <inheritdoc cref="RefreshAsync(CancellationToken)"/>
    /// <param name="isForced">Whether to load them even if that was done a moment ago.</param>
    public async ValueTask RefreshAsync(bool isForced, CancellationToken cancellation)
    {
        if (IsFresh && !isForced) return;
        await _refreshing.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            if (isForced || !IsFresh) _last = await SynchronizeAsync(cancellation).ConfigureAwait(false);
        }
        finally
        {
            _refreshing.Release();
        }
    }

    /// <summary>The properties of a class that describe its bindings, such as implicit subscriptions.</summary>
    private static IEnumerable<KeyValuePair<string, string>> BindingsOf(GrainProperties grain) => grain.Properties
        .Where(pair => pair.Key.StartsWith($"{WellKnownGrainTypeProperties.BindingPrefix}.", StringComparison.Ordinal));

    private static IEnumerable<string> ValuesOf(GrainProperties grain, string property) => BindingsOf(grain)
        .Where(pair => pair.Key.EndsWith($".{property}", StringComparison.Ordinal)).Select(pair => pair.Value);

    private static bool Subscribes(GrainProperties grain) =>
        ValuesOf(grain, WellKnownGrainTypeProperties.BindingTypeKey)
            .Contains(WellKnownGrainTypeProperties.StreamBindingTypeValue);

    private async Task<Snapshot> SynchronizeAsync(CancellationToken cancellation)
    {
        var live = _cluster.Current;
        var present = live.AllGrainManifests.SelectMany(silo => silo.Grains).DistinctBy(grain => grain.Key)
            .Where(grain => Subscribes(grain.Value)).ToDictionary();
        var entries = await store.ListAsync(Prefix, cancellation)
            .ToDictionaryAsync(entry => entry.Key, cancellationToken: cancellation).ConfigureAwait(false);
        var loaded = entries.Values.SelectMany(Decode).DistinctBy(grain => grain.Key).ToDictionary();
        GrainType[] removed = [.. _stored.Except(loaded.Keys).Except(present.Keys)];

        // A class whose key could not be written is still remembered here.
        var known = _last.Classes.RemoveRange(removed).SetItems(loaded).SetItems(present);
        HashSet<GrainType> stored = [.. loaded.Keys];
        GrainType[] absent = [.. known.Keys.Except(present.Keys)];
        try
        {
            foreach (var (type, grain) in known)
            {
                var value = ValueOf(type, grain);
                if (!value.Equals(entries.GetValueOrDefault(KeyOf(type))?.Value))
                    await store.SetAsync(KeyOf(type), value, null, cancellation).ConfigureAwait(false);
                stored.Add(type);
            }
        }
        catch (OrleansException e)
        {
            log.SubscribersNotSaved(e.Message); // events are delivered even if the store is full
        }
        _stored = stored;
        foreach (var type in removed) log.SubscriberRemoved(type);
        return new(
            live.Version, RealTime.Clock.GetTimestamp(), known, absent,
            [.. _last.Removed.Union(removed).Except(known.Keys)]);
    }

    /// <returns>
    /// The stored class, unless this silo cannot evaluate its bindings, which would fail the lookups of all streams. A
    /// custom predicate or mapper may have been removed together with the class.
    /// </returns>
    private IEnumerable<KeyValuePair<GrainType, GrainProperties>> Decode(KeyEntry entry)
    {
        try
        {
            var row = JsonSerializer.Deserialize<Row>(entry.Value!.Bytes.Span, JsonSerializerOptions.Web)!;
            var grain = new GrainProperties(row.Bindings.ToImmutableDictionary(StringComparer.Ordinal));
            var predicates = services.GetServices<IStreamNamespacePredicateProvider>();
            var hasPredicates = ValuesOf(grain, WellKnownGrainTypeProperties.StreamBindingPatternKey)
                .All(pattern => predicates.Any(provider => provider.TryGetPredicate(pattern, out _)));
            var hasMappers = ValuesOf(grain, WellKnownGrainTypeProperties.StreamIdMapperKey).All(name =>
                string.IsNullOrWhiteSpace(name) || services.GetKeyedService<IStreamIdMapper>(name) is not null);
            return hasPredicates && hasMappers ? [new(GrainType.Create(row.Type), grain)] : [];
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return [];
        }
    }

    /// <summary>The value of a class's key, as JSON. It has the type, because the key may be shortened.</summary>
    private sealed record Row(string Type, SortedDictionary<string, string> Bindings);

    /// <summary>The result of a refresh.</summary>
    /// <param name="Version">The version of the cluster's manifest that it saw.</param>
    /// <param name="At">Its timestamp.</param>
    /// <param name="Classes">The present and the absent classes.</param>
    private sealed record Snapshot(
        MajorMinorVersion? Version, long At, ImmutableDictionary<GrainType, GrainProperties> Classes,
        GrainType[] Absent, GrainType[] Removed)
    {
        public GrainManifest Manifest { get; } =
            new(Classes, ImmutableDictionary<GrainInterfaceType, GrainInterfaceProperties>.Empty);
    }
}
