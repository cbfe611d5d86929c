namespace OrleansKv.Cli.Bulk;

/// <summary>What the user may not expect of an import: one line for each kind, with its first keys.</summary>
internal sealed class ImportWarnings
{
    private const int Shown = 10;

    private readonly OrderedDictionary<string, (long Count, List<string> Keys)> _kinds = [];

    public void Add(BulkEntry entry)
    {
        foreach (var warning in entry.Warnings)
        {
            var (count, keys) = _kinds.TryGetValue(warning, out var known) ? known : (0, []);
            if (keys.Count < Shown) keys.Add(entry.Key);
            _kinds[warning] = (count + 1, keys);
        }
    }

    public void Report(TextWriter error)
    {
        foreach (var (warning, (count, keys)) in _kinds)
            error.WriteLine(Print.Visible(
                $"{warning} ({Print.Count(count, "key")}): '{string.Join("', '", keys)}'"
                + (count > keys.Count ? " and others." : ".")));
    }
}
