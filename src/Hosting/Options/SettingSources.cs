using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using OrleansKv.Replication.Cluster;

namespace OrleansKv.Hosting.Options;

/// <summary>Reads the options in the cluster file, and reports unknown ones as errors.</summary>
internal sealed class FileContent(OptionTable table, OptionProblems problems, string path)
{
    private readonly Dictionary<string, Setting> _given = new(StringComparer.Ordinal);

    public IEnumerable<Setting> Read()
    {
        try
        {
            Add("", ClusterFile.Parse(path));
        }
        catch (JsonException e)
        {
            problems.Add($"the cluster file {path} is not valid: {e.Message}");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            problems.Add($"the cluster file {path} cannot be read: {FileOwner.Explain(e)}");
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

    /// <summary>Converts a quoted number to a JSON number, if the option is numeric.</summary>
    private static JsonNode Number(NodeOption option, JsonNode value) =>
        option.Kind == OptionKind.Number && value.GetValueKind() == JsonValueKind.String
            ? option.Parse(value.GetValue<string>())
            : value;

    private string Closest(string name) => Spelling.Closest(name, table.All.Where(option => option.IsInFile)
        .SelectMany(option => new[] { option.Name, option.Name.Split('.')[0] }));
}

/// <summary>
/// Reads options from environment variables such as ORLEANSKV_DISK__QUOTAMIB; their names are not case-sensitive. A
/// variable that is empty counts as absent. A secret may be in a file that ORLEANSKV_..._FILE names.
/// </summary>
internal sealed partial class EnvironmentVariables(OptionTable table, OptionProblems problems)
{
    private const string File = "_FILE";

    private readonly Dictionary<string, NodeOption> _known = table.All
        .SelectMany(option => new[] { option.Variable, option.VariableOfName }
            .Concat(option.IsSecret ? [option.VariableOfName + File] : [])
            .Distinct().Select(name => (name, option)))
        .ToDictionary(known => known.name, known => known.option, StringComparer.OrdinalIgnoreCase);

    public Setting[] Read(IReadOnlyDictionary<string, string> variables)
    {
        var given = new Dictionary<NodeOption, Setting>();
        foreach (var (name, text) in variables.OrderBy(variable => variable.Key, StringComparer.Ordinal))
        {
            if (text.Length == 0 || IsOfClient(name) || IsOfService(name, text)) continue;
            if (!_known.TryGetValue(name, out var option))
                problems.Add($"the variable {name} is unknown: the closest is {Spelling.Closest(name, _known.Keys)}");
            else if (ValueOf(name, text, option) is not { } value) continue;
            else if (!given.TryAdd(option, new(option, option.Parse(value), name)))
                problems.Add($"{given[option].Source} and {name} are the same option: use one of them");
        }
        return [.. given.Values];
    }

    private string? ValueOf(string name, string text, NodeOption option)
    {
        if (!option.IsSecret || !name.EndsWith(File, StringComparison.OrdinalIgnoreCase)) return text;
        try
        {
            return UnicodeText.ReadFile(text).Trim();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException
            or FormatException)
        {
            problems.Add($"{name} names a file that cannot be read: {FileOwner.Explain(e)}");
            return null;
        }
    }

    /// <summary>Whether a variable is in a .NET client's configuration section, such as OrleansKv__Nodes.</summary>
    private static bool IsOfClient(string name) => name.StartsWith("OrleansKv__", StringComparison.OrdinalIgnoreCase);

    /// <summary>
    /// Whether a variable is one that Kubernetes adds to every container for a service named orleanskv or
    /// orleanskv-something, and so is not an option.
    /// </summary>
    private static bool IsOfService(string name, string text) =>
        ServiceHost().IsMatch(name) || (ServicePort().IsMatch(name) && text.Contains("://", StringComparison.Ordinal))
        || ServicePart().IsMatch(name);

    [GeneratedRegex("_SERVICE_(HOST|PORT(_[A-Z0-9_]+)?)$")]
    private static partial Regex ServiceHost();

    [GeneratedRegex("_PORT(_[0-9]+_(TCP|UDP|SCTP))?$")]
    private static partial Regex ServicePort();

    [GeneratedRegex("_PORT_[0-9]+_(TCP|UDP|SCTP)_(PROTO|PORT|ADDR)$")]
    private static partial Regex ServicePart();
}

/// <summary>
/// Parses a node's command line: flags with a value, such as --data FOLDER, and switches, such as --insecure.
/// </summary>
internal static class CommandLine
{
    /// <exception cref="StartException">An argument is unknown, or has no value.</exception>
    public static Setting[] Read(OptionTable table, string[] arguments)
    {
        var given = new Dictionary<string, Setting>(StringComparer.Ordinal);
        for (var i = 0; i < arguments.Length; i++)
        {
            var flag = arguments[i];
            var option = table.All.FirstOrDefault(known => known.Flag == flag)
                ?? throw new StartException($"'{flag}' is not a valid argument: use {Flags(table)}");
            if (option.Kind == OptionKind.Switch) given[flag] = new(option, true, flag);
            else if (++i < arguments.Length) given[flag] = new(option, option.Parse(arguments[i]), flag);
            else throw new StartException($"'{flag}' is not a valid argument without a value: use {option.Allowed}");
        }
        return [.. given.Values];
    }

    private static string Flags(OptionTable table) =>
        string.Join(", ", table.All.Select(option => option.Flag).OfType<string>());
}

/// <summary>Suggests the valid name that is closest to a misspelled one.</summary>
internal static class Spelling
{
    /// <returns>The name with the smallest edit distance to the word.</returns>
    public static string Closest(string word, IEnumerable<string> names) =>
        names.MinBy(name => Edits(word.ToUpperInvariant(), name.ToUpperInvariant()))!;

    /// <summary>Levenshtein's distance.</summary>
    private static int Edits(string from, string to)
    {
        var row = Enumerable.Range(0, to.Length + 1).ToArray();
        for (var i = 1; i <= from.Length; i++)
        {
            var diagonal = row[0];
            row[0] = i;
            for (var j = 1; j <= to.Length; j++)
            {
                var replaced = diagonal + (from[i - 1] == to[j - 1] ? 0 : 1);
                diagonal = row[j];
                row[j] = Math.Min(replaced, 1 + Math.Min(row[j], row[j - 1]));
            }
        }
        return row[^1];
    }
}
