using System.Text.Json;
using System.Text.Json.Serialization;

namespace OrleansKv.Cli.Clusters;

/// <summary>A named cluster that the user has saved with 'kv context add'.</summary>
/// <param name="Servers">Its nodes as host:port or URL.</param>
/// <param name="Ca">The file with the certificates of its CA; null: the system's are trusted.</param>
/// <param name="TokenFile">The file with the token for it. The token itself is never stored here.</param>
/// <param name="Fixed">True: commands use these servers only, and do not learn the other nodes.</param>
internal sealed record Context(
    IReadOnlyList<string> Servers, string? Ca = null, string? TokenFile = null, bool? Fixed = null)
{
    /// <summary>The reserved context name for the cluster on this machine.</summary>
    public const string Local = "local";

    public IReadOnlyList<Server> Nodes() => [.. Servers.Select(Parse)];

    /// <returns>Null if this cluster has no such node.</returns>
    public Server? Find(string server) => ServerNames.Find(Nodes(), server);

    /// <exception cref="CliException">It is not an address.</exception>
    public static Server Parse(string address) => Server.FromAddress(address)
        ?? throw CliException.Usage(Server.ProblemOf(address));
}

/// <summary>The contexts of this user, and which one is in use.</summary>
/// <param name="Current">The name of the context in use; null for the cluster on this machine.</param>
internal sealed record ContextFile(string? Current, SortedDictionary<string, Context> Contexts)
{
    /// <summary>contexts.json in the user's configuration folder; null if the user has none.</summary>
    public static string? PathOf(Func<string, string?> environment) =>
        Installation.UserFolder(environment, "XDG_CONFIG_HOME", ".config", "APPDATA") is { } folder
            ? Path.Combine(folder, "contexts.json")
            : null;

    /// <exception cref="CliException">The file is not valid.</exception>
    public static ContextFile Read(Func<string, string?> environment)
    {
        var path = PathOf(environment);
        if (!File.Exists(path)) return new(null, new(StringComparer.Ordinal));
        try
        {
            var file = JsonSerializer.Deserialize(UnicodeText.ReadFile(path), ContextJson.Default.ContextFile);
            if (file?.Contexts?.Values.All(context => context?.Servers is { Count: > 0 }) == true) return file;
            throw CliException.Usage($"{path} is not valid: each of its \"contexts\" needs \"servers\".");
        }
        catch (Exception e) when (e is JsonException or FormatException)
        {
            throw CliException.Usage($"{path} is not valid: {JsonErrors.ReasonAndPlace(e, File.ReadAllText(path))}.");
        }
    }

    /// <exception cref="CliException">There is no such context.</exception>
    public Context this[string name] => Contexts.TryGetValue(name, out var context)
        ? context
        : throw CliException.Usage(
            $"There is no context '{name}': use {string.Join(", ", Contexts.Keys.Prepend(Context.Local))}, or create "
            + "it with 'kv context add'.");

    /// <summary>Replaces the file in one step. Only this user can read it.</summary>
    public void Write(Func<string, string?> environment)
    {
        var path = PathOf(environment)
            ?? throw CliException.Usage("There is no folder for contexts: set HOME or XDG_CONFIG_HOME.");
        Home.MakePrivate(Path.GetDirectoryName(path)!);
        DurableFile.WritePrivate(path, JsonSerializer.Serialize(this, ContextJson.Default.ContextFile) + "\n");
    }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, WriteIndented = true,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(ContextFile))]
internal sealed partial class ContextJson : JsonSerializerContext;

/// <summary>Resolves the name that a user gives for a node to one of the known servers.</summary>
internal static class ServerNames
{
    /// <summary>
    /// Finds a node by its letter, URL or host:port, or else by its host or the host's first label, if that is unique.
    /// A single letter never abbreviates a host, because it names a node, perhaps of another cluster.
    /// </summary>
    /// <returns>The server; null if none matches.</returns>
    public static Server? Find(IReadOnlyList<Server> known, string name) =>
        known.FirstOrDefault(server => Is(server.Name, name) || Is(server.Address, name.TrimEnd('/')))
        ?? Only(known, server => Is(HostOf(server).Host, name))
        ?? (NodeId.TryParse(name, out _) ? null : Only(known, server => Is(FirstPart(HostOf(server)), name)));

    private static Server? Only(IReadOnlyList<Server> known, Func<Server, bool> isMeant) =>
        known.Where(isMeant).ToArray() is [var one] ? one : null;

    private static string FirstPart(Uri address) =>
        address.HostNameType == UriHostNameType.Dns ? address.Host.Split('.')[0] : address.Host;

    private static Uri HostOf(Server server) => new(server.Address);

    private static bool Is(string one, string other) => one.Equals(other, StringComparison.OrdinalIgnoreCase);
}
