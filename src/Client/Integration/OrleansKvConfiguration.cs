using System.Text;
using System.Text.Json;
using OrleansKv;
using OrleansKv.Client;

namespace Microsoft.Extensions.Configuration;

/// <summary>Reads an application's settings from the store.</summary>
public static class OrleansKvConfiguration
{
    /// <summary>
    /// Adds the keys with a prefix as settings, and reloads them when they change. A slash separates sections:
    /// "config/Shop/Currency" is "Shop:Currency". An object or array stored as JSON adds a setting for each member.
    /// While the store is unavailable, the last settings stay in effect.
    /// </summary>
    /// <param name="client">Must live as long as the configuration, which does not dispose it.</param>
    /// <param name="optional">Whether to start without these settings if the store is unavailable.</param>
    /// <exception cref="StoreUnavailableException">On the first load, unless the settings are optional.</exception>
    public static IConfigurationBuilder AddOrleansKv(
        this IConfigurationBuilder builder, IKeyValueClient client, string prefix = "config/", bool optional = false)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(client);
        return builder.Add(new Source(client, Key.CheckPrefix(prefix), optional));
    }

    private sealed class Source(IKeyValueClient client, string prefix, bool optional) : IConfigurationSource
    {
        public IConfigurationProvider Build(IConfigurationBuilder builder) => new Provider(client, prefix, optional);
    }

    private sealed class Provider(IKeyValueClient client, string prefix, bool optional)
        : ConfigurationProvider, IDisposable
    {
        /// <summary>Before a watch that was refused is opened again.</summary>
        private static readonly TimeSpan RefusalPause = TimeSpan.FromSeconds(5);

        private readonly CancellationTokenSource _stop = new();

        /// <summary>In order, so that the key of a member overrides the JSON of its section.</summary>
        private readonly SortedDictionary<string, Value> _stored = new(StringComparer.Ordinal);
        private bool _isLoaded;

        /// <summary>Only the first call reads: from then on the watch keeps the settings current.</summary>
        public override void Load()
        {
            if (_isLoaded) return;
            try
            {
#pragma warning disable RS0030 // the interface is synchronous
                Task.Run(ListAsync).GetAwaiter().GetResult();
#pragma warning restore RS0030
                Data = Settings();
            }
            catch (StoreUnavailableException) when (optional)
            {
                // The watch delivers them later.
            }
            _isLoaded = true;
            _ = Task.Run(FollowAsync);
        }

        public void Dispose() => _stop.Cancel();

        public override string ToString() => $"OrleansKv '{prefix}'";

        private async Task ListAsync()
        {
            await foreach (var entry in client.ListAsync(prefix, values: true, _stop.Token).ConfigureAwait(false))
                _stored[entry.Key] = entry.Value!;
        }

        private async Task FollowAsync()
        {
            while (!_stop.IsCancellationRequested)
            {
                // The failure of a watch cannot be reported to anyone; the last settings stay in effect.
                await WatchAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
#pragma warning disable RS0030 // a configuration is built before there are services to take a clock from
                await KeySignal.PauseAsync(RefusalPause, TimeProvider.System, _stop.Token).ConfigureAwait(false);
#pragma warning restore RS0030
            }
        }

        private async Task WatchAsync()
        {
            _stored.Clear();
            var isWhole = false;
            await foreach (var e in client.WatchAsync(prefix, new() { Snapshot = true }, _stop.Token)
                .ConfigureAwait(false))
            {
                switch (e)
                {
                    case StoreEvent.Put put: _stored[put.Key] = put.Value!; break;
                    case StoreEvent.Deleted deleted: _stored.Remove(deleted.Key); break;
                    case StoreEvent.Expired expired: _stored.Remove(expired.Key); break;
                    case StoreEvent.Cleared or StoreEvent.Resync: _stored.Clear(); break;
                }
                isWhole = e is StoreEvent.Synced || (isWhole && e is not StoreEvent.Resync);
                if (isWhole) Publish(Settings());
            }
        }

        private void Publish(Dictionary<string, string?> settings)
        {
            if (settings.Count == Data.Count && settings.All(s => Data.TryGetValue(s.Key, out var v) && v == s.Value))
                return;
            Data = settings;
            try
            {
                OnReload();
            }
            catch (AggregateException)
            {
                // A listener rejected the settings, as validated options do. The correction must still arrive.
            }
        }

        private Dictionary<string, string?> Settings()
        {
            var settings = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
            foreach (var (key, value) in _stored)
            {
                var path = key[prefix.Length..].Trim('/').Replace('/', ':');
                if (!ValueJson.IsJson(value.ContentType) || !TryAddJson(settings, path, value))
                    settings[path] = Encoding.UTF8.GetString(value.Bytes.Span);
            }
            settings.Remove("");
            return settings;
        }

        private static bool TryAddJson(Dictionary<string, string?> settings, string path, Value value)
        {
            try
            {
                using var json = JsonDocument.Parse(value.Bytes);
                Add(settings, path, json.RootElement);
                return true;
            }
            catch (Exception e) when (e is JsonException or InvalidOperationException)
            {
                return false; // malformed, nested too deeply, or not Unicode
            }
        }

        private static void Add(Dictionary<string, string?> settings, string path, JsonElement json)
        {
            var section = path.Length == 0 ? "" : path + ":";
            if (json.ValueKind == JsonValueKind.Object)
                foreach (var member in json.EnumerateObject()) Add(settings, section + member.Name, member.Value);
            else if (json.ValueKind == JsonValueKind.Array)
                foreach (var (i, item) in json.EnumerateArray().Index()) Add(settings, $"{section}{i}", item);
            else
                settings[path] = json.ValueKind is JsonValueKind.String or JsonValueKind.Null
                    ? json.GetString()
                    : json.GetRawText();
        }
    }
}
