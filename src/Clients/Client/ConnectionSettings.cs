using Microsoft.Extensions.Configuration;

namespace OrleansKv.Client;

/// <summary>
/// Where a store is and how to connect to it, from a connection string or a configuration section. Both clients and all
/// providers read these settings here. Each setting comes from the latest configuration source that has it.
/// </summary>
/// <remarks>Every mistake is an <see cref="InvalidOperationException"/> that names the configuration key.</remarks>
internal sealed class ConnectionSettings
{
    public const string Nodes = nameof(Nodes);
    public const string Gateways = nameof(Gateways);
    public const string ConnectionString = nameof(ConnectionString);
    public const string ConnectionName = nameof(ConnectionName);
    public const string ServiceKey = nameof(ServiceKey);
    public const string Token = nameof(Token);
    public const string TokenFile = nameof(TokenFile);
    public const string CaFile = nameof(CaFile);
    public const string LearnNodes = nameof(LearnNodes);
    public const string PreferOwner = nameof(PreferOwner);

    /// <summary>The options of the HTTP client that a connection string may have besides addresses.</summary>
    public static readonly string[] HttpOptions = [Token, TokenFile, CaFile, LearnNodes, PreferOwner];

    private readonly Dictionary<string, Setting> _settings = [];

    /// <summary>Which addresses the client needs: <see cref="Nodes"/> or <see cref="Gateways"/>.</summary>
    private readonly string _addresses;

    private ConnectionSettings(string addresses) => _addresses = addresses;

    /// <summary>The addresses of the nodes or gateways; empty if none are configured.</summary>
    public string[] Addresses => this[_addresses]?.Split(',') ?? [];

    /// <summary>The configuration key that the addresses came from; null if there are none.</summary>
    public string? PathOfAddresses => _settings.GetValueOrDefault(_addresses)?.Path;

    /// <summary>Whether the section connects through the keyed client that its ServiceKey names.</summary>
    public bool UsesKeyedClient { get; private set; }

    /// <returns>The value of a setting; null if it is not set.</returns>
    public string? this[string name] => _settings.GetValueOrDefault(name)?.Value;

    /// <summary>Whether a section has any of the keys that say where the store is.</summary>
    public static bool AreIn(IConfiguration section, string addresses) =>
        new[] { addresses, ConnectionString, ConnectionName }.Any(name => section.GetSection(name).Exists());

    /// <summary>Parses a connection string for the HTTP client, such as "a:3000,b:3000;CaFile=ca.crt".</summary>
    /// <param name="path">What error messages call the string.</param>
    public static ConnectionSettings Parse(string connectionString, string path)
    {
        var settings = new ConnectionSettings(Nodes);
        settings.AddConnectionString(new(path, connectionString, Source: 0));
        return settings;
    }

    /// <param name="addresses"><see cref="Nodes"/> or <see cref="Gateways"/>.</param>
    /// <param name="ofHost">Where else to look for a named connection string; may be null.</param>
    /// <param name="ofKeyedClient">The nodes of the client that ServiceKey names; null if it names none.</param>
    public static ConnectionSettings Read(
        IConfiguration section, string addresses, IConfiguration? ofHost, IEnumerable<string>? ofKeyedClient = null)
    {
        var settings = new ConnectionSettings(addresses);
        var list = Setting.ReadList(section.GetSection(addresses));
        var (text, key) = (Read(ConnectionString), Read(ServiceKey));
        var name = Setting.Latest(key, Read(ConnectionName));
        var isKeyed = ofKeyedClient is not null && name?.Value == key?.Value;
        var named = name is null ? null
            : isKeyed ? name with { Value = string.Join(',', ofKeyedClient!) }
            : Find(name, Setting.RootOf(section), ofHost);

        // A later source that says where the store is has replaced the name. Its connection string may then be missing,
        // or come from an even later source for the sake of another client.
        var isReplaced = text?.Source > name?.Source || list?.Source > name?.Source;
        if (isReplaced && named is not null) named = named with { Source = name!.Source };
        if (name is not null && named is null && !isReplaced)
            throw new InvalidOperationException(
                $"'{name.Path}' refers to '{name.Value}': set ConnectionStrings:{name.Value}"
                + (name == key ? ", or register a client of that name with AddKeyedOrleansKvHttp." : "."));

        if (Setting.Latest(text, named) is { } connection)
        {
            settings.UsesKeyedClient = isKeyed && connection == named;
            settings.AddConnectionString(connection);
        }
        if (settings._settings.GetValueOrDefault(addresses) is { } whole && list?.Source > whole.Source
            && list.SourceOfWhole < whole.Source)
            throw new InvalidOperationException(
                $"'{list.Path}' has single entries that cannot be combined with '{whole.Path}': give all addresses "
                + "in one of them.");
        settings.Add(addresses, list);
        foreach (var option in HttpOptions) settings.Add(option, Read(option));
        return settings;

        Setting? Read(string option) => Setting.Read(section.GetSection(option));
    }

