using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace OrleansKv.Cli.Clusters;

/// <summary>
/// cluster.json: the nodes and their addresses. Every node of a cluster reads the same file.
/// </summary>
/// <param name="Membership">For the nodes: a word or a database; null: their default.</param>
/// <param name="Hosts">Further names by which clients call the nodes.</param>
/// <param name="Tls">Null: the nodes have neither encryption nor credentials.</param>
/// <param name="Redis">The Redis address of nodes that have none of their own.</param>
internal sealed record LocalClusterFile(
    SortedDictionary<string, NodeAddresses> Nodes, JsonElement? Membership, IReadOnlyList<string>? Hosts = null,
    LocalTls? Tls = null, string? Redis = null)
{
    public const int DefaultPort = 3000;

    /// <summary>The membership of the silos is in the store itself.</summary>
    private const string Quorum = "quorum";

    private static readonly string[] Names = ["A", "B", "C"];

    /// <summary>As the nodes read it.</summary>
    private static readonly JsonDocumentOptions Format = new()
    {
        CommentHandling = JsonCommentHandling.Skip,
        AllowTrailingCommas = true,
        AllowDuplicateProperties = false,
    };

    /// <summary>
    /// Three nodes on this machine: HTTP from the base port; peer, silo and gateway ports 100, 200 and 300 above.
    /// </summary>
    /// <param name="database">The database with the membership of the silos; null: it is in the store itself.</param>
    public static LocalClusterFile ForThisMachine(int basePort, MembershipSource? database = null)
    {
        var nodes = new SortedDictionary<string, NodeAddresses>(StringComparer.Ordinal);
        for (var i = 0; i < Names.Length; i++)
        {
            string At(int offset) => $"127.0.0.1:{basePort + offset + i}";
            nodes.Add(Names[i], new(At(0), At(100), At(200), At(300)));
        }
        return new(nodes, database is null
            ? JsonSerializer.SerializeToElement(Quorum, LocalJson.Default.String)
            : JsonSerializer.SerializeToElement(database, LocalJson.Default.MembershipSource));
    }

    /// <summary>
    /// The same nodes with Redis ports: 63 above their HTTP ports, within the range of the cluster and away from round
    /// numbers, where other clusters begin. If one is taken, they are 73, 83 or 93 above, or there are none.
    /// </summary>
    public LocalClusterFile WithRedis(int basePort, Func<int, bool> isFree)
    {
        for (var first = basePort + 63; first < basePort + 100; first += 10)
            if (Enumerable.Range(first, Nodes.Count).All(isFree))
                return this with
                {
                    Nodes = new(
                        Nodes.Index().ToDictionary(
                            node => node.Item.Key,
                            node => node.Item.Value with { Redis = $"127.0.0.1:{first + node.Index}" }),
                        StringComparer.Ordinal),
                };
        return this;
    }

    /// <returns>Null if there is no such file.</returns>
    /// <exception cref="CliException">The file is not valid.</exception>
    public static LocalClusterFile? Read(string path)
    {
        if (!File.Exists(path)) return null;
        try
        {
            var content = JsonNode.Parse(File.ReadAllText(path), documentOptions: Format);
            if (content is JsonObject named) named["nodes"] = ShortNodes.InFull(named["nodes"]);
            var file = content.Deserialize(LocalJson.Default.LocalClusterFile);
            if (file?.Nodes is { Count: > 0 } && file.Nodes.Values.All(n => n?.Http is not null)) return file;
            throw CliException.Usage($"{path} names no nodes with an \"http\" address.");
        }
        catch (JsonException e)
        {
            throw CliException.Usage($"{path} is not valid: {e.Message}");
        }
        catch (FormatException e)
        {
            throw CliException.Usage($"{path} {e.Message}.");
        }
    }

    public void Write(string path) =>
        File.WriteAllText(path, JsonSerializer.Serialize(this, LocalJson.Default.LocalClusterFile) + "\n");

    public IReadOnlyList<Server> Servers() =>
        [.. Nodes.Keys.Select(Server)];

    public Server Server(string node) => new(node, $"{(Tls is null ? "http" : "https")}://{Nodes[node].Http}");
}

/// <summary>The host:port of each listener of a node.</summary>
/// <param name="Listen">Given: the node need not be at the machine that its addresses lead to.</param>
internal sealed record NodeAddresses(
    string Http, string Peer, string Silo, string Gateway, JsonElement? Listen = null, string? Redis = null);

/// <summary>"tls": the name of the cluster in its certificates, and the folder that has them.</summary>
internal sealed record LocalTls(string? Cluster = null, string Folder = "certs");

/// <summary>The database with the silos' membership table.</summary>
internal sealed record MembershipSource(string Invariant, string ConnectionString);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, WriteIndented = true,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(LocalClusterFile))]
[JsonSerializable(typeof(MembershipSource))]
[JsonSerializable(typeof(string))]
internal sealed partial class LocalJson : JsonSerializerContext;
