using System.Text.Json;
using System.Text.Json.Serialization;
using OrleansKv.Cli.Bulk;

namespace OrleansKv.Cli.Backups;

/// <summary>Counts the outcomes of the backup entries that a restore has processed.</summary>
/// <param name="Entries">The number of entries processed, including skipped ones.</param>
/// <param name="Existing">The number of keys left alone because another client had written them.</param>
/// <param name="ExistingInApplications">The existing keys that belong to applications.</param>
/// <param name="ExistingHeads">
/// How many of the existing keys outside applications are sequence counters (heads).
/// </param>
internal readonly record struct RestoreCounts(
    long Entries, long Restored, long Existing, long Expired, long ExistingInApplications = 0, long ExistingHeads = 0)
{
    public static RestoreCounts operator +(RestoreCounts a, RestoreCounts b) => new(
        a.Entries + b.Entries, a.Restored + b.Restored, a.Existing + b.Existing, a.Expired + b.Expired,
        a.ExistingInApplications + b.ExistingInApplications, a.ExistingHeads + b.ExistingHeads);
}

/// <summary>
/// The progress of a restore, saved as FILE.kv-restore with the identities of the backup and the cluster. It lets an
/// interrupted restore resume in a cluster that has keys, but does not prove that the restored keys still exist.
/// </summary>
/// <param name="Digest">Identifies the backup's content and the options of the restore.</param>
/// <param name="ClearEpoch">
/// The cluster's clear counter when the restore began. A later clear invalidates the progress.
/// </param>
internal sealed record RestoreProgress(string Digest, string ClusterId, long ClearEpoch, RestoreCounts Done)
{
    /// <summary>The applications that had keys in the cluster when the restore began, and are left alone.</summary>
    public IReadOnlyList<string>? Present { get; init; }

    public static string PathFor(string file) => file + ".kv-restore";

    /// <returns>The progress of an earlier run; null if there is none.</returns>
    public static RestoreProgress? Load(string file)
    {
        try
        {
            return JsonSerializer.Deserialize(
                File.ReadAllBytes(PathFor(file)), RestoreJson.Default.RestoreProgress);
        }
        catch (Exception e) when (e is IOException or JsonException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    public void Save(string file) => ProgressFile.Write(
        PathFor(file), JsonSerializer.SerializeToUtf8Bytes(this, RestoreJson.Default.RestoreProgress));
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(RestoreProgress))]
[JsonSerializable(typeof(RestoreCounts))]
internal sealed partial class RestoreJson : JsonSerializerContext;
