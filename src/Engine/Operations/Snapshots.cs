using OrleansKv.Backups;

namespace OrleansKv.Engine;

/// <summary>Point-in-time backups, read page by page for a client or written as a whole file.</summary>
internal static class Snapshots
{
    /// <summary>
    /// Reads one page of a snapshot. Without an application and a prefix, the ordinary keys are followed by those of
    /// all applications, under their stored names.
    /// </summary>
    /// <param name="cursor">The cursor from the previous page; null to take a new snapshot.</param>
    /// <param name="withHistories">Whether to include histories, and the deleted keys that have one.</param>
    public static async ValueTask<Result<SnapshotPage.Read>> ReadSnapshotAsync(
        this StoreEngine engine, Caller caller, string prefix, string? cursor, int limit, bool withHistories,
        CancellationToken cancellation)
    {
        if (StoreEngine.RefusalOfPrefix(caller, prefix) is { } refusal) return refusal;
        var position = cursor is null ? null : SnapshotCursor.Parse(cursor);
        if (cursor is not null && position is null)
            return new Refusal.Invalid("The cursor is not valid: send the one from the previous page of the snapshot.");
        if (!await caller.TryListAsync(limit, cancellation)) return new Refusal.Overloaded();
        if (caller.Application is { } name)
            prefix = new ApplicationRange(name).Stored(new ListQuery(prefix, null, limit)).Prefix;
        var reader = SnapshotPages.ReaderOf(caller);
        var read = SnapshotPages.ResultOf(
            await engine.Store.ReadSnapshotAsync(prefix, position, limit, cancellation, reader));
        if (read.Refusal is { } failure) return failure;
        var page = read.Value.AsSeenBy(caller, withHistories);
        caller.Reservation?.Take(page.Records.Bytes); // never refused: after the last page the snapshots are gone
        return page;
    }

    /// <summary>Writes the file that 'kv backup' would: of the caller's application, or of the whole store.</summary>
    /// <param name="writer">The destination, which this method completes.</param>
    /// <param name="replace">
    /// Whether to replace an existing file of the same name, instead of throwing an IOException.
    /// </param>
    /// <exception cref="IOException">The file cannot be written, or the store provides no snapshot.</exception>
    public static async Task<BackupHeader> BackupAsync(
        this StoreEngine engine, Caller caller, BackupWriter writer, Guid clusterId, bool replace,
        CancellationToken cancellation)
    {
        var copy = new BackupCopy(new Source(engine, caller), writer, caller.Application, engine.Time);
        var header = await copy.RunAsync(clusterId, cancellation);
        writer.Complete(header, replace);
        return header;
    }

    private sealed class Source(StoreEngine engine, Caller caller) : IBackupSource
    {
        public async Task<SnapshotPage> ReadSnapshotAsync(string? cursor, CancellationToken cancellation)
        {
            var page = await engine.ReadSnapshotAsync(
                caller, "", cursor, Limits.PageKeys, withHistories: true, cancellation);
            return page.Refusal is Refusal.NoSnapshot none ? new SnapshotPage.Failed(none.Message) : Checked(page);
        }

        public async Task<IReadOnlyList<HistoryPolicy>> PoliciesAsync(CancellationToken cancellation) =>
            Checked(await engine.ListPoliciesAsync(caller, cancellation));

        public async Task<RestoreState> RestoresAsync(CancellationToken cancellation) =>
            Checked(await engine.ReadRestoresAsync(caller, cancellation));

        public async Task<long?> HighestRevisionAsync(CancellationToken cancellation) =>
            await engine.HighestRevisionAsync(caller, cancellation) is { Refusal: null } floor ? floor.Value : null;

        private static T Checked<T>(Result<T> result) =>
            result.Refusal is { } refusal ? throw Failure(refusal.Message) : result.Value;

        private static IOException Failure(string why) => new($"No backup was written. {why}");
    }
}
