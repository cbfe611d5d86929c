using DiffPlex;
using DiffPlex.Chunkers;

namespace OrleansKv.Cli.Store;

/// <summary>The difference between two texts, line by line.</summary>
internal static class LineDiff
{
    /// <summary>Unchanged lines that are shown before and after a change.</summary>
    private const int Context = 3;

    /// <summary>Unlike the library's own chunker, this keeps a carriage return as a part of its line.</summary>
    private static readonly CustomFunctionChunker Lines = new(text => text.Split('\n')[..^1]);

    /// <returns>
    /// Lines that begin with "-" if removed, "+" if added, or a space; "..." stands for further unchanged lines. Empty
    /// if the texts are equal.
    /// </returns>
    public static List<string> Of(string[] before, string[] after)
    {
        var changes = Differ.Instance.CreateDiffs(
            string.Join('\n', [.. before, ""]), string.Join('\n', [.. after, ""]), ignoreWhiteSpace: false,
            ignoreCase: false, Lines).DiffBlocks;
        if (changes.Count == 0) return [];
        var (all, done) = (new List<string>(), 0);
        foreach (var change in changes)
        {
            all.AddRange(Marked(' ', before[done..change.DeleteStartA]));
            done = change.DeleteStartA + change.DeleteCountA;
            all.AddRange(Marked('-', before[change.DeleteStartA..done]));
            all.AddRange(Marked('+', after[change.InsertStartB..(change.InsertStartB + change.InsertCountB)]));
        }
        return NearChanges([.. all, .. Marked(' ', before[done..])]);
    }

    private static List<string> NearChanges(string[] all)
    {
        var shown = new List<string>();
        for (var at = 0; at < all.Length; at++)
        {
            var near = all[Math.Max(0, at - Context)..Math.Min(all.Length, at + Context + 1)];
            if (near.Any(line => line[0] != ' ')) shown.Add(all[at]);
            else if (shown is not [.., "..."]) shown.Add("...");
        }
        return shown;
    }

    private static IEnumerable<string> Marked(char mark, string[] lines) => lines.Select(line => mark + line);
}
