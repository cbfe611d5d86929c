using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Storage;

internal static class StoreOpening
{
    /// <summary>Opens the folder's database for writing, after creating or converting it if necessary.</summary>
    /// <param name="found">
    /// The metadata of the existing database, already checked to be this node's; null if there is none.
    /// </param>
    public static OpenStore Open(StoreFolder folder, NodeId node, StoreOptions options, StoredMeta? found)
    {
        if (found is not null)
        {
            StoreBarrier.Repair(folder.Path);
            LegacyStore.DeleteRemains(folder.Path, found.Identity.DiskId);
            options = PrepareLogs(folder.Path, options, found);
        }
        else if (LegacyStore.IsPresent(folder.Path))
        {
            Conversion.Run(folder.Path, node, options);
        }
        else
        {
            CreateEmpty(folder.Path, node, options, FeatureLevel.Oldest);
            return Start(folder.Path, options, isNew: true);
        }
        return Start(folder.Path, options, isNew: false);
    }

    /// <summary>
    /// Reads the metadata of the database and its log; null when the folder has none. Writes nothing.
    /// </summary>
    public static StoredMeta? Inspect(string folder, StoreOptions options)
    {
        var path = StoreFolder.DatabaseIn(folder);
        if (!Directory.Exists(path)) return null;
        var hasNoLog = HasNoLog(folder);
        using var database =
            new RocksDatabase(folder, path, options with { ToleratesLogGaps = hasNoLog }, readOnly: true);
        var found = Decoding(folder, () => LogRecovery.Read(folder, database, new(database, withRegisters: false)));
        if (found.LogFault is { IsFileMissing: true } fault) throw StoreErrors.Damaged(folder, fault.Description);

        // Below level 6, RocksDB's own log has the commits. Only a clean stop is known to leave it empty.
        if (hasNoLog && found.State.Level < DiskLevels.WriteAheadLog && !LogRecovery.WasStoppedCleanly(folder, found))
            throw StoreErrors.Damaged(folder, "its write-ahead logs, store/*.log, are missing");
        return found;
    }

    /// <summary>
    /// Readies RocksDB's own logs for the writable open, and records any loss. The start deletes those logs and the
    /// store's write-ahead log, and with them the evidence.
    /// </summary>
    /// <returns>The options for that open.</returns>
    private static StoreOptions PrepareLogs(string folder, StoreOptions options, StoredMeta found)
    {
        var path = StoreFolder.DatabaseIn(folder);
        var tolerant = options with { ToleratesLogGaps = true };
        try
        {
            if (HasNoLog(folder)) new RocksDatabase(folder, path, tolerant, readOnly: false).Dispose(); // begins a log
            else if (RecycledLogs.CutRemains(path)) found = Inspect(folder, options)!;
            var loss = LossOf(MarkOf(folder, found), found.State) ?? found.LogFault?.Description;
            if (loss is null) return options;

            // The logs may hold commits after a gap, which a recovery needs. Replaying them would hide the gap from the
            // sync mark, so first record that the disk must never vote again.
            using var mark = SyncMark.Open(folder, found.Identity.DiskId);
            if (mark.Loss is null) mark.RecordLoss(loss);
            return tolerant;
        }
        catch (Exception e) when (e is (IOException and not StoreException) or UnauthorizedAccessException)
        {
            throw StoreErrors.NotWritable(folder, e);
        }
    }

    /// <summary>Whether the files of RocksDB's own log are gone. From level 6 on, they hold no commits.</summary>
    public static bool HasNoLog(string folder)
    {
        try
        {
            return !LogCheck.LogsIn(StoreFolder.DatabaseIn(folder)).Any();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw StoreErrors.Rocks(folder, e);
        }
    }

    /// <returns>Null if the mark is missing or damaged.</returns>
    private static SyncMarkState? MarkOf(string folder, StoredMeta found)
    {
        try
        {
            return SyncMark.Peek(folder, found.Identity.DiskId).Found;
        }
        catch (FileNotFoundException)
        {
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw StoreErrors.NotWritable(folder, e);
        }
    }

    /// <summary>
    /// Builds a new database in a temporary folder and renames it when it is complete, so that a start never finds a
    /// half-written one.
    /// </summary>
    /// <param name="fill">Writes the rows, and returns the store's metadata.</param>
    public static void Create(string folder, StoreOptions options, Func<RocksDatabase, StoreWriter, StoredMeta> fill)
    {
        var path = StoreFolder.NewDatabaseIn(folder);
        DeleteUnfinished(folder);
        StoredMeta meta;
        try
        {
            using var database = new RocksDatabase(folder, path, options with { OldLog = default }, readOnly: false);
            using var writer = new StoreWriter(database);
            meta = fill(database, writer);
            writer.Start(meta.Identity, meta.State);
            database.Flush();
        }
        catch
        {
            DeleteUnfinished(folder); // it may have filled the disk
            throw;
        }
        // Write the mark before the rename: a database without one counts as having lost data. It shows a clean stop,
        // so the database needs no log yet.
        using (var mark = SyncMark.Open(folder, meta.Identity.DiskId))
        {
            mark.Begin(meta.State.Commits, meta.State.LastChange);
        }
        DurableFile.Rename(path, StoreFolder.DatabaseIn(folder));
    }

