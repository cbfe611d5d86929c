using System.Collections.Concurrent;
using OrleansKv.Client;
using OrleansKv.Providers.Notices;

namespace OrleansKv.Providers.States;

/// <summary>
/// Refuses a state that two storages of a silo would keep under one key. The key has the grain and the name of the
/// state but not that of the storage, so each would overwrite and clear the other's.
/// </summary>
/// <remarks>
/// An activation remembers its own states, so grains of one type may still use different storages. Callers that are
/// not grains share one table. Adding the storage's name to the key would hide the states that are already stored.
/// </remarks>
internal sealed class StateClaims(IGrainContextAccessor grains, SiloWarnings warnings)
{
    private static readonly WriteOptions Brief = new() { TimeToLive = TimeSpan.FromMinutes(1) };

    private readonly Table _outsideGrains = new();
    private readonly ConcurrentDictionary<(ProviderStore, ProviderStore), bool> _areOneStore = new();

    /// <exception cref="OrleansException">The caller uses that key through another storage too.</exception>
    public async ValueTask ClaimAsync(
        ProviderStore storage, string key, string name, GrainId grain, CancellationToken cancellation)
    {
        foreach (var earlier in TableOfCaller().Add(key, storage))
        {
            if (earlier == storage) return;
            if (!await AreOneStoreAsync(earlier, storage, cancellation)) continue;
            var both = string.Join(" and the ", new[] { earlier.Name, storage.Name }.Order(StringComparer.Ordinal));
            const string advice = "Rename one of the states, or set the option KeySpace of one storage. That storage "
                + "then starts without its states: docs/grain-state.md, Several storages.";
            warnings.Raise(
                $"state of {grain.Type} in {both}",
                $"Grains of the type {grain.Type} fail, because they have a state '{name}' in both the {both}.",
                advice);
            throw new OrleansException(
                $"The grain {grain} has a state '{name}' in both the {both}, which would share the key '{key}'. "
                + advice);
        }
    }

    private Table TableOfCaller()
    {
        if (grains.GrainContext is not { } grain || grain is SystemTarget) return _outsideGrains;
        if (grain.GetComponent<Table>() is not { } table) grain.SetComponent(table = new());
        return table;
    }

    /// <summary>
    /// Whether two providers use the same store, tested by writing a key through one and reading it through the other.
    /// Comparing options would not do: different addresses or clients may lead to one store.
    /// </summary>
    private async Task<bool> AreOneStoreAsync(ProviderStore one, ProviderStore other, CancellationToken cancellation)
    {
        if (one.Client == other.Client) return true;
        if (_areOneStore.TryGetValue((one, other), out var known)) return known;
        var key = $"{Applications.Transient}~probe-{ProviderStore.NewId()}";
        await one.SetAsync(key, Value.FromText(""), Brief, cancellation);
        return _areOneStore[(one, other)] = await other.GetAsync(key, cancellation) is not null;
    }

    /// <summary>The storages through which each key was used, in the order of their first use.</summary>
    private sealed class Table
    {
        /// <summary>
        /// The size at which the table is emptied, to bound its memory. A grain normally has only a few states.
        /// </summary>
        private const int MaxKeys = 4096;

        private readonly Dictionary<string, ProviderStore[]> _storages = [];

        public ProviderStore[] Add(string key, ProviderStore storage)
        {
            lock (_storages)
            {
                var known = _storages.GetValueOrDefault(key) ?? [];
                if (known.Contains(storage)) return known;
                if (_storages.Count >= MaxKeys) _storages.Clear();
                return _storages[key] = [.. known, storage];
            }
        }
    }
}
