namespace OrleansKv.Cli.Bulk;

/// <summary>The formats that 'import' reads.</summary>
internal enum BulkFormat
{
    Json,
    Csv,
    Env,
    Properties,
}

internal static class BulkFormats
{
    public const string Option = "--format";

    public const string Advice =
        $"For another format, pass {Option} json, csv, env or properties. 'kv set KEY @FILE' stores a whole file as "
        + "one value; docs/cli.md#other-files explains how to convert one.";

    /// <summary>Chooses the format by a file's name. The default is JSON, since an export may have any name.</summary>
    public static BulkFormat Of(string path)
    {
        var name = Path.GetFileName(path).ToLowerInvariant();
        return Path.GetExtension(name) switch
        {
            ".gz" => Of(Path.GetFileNameWithoutExtension(name)),
            ".json" or ".jsonl" or ".ndjson" => BulkFormat.Json,
            ".csv" or ".tsv" or ".md" => BulkFormat.Csv,
            ".properties" => BulkFormat.Properties,
            ".env" => BulkFormat.Env,
            _ => name.StartsWith(".env.", StringComparison.Ordinal) ? BulkFormat.Env : BulkFormat.Json,
        };
    }
}
