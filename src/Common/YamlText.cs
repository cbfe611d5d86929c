using System.Text.RegularExpressions;

namespace OrleansKv;

/// <summary>Recognizes YAML, so that an error can name the format. Nothing here reads YAML.</summary>
public static partial class YamlText
{
    /// <summary>
    /// Whether the first line with content is a directive, a document marker, "name: value" or "- item".
    /// </summary>
    public static bool IsYaml(string text)
    {
        foreach (var line in text.AsSpan().TrimStart('\uFEFF').EnumerateLines())
            if (line.Trim() is not ([] or ['#', ..]) and var content) return FirstLine().IsMatch(content);
        return false;
    }

    [GeneratedRegex(@"^(%YAML|---|-|[^\s""'{}\[\],;=<|:]+:|'[^']+':)(\s|$)", RegexOptions.ExplicitCapture)]
    private static partial Regex FirstLine();
}