    /// <returns>The value of a setting that is true or false; null if it is not set.</returns>
    public bool? Flag(string name) => _settings.GetValueOrDefault(name) switch
    {
        null => null,
        var given when bool.TryParse(given.Value, out var flag) => flag,
        var wrong => throw new InvalidOperationException($"{name} must be true or false in '{wrong.Path}'."),
    };

    /// <summary>
    /// Returns the configuration key of a named connection string. If the exact name is not set, it may be spelled as
    /// in an environment variable, such as "shop_kv" for "shop-kv".
    /// </summary>
    public static string PathOf(string name, params IConfiguration?[] configurations)
    {
        var words = string.Concat(name.Select(c => char.IsAsciiLetterOrDigit(c) ? c : '_'))
            .Split('_', StringSplitOptions.RemoveEmptyEntries);
        string[] paths = [$"ConnectionStrings:{name}", $"ConnectionStrings:{string.Join('_', words)}"];
        return Array.Find(paths, path => configurations.Any(each => each?[path] is { Length: > 0 })) ?? paths[0];
    }

    /// <summary>Looks up a named connection string. It counts as set by the later of its two sources.</summary>
    private static Setting? Find(Setting name, IConfiguration? root, IConfiguration? ofHost)
    {
        var path = PathOf(name.Value, root, ofHost);
        if (root is not null && Setting.Read(root.GetSection(path)) is { } found)
            return found with { Source = Math.Max(found.Source, name.Source) };
        return ofHost?[path] is { Length: > 0 } text ? new(path, text, name.Source) : null;
    }

    /// <summary>Splits a connection string into its settings. Addresses without a name have an empty one.</summary>
    private static Dictionary<string, string> Split(Setting connection)
    {
        string[] known = [Nodes, Gateways, .. HttpOptions];
        var parts = new Dictionary<string, string>();
        const StringSplitOptions Tidy = StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries;
        foreach (var part in connection.Value.Split(';', Tidy))
        {
            var pair = part.Split('=', 2, StringSplitOptions.TrimEntries);
            var name = pair.Length == 1 ? ""
                : Array.Find(known, each => each.Equals(pair[0], StringComparison.OrdinalIgnoreCase))
                ?? throw new InvalidOperationException(
                    $"{connection.Path} has an unknown setting. Write it as \"a:3000,b:3000;Token=...;CaFile=...\"; "
                    + $"the settings are {string.Join(", ", known)}.");
            parts[name] = name is "" or Nodes or Gateways ? $"{parts.GetValueOrDefault(name)},{pair[^1]}" : pair[1];
        }
        return parts;
    }

    private void AddConnectionString(Setting connection)
    {
        var parts = Split(connection);
        var unnamed = parts.GetValueOrDefault("");
        var addresses = Setting.Normalized(_addresses == Nodes
            ? $"{unnamed},{parts.GetValueOrDefault(Nodes)}"
            : parts.GetValueOrDefault(Gateways) ?? unnamed ?? "");
        // A string for the other client must not be passed over in favor of addresses from an earlier source.
        if (_addresses == Nodes && addresses.Length == 0 && parts.ContainsKey(Gateways))
            throw new InvalidOperationException(
                $"{connection.Path} has only Gateways, which are for the client over Orleans: add the HTTP addresses, "
                + "as in \"a:3000,b:3000;Gateways=a:3300,b:3300\".");
        if (_addresses == Gateways && !parts.ContainsKey(Gateways) && parts.Keys.Any(name => name.Length > 0))
            throw new InvalidOperationException(
                $"{connection.Path} is for the client over HTTP: for the client over Orleans, add the gateways, as in "
                + "\"a:3000,b:3000;Gateways=a:3300,b:3300\".");
        Add(_addresses, connection with { Value = addresses });
        foreach (var option in HttpOptions)
            Add(option, connection with { Value = parts.GetValueOrDefault(option, "") });
    }

    private void Add(string name, Setting? setting)
    {
        if (setting is { Value.Length: > 0 })
            _settings[name] = Setting.Latest(_settings.GetValueOrDefault(name), setting)!;
    }
}
