using System.Text.Json;
using System.Text.Json.Nodes;

namespace OrleansKv.Hosting.Options;

/// <summary>The options in the cluster file: JSON, in which comments and trailing commas are allowed.</summary>
internal sealed class FileContent(OptionTable table, OptionProblems problems, string path)
{
    private static readonly JsonDocumentOptions Format = new()
    {
        CommentHandling = JsonCommentHandling.Skip,
        AllowTrailingCommas = true,
        AllowDuplicateProperties = false,
    };

    private readonly Dictionary<string, Setting> _given = new(StringComparer.Ordinal);

    public IEnumerable<Setting> Read()
    {
        try
        {
            if (JsonNode.Parse(File.ReadAllText(path), documentOptions: Format) is JsonObject root) Add("", root);
            else problems.Add($"the cluster file {path} is not valid: it must be an object, {{ \"nodes\": ... }}");
        }
        catch (JsonException e)
        {
            problems.Add($"the cluster file {path} is not valid: {e.Message}");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            problems.Add($"the cluster file {path} cannot be read: {e.Message}");
        }
        return _given.Values;
    }

    private void Add(string prefix, JsonObject section)
    {
        foreach (var (key, value) in section)
        {
            var name = prefix + key;
            var option = table.Find(name) is { IsInFile: true } known ? known : null;
            if (value is JsonObject inner && table.IsSection(name))
            {
                // Without this, the node would start without TLS.
                if (name.Equals("tls", StringComparison.OrdinalIgnoreCase) && inner.All(member => member.Value is null))
                    problems.Add($"{name} in {path} is empty: write \"tls\": {{ \"cluster\": \"prod\" }}");
                Add(name + ".", inner);
            }
            else if (option is null && table.IsSection(name))
            {
                if (value is not null) problems.Add($"{name} in {path} is {value.ToJsonString()}: use an object");
            }
            else if (option is null)
                problems.Add($"{path} has the unknown option {name}: the closest is {Closest(name)}");
            else if (value is null) continue; // the default
            else if (!_given.TryAdd(option.Name, new(option, Number(option, value), path) { IsFromFile = true }))
                problems.Add($"{path} has {option.Name} twice");
        }
    }

    /// <summary>A number may be in quotes.</summary>
    private static JsonNode Number(NodeOption option, JsonNode value) =>
        option.Kind == OptionKind.Number && value.GetValueKind() == JsonValueKind.String
            ? option.Parse(value.GetValue<string>())
            : value;

    private string Closest(string name) => Spelling.Closest(name, table.All.Where(option => option.IsInFile)
        .SelectMany(option => new[] { option.Name, option.Name.Split('.')[0] }));
}
