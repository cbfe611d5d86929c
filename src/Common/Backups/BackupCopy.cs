using System.Buffers;

namespace OrleansKv.Backups;

/// <summary>Where a backup comes from: a cluster over HTTP, or the engine of this process.</summary>
/// <remarks>The keys of an application have no prefix, except in a snapshot of the whole store.</remarks>
internal interface IBackupSource
{
    /// <summary>Reads one page of a point-in-time snapshot of the store.</summary>
    /// <param name="cursor">The cursor of the previous page; null takes a new snapshot.</param>
    /// <returns>Never <see cref="SnapshotPage.Unavailable"/>: a source retries that, or throws.</returns>
    Task<SnapshotPage> ReadSnapshotAsync(string? cursor, CancellationToken cancellation);

    /// <summary>
    /// Reads the history policies that the caller may see, for the ordinary keys and for all applications.
    /// </summary>
    Task<IReadOnlyList<HistoryPolicy>> PoliciesAsync(CancellationToken cancellation);

    /// <summary>Reads what restores have left in the cluster, as far as it concerns the keys to copy.</summary>
    Task<RestoreState> RestoresAsync(CancellationToken cancellation);

    /// <returns>A number that no revision issued so far exceeds; null if it cannot be determined.</returns>
    Task<long?> HighestRevisionAsync(CancellationToken cancellation);
}

/// <summary>Copies a store into a backup: from a point-in-time snapshot, or on request key by key.</summary>
/// <param name="application">The application to copy; null copies the whole store.</param>
internal sealed class BackupCopy(IBackupSource source, BackupWriter writer, string? application, TimeProvider time)
{
    /// <summary>How often a snapshot is tried: once at each of three nodes, and once more.</summary>
    private const int MaxCuts = 4;

    private readonly DateTimeOffset _started = time.GetUtcNow();
    private BackupTotals _totals;

    /// <summary>The number of keys copied so far. Any thread may read it.</summary>
    public long Keys => _totals.Keys;

    /// <summary>
    /// The number of keys on which the replicas' snapshots disagreed. Their last write may not have been acknowledged
    /// yet.
    /// </summary>
    public long Disputed { get; private set; }

    /// <summary>
    /// Whether the highest revision in the header also covers keys that are not in the file, such as deleted ones.
    /// </summary>
    public bool CoversDeleted { get; private set; }

    /// <summary>Copies a point-in-time snapshot.</summary>
    /// <returns>The header, for <see cref="BackupWriter.Complete"/>.</returns>
    /// <exception cref="BackupFailedException">There is no snapshot, or a restore is unfinished.</exception>
    public async Task<BackupHeader> RunAsync(Guid clusterId, CancellationToken cancellation)
    {
        var settings = await ReadSettingsAsync(clusterId, cancellation);
        for (var cuts = 1; ; cuts++)
        {
            await BeginAsync(settings, cancellation);
            if (await TryCopySnapshotAsync(cancellation) is not { } reason) break;
            if (cuts == MaxCuts)
                throw new BackupFailedException(
                    $"the nodes could not provide a point-in-time snapshot ({reason.TrimEnd('.')})");
            writer.Restart();
            (_totals, Disputed) = (default, 0);
        }
        return await EndAsync(clusterId, isSnapshot: true, cancellation);
    }

    /// <summary>Copies a listing, in which each key is read at a different time.</summary>
    /// <param name="pages">The entries under their stored names, in the order of a backup file.</param>
    /// <inheritdoc cref="RunAsync" path="/returns"/>
    /// <exception cref="BackupFailedException">A restore is unfinished.</exception>
    public async Task<BackupHeader> RunKeyByKeyAsync(
        Guid clusterId, IAsyncEnumerable<IReadOnlyList<BackupItem.Entry>> pages, CancellationToken cancellation)
    {
        await BeginAsync(await ReadSettingsAsync(clusterId, cancellation), cancellation);
        await foreach (var page in pages.WithCancellation(cancellation))
            await WriteAsync(BackupRecords.Of(page), cancellation);
        return await EndAsync(clusterId, isSnapshot: false, cancellation);
    }

