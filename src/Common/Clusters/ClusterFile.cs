using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace OrleansKv;

/// <summary>
/// The contents of cluster.json, which is the same for all nodes: their names and addresses. The file's other options
/// only tune a node, which reads them through <see cref="Parse"/>.
/// </summary>
/// <param name="Membership">
/// Where Orleans' membership table is kept: a keyword such as "none", or database options; null for the default.
/// </param>
/// <param name="Hosts">Further names by which clients call the nodes.</param>
/// <param name="Tls">Null: the nodes have neither encryption nor credentials.</param>
/// <param name="Redis">The Redis address of nodes that have none of their own.</param>
internal sealed record ClusterFile(
    SortedDictionary<string, NodeAddress> Nodes, JsonElement? Membership = null, IReadOnlyList<string>? Hosts = null,
    ClusterTls? Tls = null, string? Redis = null)
{
    private static readonly JsonDocumentOptions Format = new()
    {
        CommentHandling = JsonCommentHandling.Skip,
        AllowTrailingCommas = true,
        AllowDuplicateProperties = false,
    };

    /// <summary>Reads a cluster file into a JSON object, with its options as they were written.</summary>
    /// <exception cref="JsonException">It is not a JSON object. The message is a phrase for the user.</exception>
    public static JsonObject Parse(string path)
    {
        var text = "";
        JsonNode? root;
        try
        {
            text = UnicodeText.ReadFile(path);
            root = JsonNode.Parse(text, documentOptions: Format);
        }
        catch (Exception e) when (e is JsonException or FormatException)
        {
            throw new JsonException(JsonErrors.ReasonAndPlace(e, text), e);
        }
        return root as JsonObject ?? throw new JsonException("it must be an object, { \"nodes\": ... }");
    }

    /// <summary>
    /// Reads the file for a client, which needs only the HTTP addresses. Unknown options are skipped, because they may
    /// belong to a newer release. A node validates the rest when it starts.
    /// </summary>
    /// <exception cref="FormatException">
    /// The file is invalid. The message is a phrase to append to its name.
    /// </exception>
    public static ClusterFile Read(string path)
    {
        try
        {
            var options = new JsonObject();
            foreach (var (name, value) in Parse(path)) Add(options, name.ToLowerInvariant(), value);
            options["nodes"] = ShortNodes.InFull(options["nodes"]);
            var file = options.Deserialize(ClusterJson.Default.ClusterFile)!;
            return file.Nodes is { Count: > 0 } && file.Nodes.Values.All(node => node?.Http is not null)
                ? file
                : throw new FormatException("names no nodes with an \"http\" address");
        }
        catch (JsonException e)
        {
            throw new FormatException($"is not valid: {JsonErrors.ReasonAndMember(e)}", e);
        }
    }

    public void Write(string path) =>
        File.WriteAllText(path, JsonSerializer.Serialize(this, ClusterJson.Default.ClusterFile) + "\n");

    /// <summary>
    /// Adds one option as a node would read it: null means the default, and "tls.cluster" is the member "cluster" of
    /// "tls".
    /// </summary>
    private static void Add(JsonObject options, string name, JsonNode? value)
    {
        if (value is null) return;
        switch (name.Split('.', 2))
        {
            case ["tls" or "membership"] when value is JsonObject members:
                options[name] ??= new JsonObject();
                foreach (var (member, inner) in members) Add(options, $"{name}.{member}", inner);
                break;
            case [("tls" or "membership") and var section, var member]:
                if ((options[section] ??= new JsonObject()) is JsonObject whole) whole[member] = value.DeepClone();
                break;
            default:
                options[name] = value.DeepClone();
                break;
        }
    }
}

[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Web, WriteIndented = true, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(ClusterFile))]
[JsonSerializable(typeof(MembershipOptions))]
internal sealed partial class ClusterJson : JsonSerializerContext;
