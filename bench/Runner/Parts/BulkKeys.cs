namespace OrleansKv.Runner.Parts;

/// <summary>The keys of <see cref="BulkPart"/>, each with a JSON string of 100 bytes that hardly compresses.</summary>
internal sealed class BulkKeys(Options options, int count)
{
    public const string Prefix = "k/";

    private const string Letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";

    public int Count => count;

    public IEnumerable<(string Key, string Value)> All
    {
        get
        {
            var random = new Random(count);
            return Enumerable.Range(0, count).Select(i => (KeyOf(i), $"\"{random.GetString(Letters, 98)}\""));
        }
    }

    public static string KeyOf(int number) => $"{Prefix}{number:d8}";

    /// <summary>A file beside the folders of the clusters, which are emptied at each start.</summary>
    public string PathOf(string extension) => Path.Combine(options.Home, $"bulk-{count}.{extension}");

    /// <returns>A file for 'kv import'.</returns>
    public string WriteLines()
    {
        File.WriteAllLines(PathOf("jsonl"), All.Select(e => $$"""{"key":"{{e.Key}}","value":{{e.Value}}}"""));
        return PathOf("jsonl");
    }
}
