using System.Text.RegularExpressions;

namespace OrleansKv.Faults.Machines;

/// <summary>
/// The commands in "Three machines" of docs/operations.md, which the tests execute as they are written there. The first
/// line of a block says where they run: "# On kv1, kv2 and kv3, as root". The sentence "On kv4, run the commands of
/// step 4" repeats the block that installs a node.
/// </summary>
internal static partial class OperatorsPage
{
    private static readonly string Section = File
        .ReadAllText(Path.Combine(Repository.Root, "docs", "operations.md"))
        .Split("\n## ").Single(section => section.StartsWith("Three machines\n", StringComparison.Ordinal));

    /// <param name="heading">Of a part of the section; all of its blocks are returned.</param>
    public static IReadOnlyList<Block> Of(string heading)
    {
        var part = Section.Split("\n### ").Single(part => part.StartsWith(heading + "\n", StringComparison.Ordinal));
        return [.. BlockPattern().Matches(part).Select(found => new Block(
            found.Groups["where"].Value,
            found.Groups["lines"].Success
                ? found.Groups["lines"].Value.Replace("\n" + found.Groups["indent"].Value, "\n").Trim()
                : Of("From nothing to a running cluster")[3].Commands))];
    }

    [GeneratedRegex(
        @"^(?<indent> {4,})# On (?<where>.*)(?<lines>(\n\k<indent>.*)+)|^On (?<where>kv\d), run the commands of step 4",
        RegexOptions.Multiline)]
    private static partial Regex BlockPattern();
}

/// <param name="Where">The machines as the page names them.</param>
internal sealed record Block(string Where, string Commands)
{
    public bool IsAt(string machine) => Where.Contains(machine, StringComparison.Ordinal);
}
