namespace OrleansKv.Cli.Store;

/// <summary>The difference between two texts, line by line, by the algorithm of E. Myers (1986).</summary>
/// <remarks>
/// The web console uses the same bounded algorithm, so both show the same diff. A .NET library would serve only kv.
/// </remarks>
internal static class LineDiff
{
    /// <summary>Unchanged lines that are shown before and after a change.</summary>
    private const int Context = 3;

    /// <summary>
    /// The most edits that one search considers, which bounds its table at 8 MiB. Another search continues from the
    /// furthest point reached, so the diff may then be longer than necessary.
    /// </summary>
    private const int MaxEdits = 2048;

    /// <returns>
    /// Lines that begin with "-" if removed, "+" if added, or a space; "..." stands for further unchanged lines. Empty
    /// if the texts are equal.
    /// </returns>
    public static List<string> Of(string[] before, string[] after)
    {
        var (all, i, j) = (new List<string>(), 0, 0);
        foreach (var (left, right) in CommonLines(before, after).Append((before.Length, after.Length)))
        {
            all.AddRange([.. Marked('-', before[i..left]), .. Marked('+', after[j..right])]);
            if (left < before.Length) all.Add($" {before[left]}");
            (i, j) = (left + 1, right + 1);
        }
        return all.Exists(IsChange) ? NearChanges([.. all]) : [];
    }

    /// <summary>
    /// Returns the indexes of each unchanged line in both texts. Lines that occur in only one text are left out of the
    /// search.
    /// </summary>
    private static IEnumerable<(int Before, int After)> CommonLines(string[] before, string[] after)
    {
        var (left, right) = (SharedPlaces(before, [.. after]), SharedPlaces(after, [.. before]));
        string[] a = [.. left.Select(at => before[at])], b = [.. right.Select(at => after[at])];
        for (var (i, j) = (0, 0); i < a.Length && j < b.Length;)
        {
            var (pairs, x, y) = Search(a.AsSpan(i), b.AsSpan(j));
            foreach (var pair in pairs) yield return (left[i + pair.X], right[j + pair.Y]);
            (i, j) = (i + x, j + y);
        }

        static int[] SharedPlaces(string[] lines, HashSet<string> others) =>
            [.. Enumerable.Range(0, lines.Length).Where(at => others.Contains(lines[at]))];
    }

    /// <returns>The equal lines on the best path, in order, and the point at which that path ends.</returns>
    private static (Stack<(int X, int Y)> Pairs, int X, int Y) Search(ReadOnlySpan<string> a, ReadOnlySpan<string> b)
    {
        // At [d][r], how far a path gets in 'a' with d edits, of which r remove a line and the others add one.
        var reach = new List<int[]>();
        var best = (Edits: 0, Removed: 0, X: 0, Y: 0);
        for (var d = 0; d <= MaxEdits && best.X + best.Y < a.Length + b.Length; d++)
        {
            reach.Add(new int[d + 1]);
            for (var r = 0; r <= d; r++)
            {
                var x = StartOf(d, r);
                var y = x + d - (2 * r);
                while (x < a.Length && y < b.Length && a[x] == b[y]) (x, y) = (x + 1, y + 1);
                reach[d][r] = x;
                if (x <= a.Length && y <= b.Length && x + y > best.X + best.Y) best = (d, r, x, y);
            }
        }
        var pairs = new Stack<(int, int)>();
        for (var (d, r) = (best.Edits, best.Removed); d >= 0; d--)
        {
            for (var x = reach[d][r] - 1; x >= StartOf(d, r); x--) pairs.Push((x, x + d - (2 * r)));
            if (Removes(d, r)) r--;
        }
        return (pairs, best.X, best.Y);

        bool Removes(int d, int r) => r > 0 && (r == d || reach[d - 1][r - 1] >= reach[d - 1][r]);

        int StartOf(int d, int r) => d == 0 ? 0 : Removes(d, r) ? reach[d - 1][r - 1] + 1 : reach[d - 1][r];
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
