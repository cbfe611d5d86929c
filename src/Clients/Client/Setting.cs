using System.Globalization;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Configuration;

namespace OrleansKv.Client;

/// <summary>
/// A configured value, with the position of the source that it came from. .NET orders the sources of one key only, but
/// a list, a string with commas and a connection string say the same thing under different keys.
/// </summary>
/// <param name="Path">The configuration key, for error messages. The value may be secret, and is never quoted.</param>
/// <param name="Source">The index of the configuration source; a later source has a higher one.</param>
internal sealed record Setting(string Path, string Value, int Source)
{
    /// <summary>
    /// For a list, the last source that gave all of it; -1 if none did. Later sources replaced single entries.
    /// </summary>
    public int SourceOfWhole { get; init; } = -1;

    /// <summary>Reads a single value.</summary>
    /// <returns>Null if it is missing or empty, so that an empty variable can undo a setting from a file.</returns>
    /// <exception cref="InvalidOperationException">The key has a list or an object.</exception>
    public static Setting? Read(IConfigurationSection key)
    {
        if (key.GetChildren().Any()) throw new InvalidOperationException($"'{key.Path}' must be a single value.");
        return key.Value is { Length: > 0 } value
            ? new(key.Path, value, Math.Max(0, LayersOf(key).FindLastIndex(layer => layer.Value is not null)))
            : null;
    }

    /// <summary>
    /// Reads a list, which each source may give as an array or as a string with commas. A later string, or a later
    /// array that is numbered from 0 without gaps, replaces the list, because .NET's usual merge by index could mix two
    /// clusters. Other entries replace those with their index. An empty string, as from an unset variable, or a null
    /// undoes only an earlier string.
    /// </summary>
    /// <param name="isPositional">
    /// Whether the position of an entry has a meaning. Then empty entries are kept, and a later array never drops the
    /// remaining entries of an earlier list or string. An empty string undoes an array too, because an embedded store's
    /// lists may be empty.
    /// </param>
    /// <returns>The entries, separated by commas; null if there are none.</returns>
    /// <exception cref="InvalidOperationException">One source has both forms, and they differ.</exception>
    public static Setting? ReadList(IConfigurationSection key, bool isPositional = false)
    {
        var entries = new SortedDictionary<string, string>(ConfigurationKeyComparer.Instance);
        var (last, lastWhole, wasString) = (0, -1, false);
        string? rival = null;
        foreach (var (source, layer) in LayersOf(key).Index())
        {
            if (layer is { Value: null, Entries.Count: 0 } && !(layer.HasKey && wasString)) continue;
            var isString = layer.Entries.Count == 0;
            if (isString && layer.Value == "" && !wasString && !isPositional) continue;
            var given = isString ? Numbered((layer.Value ?? "").Split(',')) : layer.Entries;
            var isWhole = Enumerable.Range(0, given.Count).All(index => given.ContainsKey(NameOf(index)));
            if (isWhole && (isString || !isPositional)) entries.Clear();
            if (isWhole) lastWhole = source;
            foreach (var (name, entry) in given) entries[name] = entry;
            if (!isString && layer.Value is { Length: > 0 }) rival = layer.Value;
            else if (isWhole) rival = null;
            last = source;
            wasString = isString;
        }
        var list = Normalized(string.Join(',', entries.Values), isPositional);
        if (rival is not null && Normalized(rival, isPositional) != list)
            throw new InvalidOperationException(
                $"One configuration source has '{key.Path}' both as a string and as a list: remove one.");
        return list.Length == 0 ? null : new(key.Path, list, last) { SourceOfWhole = lastWhole };
    }

    /// <summary>Chooses, among settings with the same meaning, the one from the latest source.</summary>
    /// <exception cref="InvalidOperationException">The latest source has two that differ.</exception>
    public static Setting? Latest(params Setting?[] settings)
    {
        var given = settings.OfType<Setting>().ToArray();
        var latest = given.MaxBy(setting => setting.Source);
        return Array.Find(given, other => other.Source == latest!.Source && other.Value != latest.Value) is { } rival
            ? throw new InvalidOperationException(
                $"'{latest!.Path}' and '{rival.Path}' conflict, and neither comes from a later configuration source: "
                + "remove one.")
            : latest;
    }

    /// <summary>Trims the entries of a list with commas.</summary>
    public static string Normalized(string list, bool keepsEmpty = false) => string.Join(
        ',', list.Split(',', StringSplitOptions.TrimEntries).Where(entry => keepsEmpty || entry.Length > 0));

    /// <returns>The configuration that a section is part of; null if that cannot be found out.</returns>
    public static IConfigurationRoot? RootOf(IConfiguration configuration)
    {
        try
        {
            return configuration is ConfigurationSection section
                ? RootField(section)
                : configuration as IConfigurationRoot;
        }
        catch (MissingFieldException)
        {
            return null; // all values then count as one source, so a conflict is an error
        }
    }

    /// <summary>A section has no public way to its root, and need not belong to the host's configuration.</summary>
    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_root")]
    private static extern ref IConfigurationRoot RootField(ConfigurationSection section);

    private static List<Layer> LayersOf(IConfigurationSection key) => RootOf(key) is { } root
        ? [.. ProvidersOf(root).Select(provider => LayerOf(provider, key.Path))]
        : [new(key.Value, key.GetChildren().ToDictionary(entry => entry.Key, entry => entry.Value ?? ""))];

    private static IEnumerable<IConfigurationProvider> ProvidersOf(IConfigurationRoot root) =>
        root.Providers.SelectMany(provider =>
            provider is ChainedConfigurationProvider { Configuration: IConfigurationRoot inner }
                ? ProvidersOf(inner)
                : [provider]);

    private static Layer LayerOf(IConfigurationProvider provider, string path)
    {
        var names = provider.GetChildKeys([], path).Distinct(StringComparer.OrdinalIgnoreCase);
        return new(ValueAt(path), names.ToDictionary(name => name, name => ValueAt($"{path}:{name}") ?? ""))
        {
            HasKey = provider.TryGet(path, out _),
        };

        string? ValueAt(string key) => provider.TryGet(key, out var value) ? value : null;
    }

    private static Dictionary<string, string> Numbered(string[] entries) =>
        entries.Index().ToDictionary(entry => NameOf(entry.Index), entry => entry.Item);

    private static string NameOf(int index) => index.ToString(CultureInfo.InvariantCulture);

    /// <summary>What one source says about a key: its own value, and those of its children by name.</summary>
    private sealed record Layer(string? Value, Dictionary<string, string> Entries)
    {
        /// <summary>Whether the source sets the key itself, even if only to null.</summary>
        public bool HasKey { get; init; }
    }
}
