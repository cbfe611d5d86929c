using System.Text.RegularExpressions;

namespace OrleansKv.Faults.Machines;

/// <summary>
/// The commands in "Three machines" of docs/installing.md, which the tests execute as they are written there. The first
/// line of a block says where they run: "# On kv1, kv2 and kv3, as root". The sentence "On kv4, run the commands of
/// step 4" repeats the block that installs a node.
/// </summary>
internal static partial class OperatorsPage
{
    private static readonly ManualPage Section = ManualPage.Read("docs/installing.md").Section("## Three machines");

    /// <param name="heading">Of a part of the section; all of its blocks are returned.</param>
    public static IReadOnlyList<Block> Of(string heading)
    {
        var part = Section.Section($"### {heading}");
        var written = from block in part.Blocks
                      let lines = block.Code.Split('\n', 2)
                      select (block.Position, Block: new Block(lines[0]["# On ".Length..], lines[1]));
        var repeated = from Match found in Repetition().Matches(part.Text)
                       let install = Of(ThreeMachines.Setup)[3]
                       select (Position: found.Index, Block: new Block(found.Groups[1].Value, install.Commands));
        return [.. written.Concat(repeated).OrderBy(step => step.Position).Select(step => step.Block)];
    }

    [GeneratedRegex(@"^On (kv\d), run the commands of step 4", RegexOptions.Multiline)]
    private static partial Regex Repetition();
}

/// <param name="Where">The machines as the page names them.</param>
internal sealed record Block(string Where, string Commands)
{
    public bool IsAt(string machine) => Where.Contains(machine, StringComparison.Ordinal);
}
