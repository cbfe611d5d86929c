using System.Globalization;
using OrleansKv.Backups;

namespace OrleansKv.Cli.Backups;

/// <summary>A summary of a backup file, made by reading the whole file before anything is restored.</summary>
/// <param name="Expired">The number of entries that have expired by now.</param>
/// <param name="Selected">The number of entries that a restore into an empty cluster would create.</param>
/// <param name="Names">The applications that have keys in the file.</param>
internal sealed record BackupContents(BackupHeader Header, long Expired, long Selected, IReadOnlyList<string> Names)
{
    /// <summary>The memory limit for <see cref="Kept"/>.</summary>
    private const int KeptBytes = 32 << 20;

    /// <summary>About what an entry takes in memory besides its value.</summary>
    private const int EntryBytes = 256;

    /// <summary>The number of keys in the file or, if only one application is restored, in that application.</summary>
    public long Keys { get; private init; }

    public bool HasSequences { get; private init; }

    /// <summary>
    /// The entries that a partial restore needs, cached to save another pass over the file. Null for a full restore, or
    /// if they would take too much memory.
    /// </summary>
    public IReadOnlyList<BackupItem.Entry>? Kept { get; private init; }

    /// <summary>Reads the whole backup to check it for damage, and summarizes its contents.</summary>
    /// <param name="application">The only application to restore; null to restore everything.</param>
    /// <param name="part">The keys to restore; null: all.</param>
    /// <exception cref="CliException">The file is damaged, or has no keys of the application.</exception>
    public static BackupContents Verify(
        BackupReader reader, string? application, RestoredPart? part, DateTimeOffset now,
        CancellationToken cancellation)
    {
        long keys = 0, expired = 0, selected = 0;
        var limit = now.ToUnixTimeMilliseconds();
        var (names, hasSequences) = (new SortedSet<string>(StringComparer.Ordinal), false);
        var (kept, room) = (part is null ? null : new List<BackupItem.Entry>(), KeptBytes);
        foreach (var entry in reader.Entries())
        {
            cancellation.ThrowIfCancellationRequested();
            var owner = Applications.NameOf(entry.Key);
            if (owner is not null) names.Add(owner);
            var key = Applications.Plain(entry.Key).Text;
            hasSequences |= SequenceKeys.PrefixOfHead(key) is not null;
            if (kept is not null && (part!.Contains(key) || part.NeedsHead(key)))
            {
                kept.Add(entry with { History = default });
                if ((room -= EntryBytes + entry.Value.Bytes.Length) < 0) kept = null;
            }
            if (entry.IsDeleted) continue;
            var isCovered = application is null || application == owner;
            if (isCovered) keys++;
            if (entry.ExpiresAt != 0 && entry.ExpiresAt <= limit) expired++;
            else if (isCovered && !entry.IsTransient && !entry.IsLockClaim) selected++;
        }
        if (application is null || names.Contains(application))
            return new(reader.Header, expired, selected, [.. names])
            {
                Keys = keys,
                HasSequences = hasSequences,
                Kept = kept,
            };
        throw CliException.Usage(
            $"'{reader.Name}' has no keys of the application {application}. "
            + (names.Count == 0 ? "It has no applications." : $"It has: {string.Join(", ", names)}."));
    }

    /// <param name="outlook">What a restore would do in the cluster as it is now.</param>
    public void Report(TextWriter output, string outlook, bool json)
    {
        if (json)
        {
            Print.Json(output, writer =>
            {
                writer.WriteNumber("format", Header.Version);
                writer.WriteBoolean("snapshot", Header.IsSnapshot);
                writer.WriteString("clusterId", Header.ClusterId.ToString("N"));
                writer.WriteString("started", Header.Started.UtcDateTime);
                writer.WriteString("ended", Header.Ended.UtcDateTime);
                writer.WriteNumber("keys", Header.Totals.Keys);
                writer.WriteNumber("expired", Expired);
                writer.WriteNumber("highestRevision", Header.Totals.HighestRevision);
                writer.WriteNumber("toRestore", Selected);
                writer.WriteStartArray("applications");
                foreach (var name in Names) writer.WriteStringValue(name);
                writer.WriteEndArray();
                writer.WriteString("outlook", outlook);
            });
            return;
        }
        output.WriteLine("The file is intact.");
        output.WriteLine($"format            {Header.Version}");
        output.WriteLine($"snapshot          {(Header.IsSnapshot ? "yes: one instant" : "no: read key by key")}");
        output.WriteLine($"cluster           {Header.ClusterId:N}");
        output.WriteLine($"started           {Time(Header.Started)}");
        output.WriteLine($"ended             {Time(Header.Ended)}");
        output.WriteLine($"keys              {Header.Totals.Keys:N0}");
        output.WriteLine($"expired by now    {Expired:N0}");
        output.WriteLine($"highest revision  {Header.Totals.HighestRevision:N0}");
        if (Names.Count > 0) output.WriteLine($"applications      {string.Join(", ", Names)}");
        output.WriteLine($"to restore        {Selected:N0}");
        output.WriteLine(Print.Visible(outlook));
    }

    private static string Time(DateTimeOffset at) =>
        at.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss'Z'", CultureInfo.InvariantCulture);
}
