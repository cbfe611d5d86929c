using System.Text.RegularExpressions;

namespace OrleansKv.Hosting.Options;

/// <summary>
/// The options in variables such as ORLEANSKV_DISK__QUOTAMIB; their names are not case-sensitive. A variable that is
/// empty counts as absent. A secret may be in a file that ORLEANSKV_..._FILE names.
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
            if (text.Length == 0 || IsOfService(name, text)) continue;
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
            return System.IO.File.ReadAllText(text).Trim();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            problems.Add($"{name} names a file that cannot be read: {e.Message}");
            return null;
        }
    }

    /// <summary>
    /// Kubernetes adds these variables to every container if there is a service with the name orleanskv or
    /// orleanskv-something.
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
