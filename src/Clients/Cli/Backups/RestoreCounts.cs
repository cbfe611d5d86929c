using System.Text.Json.Serialization;

namespace OrleansKv.Cli.Backups;

/// <summary>Counts the outcomes of the backup entries that a restore has processed.</summary>
/// <param name="Entries">The number of entries processed, including skipped ones.</param>
/// <param name="Existing">The number of keys left alone because another client had written them.</param>
/// <param name="Locks">The number of holders and waiters of locks, which are not restored.</param>
/// <param name="ExistingInApplications">The existing keys that belong to applications.</param>
internal readonly record struct RestoreCounts(
    long Entries, long Restored, long Existing, long Expired, long Locks = 0, long ExistingInApplications = 0)
{
    public static RestoreCounts operator +(RestoreCounts a, RestoreCounts b) => new(
        a.Entries + b.Entries, a.Restored + b.Restored, a.Existing + b.Existing, a.Expired + b.Expired,
        a.Locks + b.Locks, a.ExistingInApplications + b.ExistingInApplications);
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(RestoreCounts))]
internal sealed partial class RestoreJson : JsonSerializerContext;
