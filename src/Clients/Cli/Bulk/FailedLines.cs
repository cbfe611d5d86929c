using System.Text.Encodings.Web;
using System.Text.Json;

namespace OrleansKv.Cli.Bulk;

/// <summary>
/// Records the rejected lines of an import in FILE.kv-failed, one JSON object each, or on standard error if there is no
/// file.
/// </summary>
internal sealed class FailedLines(string? file, TextWriter error, bool json)
{
    // The file is for people: quotes are not escaped as \u0022.
    private static readonly BulkJson Readable = new(new JsonSerializerOptions(BulkJson.Default.Options)
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    });

    /// <summary>How many rejected lines are shown on standard error in addition to being written to the file.</summary>
    private const int Shown = 5;

    private readonly Lock _gate = new();

    /// <summary>The file for rejected lines; null if they go to standard error.</summary>
    public string? Path { get; private set; } = file is null ? null : file + ".kv-failed";

    public int Count { get; private set; }

    /// <summary>
    /// Deletes the rejected lines recorded by an earlier import, because this import reads every line again.
    /// </summary>
    public void Begin() => Write(path =>
    {
        if (File.Exists(path)) File.Delete(path);
    });

    /// <summary>Records a rejected line immediately, so that it is reported before it counts as completed.</summary>
    public void Add(FailedLine failed)
    {
        var text = JsonSerializer.Serialize(failed, Readable.FailedLine);
        lock (_gate)
        {
            Count++;
            Write(path => File.AppendAllText(path, text + "\n"));
            if (Path is null) error.WriteLine(text);
            else if (Count <= Shown)
                error.WriteLine(Print.Visible(
                    $"Line {failed.Line:N0}{(failed.Key is { } key ? $" ('{key}')" : "")} was rejected: "
                    + $"{failed.Reason.TrimEnd('.')}."));
        }
    }

    /// <summary>
    /// Runs an operation on the file. If it fails, as in a read-only folder, the import continues and rejected lines go
    /// to standard error.
    /// </summary>
    private void Write(Action<string> write)
    {
        if (Path is null) return;
        try
        {
            write(Path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            new ImportNotes(error, json).Warn(
                $"'{Path}' cannot be written ({e.Message.TrimEnd('.')}): rejected lines are shown here.");
            Path = null;
        }
    }
}
