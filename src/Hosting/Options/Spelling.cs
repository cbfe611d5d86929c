namespace OrleansKv.Hosting.Options;

/// <summary>Finds the name that was probably meant.</summary>
internal static class Spelling
{
    /// <returns>The name that the fewest edits turn the word into.</returns>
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
