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
    private bool _hasBegun;
    private long _restored;
    private long _locks;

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
        while (true)
        {
            var answers = await StartupVotersCheck.AskAllAsync(options, disk, stored: null);
            var peer = answers.FirstOrDefault(theirs => theirs.Configuration is not null);
            if (peer is { Configuration: { } cluster })
            {
                if (RestoredDisks.IsFounder(cluster, node, disk.DiskId)) return;
                Log.NotRestored(log, node, file ?? "the backup", $"{peer.Node} already belongs to a cluster");
                if (found?.Origin is not null) folder.Discard();
                return;
            }
            if (file is null || await TryLoadAsync(folder, file)) return;
            await FloorAgreement.DelayAsync(stop);
        }
    }

    /// <summary>Loads the file, unless the folder has it already at the floor that the nodes agree on.</summary>
    /// <returns>False if a peer has turned out to belong to a cluster.</returns>
    private async Task<bool> TryLoadAsync(LockedStore folder, string file)
    {
        try
        {
            using var reader = await BackupReader.OpenAsync(file, pipe: null, options.DataFolder, stop);
            var header = reader.Header;
            if (header.Totals.HighestRevision > Limits.RevisionFloor)
                throw new FormatException("its revision floor is out of range");
            var offer = OfferFor(header, folder.Found?.Origin);
            await using var agreement = new FloorAgreement(options, offer);
            if (await agreement.RunAsync(Wait, stop) is not { } floor) return false;
            if (offer.State == FloorOffer.Stage.Fixed && offer.Floor == floor) return true;

            Log.Restoring(log, options.Node, header.Totals.Keys, file, header.Started);
            Begin();
            var settings = reader.Policies().WithRestores(RestoreState.Loaded(reader.DataIds(), floor));
            header = header with { Totals = header.Totals with { HighestRevision = floor } };
            folder.Load(options.Node, header, Entries(reader), settings);
            progress(100);
            Log.Restored(log, options.Node, _restored, file);
            if (_locks > 0) Log.LocksLeftOut(log, options.Node, _locks);
            return true;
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

    /// <summary>Offers the floor at which the folder has loaded this backup, or else one by the clock.</summary>
    private static FloorOffer OfferFor(BackupHeader header, StoreOrigin? loaded)
    {
        var digest = BackupLoad.DigestOf(header);
        if (loaded is { Floor: > 0 } && loaded.Digest == digest)
            return new(FloorOffer.Stage.Fixed, digest, loaded.Floor);
#pragma warning disable RS0030 // the store's time needs a cluster
        return new(FloorOffer.Stage.Proposed, digest, header.FloorAt(TimeProvider.System.GetUtcNow()));
#pragma warning restore RS0030
    }

    private void Wait(string nodes)
    {
        Log.RestoreWaits(log, options.Node, nodes);
        Begin();
    }

    private void Begin()
    {
        if (!_hasBegun) progress(0);
        _hasBegun = true;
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
            if (entry.IsLockClaim) _locks++;
            else if (!entry.IsTransient) _restored++;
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