    public static void CreateEmpty(string folder, NodeId node, StoreOptions options, int level)
    {
        RocksNative.Load();
        Create(folder, options, (_, _) => new(NewIdentity(node), CommittedState.Nothing with { Level = level }));
    }

    /// <summary>
    /// Deletes the database. It is renamed first, so that a crash cannot leave a partial one for the next start.
    /// </summary>
    public static void Delete(string folder)
    {
        DeleteUnfinished(folder);
        DurableFile.Rename(StoreFolder.DatabaseIn(folder), StoreFolder.NewDatabaseIn(folder));
        DeleteUnfinished(folder);
    }

#pragma warning disable RS0030 // the identity of a new disk must be unique in the world
    public static StoreIdentity NewIdentity(NodeId node) => StoreIdentity.New(Guid.NewGuid(), node, Guid.NewGuid());
#pragma warning restore RS0030

    private static void DeleteUnfinished(string folder)
    {
        var path = StoreFolder.NewDatabaseIn(folder);
        if (Directory.Exists(path)) Directory.Delete(path, recursive: true);
    }

    /// <summary>Opens the database, checks it for lost commits, and durably records this start.</summary>
    /// <param name="isNew">Whether this process just created the database, which already recorded this start.</param>
    private static OpenStore Start(string folder, StoreOptions options, bool isNew)
    {
        StoreFolder.DeleteScrub(folder); // left behind if the process was killed
        var database = new RocksDatabase(folder, StoreFolder.DatabaseIn(folder), options, readOnly: false);
        SyncMark? mark = null;
        CommitLog? log = null;
        try
        {
            var (identity, state) = Decoding(folder, () => LogRecovery.Apply(folder, database));
            mark = SyncMark.Open(folder, identity.DiskId);
            log = new(folder, database, identity.DiskId, options);
            log.Begin(state);
            state = state with
            {
                Commits = state.Commits + 1,
                // A disk that has lost commits may have forgotten promises, so it must never vote again. Store the loss
                // now, because the mark that reveals it is overwritten below.
                Loss = state.Loss ?? mark.Loss ?? LossOf(mark.Found, state),
            };
#pragma warning disable RS0030 // two copies of a folder must have different starts
            if (!isNew) identity = identity.Next(Guid.NewGuid(), state.LastChange);
#pragma warning restore RS0030
            // Sync the new boot number before the node proposes, or it could reuse a ballot after a crash (R1).
            using (var writer = new StoreWriter(database, log)) writer.Start(identity, state);
            mark.Begin(state.Commits, state.LastChange);
            if (state.Level > FeatureLevel.First) StoreBarrier.Put(folder);
            return new(database, log, mark, identity, state);
        }
        catch
        {
            log?.Dispose();
            mark?.Dispose();
            database.Dispose();
            throw;
        }
    }

    /// <summary>The data loss that the sync mark or the log reveals; null if there is none. Read-only.</summary>
    public static string? FindLoss(string folder, StoredMeta meta)
    {
        try
        {
            var (found, loss) = SyncMark.Peek(folder, meta.Identity.DiskId);
            return loss ?? LossOf(found, meta.State) ?? meta.LogFault?.Description;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return LossOf(null, meta.State);
        }
    }

    /// <summary>
    /// Compares the database with its sync mark, and describes a possible loss of commits; null if there is none.
    /// </summary>
    private static string? LossOf(SyncMarkState? mark, CommittedState state)
    {
        // Without the mark, lost commits could not be told from a write that a crash cut short.
        if (mark is not { } seen)
            return $"{SyncMark.FileName}, which says how far the store was synced, is missing or damaged";
        // The mark is written after each commit, so it may lag behind an intact database, but never lead it.
        if (seen.Commits <= state.Commits) return null;
        return $"the store was synced up to commit {seen.Commits} (change {seen.LastChange}), but ends at commit"
            + $" {state.Commits} (change {state.LastChange}): one of its files is damaged or outdated";
    }

    /// <summary>Reads the metadata, and reports a row that cannot be decoded as damage.</summary>
    private static StoredMeta Decoding(string folder, Func<StoredMeta> read)
    {
        try
        {
            return read();
        }
        catch (CodecException e)
        {
            throw StoreErrors.Damaged(folder, e.Message, e);
        }
    }
}

/// <summary>The open database, log, sync mark and metadata from which a <see cref="RocksStore"/> is built.</summary>
internal sealed record OpenStore(
    RocksDatabase Database, CommitLog Log, SyncMark Mark, StoreIdentity Identity, CommittedState State);
