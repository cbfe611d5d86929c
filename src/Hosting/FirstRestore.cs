using Microsoft.Extensions.Logging;
using OrleansKv.Backups;
using OrleansKv.Hosting.Network;
using OrleansKv.Hosting.Options;
using OrleansKv.Replication.Cluster;
using OrleansKv.Storage;

namespace OrleansKv.Hosting;

/// <summary>
/// Loads a backup into the data folder before a cluster's first start. The option can stay set permanently: a folder
/// that belongs to a cluster is never changed, and a new disk in an existing cluster starts empty (rule R86).
/// </summary>
/// <param name="progress">
/// Receives the percentage done: 0 before the first step, 100 after the last. It may throw.
/// </param>
internal sealed class FirstRestore(NodeOptions options, ILogger log, Action<int> progress, CancellationToken stop)
{
    /// <summary>The application whose keys a nonempty backup must contain; null to skip this check.</summary>
    public string? Application { get; init; }

    /// <exception cref="StartException">The backup cannot be read.</exception>
    public async Task RunAsync(LockedStore folder)
    {
        var (node, file, found) = (options.Node, options.Restore, folder.Found);
        if ((file is null && found?.Origin is null) || (found is not null && found.Identity.Node != node)) return;
        if (found is { IsUnused: false })
        {
            if (file is not null)
                Log.NotRestored(log, node, file, "its data folder already belongs to a cluster, or is damaged");
            return;
        }
        var disk = found?.Identity ?? StoreIdentity.New(Guid.Empty, node, Guid.Empty);
        var answers = await StartupVotersCheck.AskAllAsync(options, disk, stored: null);
        if (answers.FirstOrDefault(theirs => theirs.Configuration is not null) is { Configuration: { } cluster } peer)
        {
            if (RestoredDisks.IsFounder(cluster, node, disk.DiskId)) return;
            Log.NotRestored(log, node, file ?? "the backup", $"{peer.Node} already belongs to a cluster");
            if (found?.Origin is not null) folder.Discard();
        }
        else if (file is not null)
        {
            await LoadAsync(folder, file);
        }
    }

    private async Task LoadAsync(LockedStore folder, string file)
    {
        try
        {
            using var reader = await BackupReader.OpenAsync(file, pipe: null, options.DataFolder, stop);
            if (folder.Found?.Origin?.Digest == BackupLoad.DigestOf(reader.Header)) return;
            if (reader.Header.Totals.HighestRevision > Limits.RevisionFloor)
                throw new FormatException("its revision floor is out of range");
            Log.Restoring(log, options.Node, reader.Header.Totals.Keys, file, reader.Header.Started);
            progress(0);
            folder.Load(options.Node, reader.Header, Entries(reader), reader.Policies());
            progress(100);
            Log.Restored(log, options.Node, folder.Found!.Origin!.Rows, file);
        }
        catch (Exception e) when (e is BadBackupException or FormatException)
        {
            throw new StartException((e as BadBackupException ?? new(file, e.Message)).Message, e);
        }
        catch (Exception e) when (e is IOException and not StoreException or UnauthorizedAccessException)
        {
            throw new StartException($"the backup to restore cannot be read: {e.Message}", e) { IsTransient = true };
        }
    }

    private IEnumerable<BackupItem.Entry> Entries(BackupReader reader)
    {
        var (done, percent, names) = (0L, 0, new SortedSet<string>(StringComparer.Ordinal));
        foreach (var entry in reader.Entries())
        {
            stop.ThrowIfCancellationRequested();
            if (Application is not null && Applications.NameOf(entry.Key) is { } name) names.Add(name);
            yield return entry;
            if (entry.IsDeleted) continue;
            var now = (int)Math.Min(99, 100 * ++done / Math.Max(1, reader.Header.Totals.Keys));
            if (now > percent) progress(percent = now);
        }
        if (Application is not null && done > 0 && !names.Contains(Application))
            throw new StartException(
                $"'{reader.Name}' has no keys of the application {Application}, which would start empty. "
                + (names.Count == 0 ? "It has no applications." : $"It has: {string.Join(", ", names)}.")
                + " Use the ServiceId that the backup was made with.");
    }
}
