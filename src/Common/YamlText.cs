using System.Text.RegularExpressions;

namespace OrleansKv;

/// <summary>
/// Recognizes YAML, so that an error can name the format. The JSON parser would take "nodes:" or "then:" for a broken
/// literal, and quote the rest of the file with any secrets in it.
/// </summary>
internal static partial class YamlText
{
    /// <summary>
    /// Whether the first line with content is a directive, a document marker, "name: value" or "- item".
    /// </summary>
    public static bool IsYaml(string text)
    {
        foreach (var line in text.AsSpan().EnumerateLines())
            if (line.Trim() is not ([] or ['#', ..]) and var content) return FirstLine().IsMatch(content);
        return false;
    }

    [GeneratedRegex(@"^(%YAML|---|-|[^\s""'{}\[\],;=<|:]+:|'[^']+':)(\s|$)", RegexOptions.ExplicitCapture)]
    private static partial Regex FirstLine();
}