    /// <summary>Reads the history policies and the data ids, which precede the entries in the file.</summary>
    private async Task<PolicyTable> ReadSettingsAsync(Guid clusterId, CancellationToken cancellation)
    {
        var restores = await RefuseUnfinishedRestoreAsync(cancellation);
        var policies = await source.PoliciesAsync(cancellation);
        return PolicyTable.Of(policies.Where(policy => application is null || policy.Application == application))
            .WithRestores(restores.ForBackup(clusterId, application));
    }

    /// <summary>A half-restored store is in a state that the data never had, so it must not be backed up.</summary>
    private async Task<RestoreState> RefuseUnfinishedRestoreAsync(CancellationToken cancellation)
    {
        var restores = await source.RestoresAsync(cancellation);
        var isBlocked = application is null
            ? restores.Unfinished.Any(restore => restore.Blocked.Count > 0)
            : restores.Blocking(application) is not null;
        return isBlocked ? throw new BackupFailedException("a restore is unfinished") : restores;
    }

    private async Task BeginAsync(PolicyTable settings, CancellationToken cancellation)
    {
        if (settings.Policies.Count == 0 && settings.Restores.DataIds.Count == 0) return;
        var record = new ArrayBufferWriter<byte>();
        BackupCodec.Write(record, new BackupItem.Policies(settings));
        await writer.WriteAsync(record.WrittenMemory, cancellation);
    }

    private async Task<BackupHeader> EndAsync(Guid clusterId, bool isSnapshot, CancellationToken cancellation)
    {
        await RefuseUnfinishedRestoreAsync(cancellation); // one may have begun just before the snapshot

        // A snapshot of the whole store has seen every revision. Otherwise ask for the highest revision now, at the
        // end, so that it also covers the keys that were deleted during the backup.
        var floor = isSnapshot && application is null ? 0 : await source.HighestRevisionAsync(cancellation);
        CoversDeleted = floor is not null;
        RaiseFloor(floor ?? 0);
        return new(clusterId, _started, time.GetUtcNow(), _totals, default)
        {
            Version = isSnapshot ? BackupHeader.PointInTime : BackupHeader.KeyByKey,
        };
    }

    /// <summary>Takes a point-in-time snapshot and copies all its pages to the file.</summary>
    /// <returns>Why it failed; null if it is complete.</returns>
    private async Task<string?> TryCopySnapshotAsync(CancellationToken cancellation)
    {
        var next = source.ReadSnapshotAsync(null, cancellation);
        if (await next is SnapshotPage.Read) writer.AfterCut?.Invoke();
        while (true)
        {
            var page = await next;
            if (page is not SnapshotPage.Read(var records, var end)) return ((SnapshotPage.Failed)page).Reason;
            // The nodes read the next page while this one is compressed.
            if (end.Cursor is not null) next = source.ReadSnapshotAsync(end.Cursor, cancellation);
            await WriteAsync(application is null ? records : Stored(records.Decode(), application), cancellation);
            RaiseFloor(end.HighestRevision);
            Disputed += end.Disputed;
            if (end.Cursor is null) return null;
        }
    }

    private static BackupRecords Stored(IEnumerable<BackupItem.Entry> entries, string owner) =>
        BackupRecords.Of(entries.Select(entry => entry with { Key = Applications.Stored(owner, entry.Key) }));

    private async Task WriteAsync(BackupRecords records, CancellationToken cancellation)
    {
        _totals += records.Totals;
        foreach (var piece in records.Pieces) await writer.WriteAsync(piece, cancellation);
    }

    private void RaiseFloor(long revision) =>
        _totals = _totals with { HighestRevision = Math.Max(_totals.HighestRevision, revision) };
}

/// <summary>Thrown when the store cannot provide a consistent backup now. No file was written or replaced.</summary>
internal sealed class BackupFailedException(string why) : IOException($"No backup was written, because {why}.");
