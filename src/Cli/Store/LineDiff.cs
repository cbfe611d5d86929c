namespace OrleansKv.Cli.Store;

/// <summary>The difference between two texts, line by line, from their longest common subsequence.</summary>
internal static class LineDiff
{
    /// <summary>Unchanged lines that are shown before and after a change.</summary>
    private const int Context = 3;

    /// <summary>Bounds the table at 16 MiB. Beyond that, the part that differs is shown as replaced whole.</summary>
    private const int MaxCells = 4 * 1024 * 1024;

    /// <returns>
    /// Lines that begin with "-" if removed, "+" if added, or a space; "..." stands for further unchanged lines. Empty
    /// if the texts are equal.
    /// </returns>
    public static List<string> Of(string[] before, string[] after)
    {
        var head = before.AsSpan().CommonPrefixLength(after);
        var tail = before.Skip(head).Reverse().Zip(after.Skip(head).Reverse())
            .TakeWhile(pair => pair.First == pair.Second).Count();
        string[] all =
        [
            .. Marked(' ', before[..head]), .. Compare(before[head..^tail], after[head..^tail]),
            .. Marked(' ', before[^tail..]),
        ];
        return all.Any(IsChange) ? NearChanges(all) : [];
    }

    private static IEnumerable<string> Compare(string[] before, string[] after)
    {
        var (lines, i, j) = (new List<string>(), 0, 0);
        if ((before.Length + 1L) * (after.Length + 1) <= MaxCells)
        {
            var common = CommonLengths(before, after);
            while (i < before.Length && j < after.Length)
            {
                if (before[i] == after[j])
                {
                    lines.Add($" {before[i++]}");
                    j++;
                }
                else lines.Add(common[i + 1][j] >= common[i][j + 1] ? $"-{before[i++]}" : $"+{after[j++]}");
            }
        }
        return [.. lines, .. Marked('-', before[i..]), .. Marked('+', after[j..])];
    }

    /// <returns>At [i][j], how many lines before[i..] and after[j..] have in common.</returns>
    private static int[][] CommonLengths(string[] before, string[] after)
    {
        int[][] common = [.. Enumerable.Range(0, before.Length + 1).Select(_ => new int[after.Length + 1])];
        for (var i = before.Length - 1; i >= 0; i--)
            for (var j = after.Length - 1; j >= 0; j--)
                common[i][j] = before[i] == after[j]
                    ? common[i + 1][j + 1] + 1
                    : Math.Max(common[i + 1][j], common[i][j + 1]);
        return common;
    }

    private static List<string> NearChanges(string[] all)
    {
        var shown = new List<string>();
        for (var at = 0; at < all.Length; at++)
        {
            var near = all[Math.Max(0, at - Context)..Math.Min(all.Length, at + Context + 1)];
            if (near.Any(IsChange)) shown.Add(all[at]);
            else if (shown is not [.., "..."]) shown.Add("...");
        }
        return shown;
    }

    private static bool IsChange(string line) => line[0] != ' ';

    private static IEnumerable<string> Marked(char mark, string[] lines) => lines.Select(line => mark + line);
}
