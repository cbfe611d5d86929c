using System.Text.Json;
using System.Text.Json.Serialization;

namespace OrleansKv.Cli.Bulk;

/// <summary>
/// The saved progress of an import, with the identities of the file and the cluster. A resumed import still compares
/// the completed lines with the store, because their keys may have been deleted since.
/// </summary>
/// <param name="Done">All lines up to this one are completed, successfully or not.</param>
/// <param name="ClusterId">
/// The cluster that received the lines. A checkpoint is valid only there, and only until that cluster is cleared.
/// </param>
internal sealed record Checkpoint(
    ImportCounts Done, long FileBytes, DateTime FileChanged, string? ClusterId, long ClearEpoch)
{
    public static string PathFor(string file) => file + ".kv-progress";

    /// <summary>
    /// Creates the initial checkpoint, with no lines done, for importing this file into this cluster.
    /// </summary>
    public static Checkpoint Start(string file, ClusterIdentity cluster)
    {
        var info = new FileInfo(file);
        return new(default, info.Length, info.LastWriteTimeUtc, cluster.Id, cluster.ClearEpoch);
    }

    /// <returns>The checkpoint of an earlier run, if it is for the same file and cluster.</returns>
    public Checkpoint Resume(string file)
    {
        try
        {
            var saved = JsonSerializer.Deserialize(
                File.ReadAllBytes(PathFor(file)), BulkJson.Default.Checkpoint);
            return saved is not null && saved with { Done = default } == this ? saved : this;
        }
        catch (Exception e) when (e is IOException or JsonException or UnauthorizedAccessException)
        {
            return this;
        }
    }

    public void Save(string file) => ProgressFile.Write(
        PathFor(file), JsonSerializer.SerializeToUtf8Bytes(this, BulkJson.Default.Checkpoint));
}

/// <summary>A line that could not be imported.</summary>
/// <param name="Entry">The entry's number in the file; null if it equals the line number.</param>
internal sealed record FailedLine(
    long Line, string? Key, string Reason,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] long? Entry = null)
{
    public static FailedLine Of(long number, long line, string? key, string reason) =>
        new(line, key is null ? null : Shorten(key), Shorten(reason), number == line ? null : number);

    /// <summary>Leaves out the middle of a text that quotes megabytes of a line. A valid key stays whole.</summary>
    private static string Shorten(string text) =>
        text.Length <= 2 * Limits.KeyBytes ? text : $"{text[..100]}...{text[^100..]}";
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(Checkpoint))]
[JsonSerializable(typeof(FailedLine))]
internal sealed partial class BulkJson : JsonSerializerContext;

/// <summary>The outcome of importing one line.</summary>
internal enum LineEnd
{
    Imported,

    /// <summary>The key already has the imported value.</summary>
    Present,
    Refused,
    Expired,

    /// <summary>The entry's key exists, and was not to be replaced.</summary>
    Kept,

    /// <summary>The line was not stored, because its position in a sequence already holds a different entry.</summary>
    Occupied,

    /// <summary>The line was not stored, because it or its key's current value is a claim on a lock.</summary>
    Lock,

    /// <summary>An empty line, which is skipped.</summary>
    Blank,
}

/// <summary>The outcomes of the lines that an import has completed.</summary>
/// <param name="Lines">All lines up to this one, counted from 1, are completed.</param>
internal readonly record struct ImportCounts(
    long Lines, long Imported, long Expired, long Kept = 0, long Occupied = 0, long Locks = 0)
{
    public ImportCounts With(LineEnd end) => new(
        Lines + 1, Imported + (end is LineEnd.Imported or LineEnd.Present ? 1 : 0),
        Expired + (end == LineEnd.Expired ? 1 : 0), Kept + (end == LineEnd.Kept ? 1 : 0),
        Occupied + (end == LineEnd.Occupied ? 1 : 0), Locks + (end == LineEnd.Lock ? 1 : 0));
}

/// <summary>
/// Tracks the progress of an import. Lines are completed in any order, and count as done up to the first incomplete
/// one.
/// </summary>
internal sealed class CompletedLines
{
    private readonly Lock _gate = new();
    private readonly Dictionary<long, LineEnd> _ahead = [];
    private ImportCounts _done;

    public ImportCounts Done
    {
        get
        {
            lock (_gate) return _done;
        }
    }

    public void Complete(long line, LineEnd end)
    {
        lock (_gate)
        {
            _ahead[line] = end;
            while (_ahead.Remove(_done.Lines + 1, out var next)) _done = _done.With(next);
        }
    }
}
