using System.Buffers;

namespace OrleansKv.Backups;

/// <summary>Where a backup comes from: a cluster over HTTP, or the engine of this process.</summary>
/// <remarks>The keys of an application have no prefix, except in a snapshot of the whole store.</remarks>
public interface IBackupSource
{
    /// <summary>Reads one page of a point-in-time snapshot of the store.</summary>
    /// <param name="cursor">The cursor of the previous page; null takes a new snapshot.</param>
    /// <returns>Never <see cref="SnapshotPage.Unavailable"/>: a source retries that, or throws.</returns>
    Task<SnapshotPage> ReadSnapshotAsync(string? cursor, CancellationToken cancellation);

    /// <summary>
    /// Lists the keys and values page by page. Each key is read linearizably, but the listing is not a snapshot.
    /// </summary>
    /// <param name="application">The application whose keys are listed; null for the ordinary keys.</param>
    IAsyncEnumerable<IEnumerable<BackupItem.Entry>> ListAsync(string? application, CancellationToken cancellation);

    /// <summary>The applications that have keys.</summary>
    Task<IReadOnlyList<string>> ApplicationsAsync(CancellationToken cancellation);

    /// <summary>
    /// Reads the history policies that the caller may see, for the ordinary keys and for all applications.
    /// </summary>
    Task<IReadOnlyList<HistoryPolicy>> PoliciesAsync(CancellationToken cancellation) =>
        Task.FromResult<IReadOnlyList<HistoryPolicy>>([]);

    /// <returns>A number that no revision issued so far exceeds; null if it cannot be determined.</returns>
    Task<long?> HighestRevisionAsync(CancellationToken cancellation);
}

/// <summary>
/// Copies a store into a backup: from a point-in-time snapshot if possible, and otherwise key by key.
/// </summary>
/// <param name="application">The application to copy; null copies the whole store.</param>
public sealed class BackupCopy(IBackupSource source, BackupWriter writer, string? application, TimeProvider time)
{
    /// <summary>
    /// How often a snapshot is tried before copying key by key: once at each of three nodes, and once more.
    /// </summary>
    private const int MaxCuts = 4;

    private readonly DateTimeOffset _started = time.GetUtcNow();
    private BackupTotals _totals;
    private bool _hasApplications;
    private bool _hasHistories;

    /// <summary>The number of keys copied so far. Any thread may read it.</summary>
    public long Keys => _totals.Keys;

    /// <summary>Why the backup is not a point-in-time snapshot; null if it is one.</summary>
    public string? NoSnapshot { get; private set; }

    /// <summary>
    /// The number of keys on which the replicas' snapshots disagreed. Their last write may not have been acknowledged
    /// yet.
    /// </summary>
    public long Disputed { get; private set; }

    /// <summary>
    /// Whether the highest revision in the header also covers keys that are not in the file, such as deleted ones.
    /// </summary>
    public bool CoversDeleted { get; private set; }

    /// <returns>The header, for <see cref="BackupWriter.Complete"/>.</returns>
    public async Task<BackupHeader> RunAsync(Guid clusterId, CancellationToken cancellation)
    {
        var policies = PolicyTable.Of((await source.PoliciesAsync(cancellation))
            .Where(policy => application is null || policy.Application == application));
        await BeginAsync(policies, cancellation);
        for (var cuts = 0; cuts < MaxCuts; cuts++)
        {
            if ((NoSnapshot = await TryCopySnapshotAsync(cancellation)) is null) break;
            writer.Restart();
            (_totals, Disputed) = (default, 0);
            await BeginAsync(policies, cancellation);
        }
        if (NoSnapshot is not null) await CopyKeyByKeyAsync(cancellation);
        // A snapshot of the whole store has seen every revision. Otherwise ask for the highest revision now, at the
        // end, so that it also covers the keys that were deleted during the backup.
        var floor = NoSnapshot is null && application is null ? 0 : await source.HighestRevisionAsync(cancellation);
        CoversDeleted = floor is not null;
        RaiseFloor(floor ?? 0);
        return new(clusterId, _started, time.GetUtcNow(), _totals, default) { Version = Version };
    }

    /// <summary>
    /// The oldest file format that can hold this backup, so that older releases can read it if possible.
    /// </summary>
    private int Version => (NoSnapshot is null, _hasHistories) switch
    {
        (true, true) => BackupHeader.OfOneInstantWithHistories,
        (true, false) => BackupHeader.OfOneInstant,
        (false, true) => BackupHeader.WithHistories,
        (false, false) => _hasApplications ? BackupHeader.WithApplications : 1,
    };

    private async Task BeginAsync(PolicyTable policies, CancellationToken cancellation)
    {
        _hasHistories = policies.Policies.Count > 0;
        if (!_hasHistories) return;
        var record = new ArrayBufferWriter<byte>();
        BackupCodec.Write(record, new BackupItem.Policies(policies));
        await writer.WriteAsync(record.WrittenMemory, cancellation);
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

    private async Task CopyKeyByKeyAsync(CancellationToken cancellation)
    {
        await CopyAsync(application);
        if (application is not null) return;
        foreach (var name in await source.ApplicationsAsync(cancellation)) await CopyAsync(name);

        async Task CopyAsync(string? owner)
        {
            await foreach (var page in source.ListAsync(owner, cancellation))
            {
                _hasApplications |= owner is not null && page.Any();
                await WriteAsync(Stored(page, owner), cancellation);
            }
        }
    }

    private static BackupRecords Stored(IEnumerable<BackupItem.Entry> entries, string? owner) => BackupRecords.Of(
        owner is null ? entries : entries.Select(entry => entry with { Key = Applications.Stored(owner, entry.Key) }));

    private async Task WriteAsync(BackupRecords records, CancellationToken cancellation)
    {
        _totals += records.Totals;
        _hasHistories |= records.HasHistories;
        foreach (var piece in records.Pieces) await writer.WriteAsync(piece, cancellation);
    }

    private void RaiseFloor(long revision) =>
        _totals = _totals with { HighestRevision = Math.Max(_totals.HighestRevision, revision) };
}
