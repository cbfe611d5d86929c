using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Storage;

/// <summary>Opens the database of a data folder, or creates it.</summary>
internal static class StoreOpening
{
    /// <param name="found">Whose database the folder has, which was read and belongs to this node; null: none.</param>
    public static OpenStore Open(StoreFolder folder, NodeId node, StoreOptions options, StoreIdentity? found)
    {
        if (found is not null)
        {
            StoreBarrier.Repair(folder.Path);
            LegacyStore.DeleteRemains(folder.Path, found.DiskId);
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

    /// <summary>Reads the meta rows of the database; null when the folder has none. Writes nothing.</summary>
    public static StoredMeta? Inspect(string folder, StoreOptions options)
    {
        var path = StoreFolder.DatabaseIn(folder);
        if (!Directory.Exists(path)) return null;
        using var database = new RocksDatabase(folder, path, options, readOnly: true);
        return Load(database, folder);
    }

    /// <summary>
    /// Writes a new database beside the place of the store. It gets its name when it is complete, so that a database
    /// with that name is never half-written.
    /// </summary>
    /// <param name="fill">Writes the rows, and returns what the store has besides.</param>
    public static void Create(string folder, StoreOptions options, Func<RocksDatabase, StoreWriter, StoredMeta> fill)
    {
        var path = StoreFolder.NewDatabaseIn(folder);
        DeleteUnfinished(folder);
        StoredMeta meta;
        try
        {
            // RocksDB takes no writes past its log if it reuses logs.
            using var database = new RocksDatabase(folder, path, options with { HasSpareLog = false }, readOnly: false);
            using var writer = new StoreWriter(database);
            meta = fill(database, writer);
            writer.Start(meta.Identity, meta.State);
        }
        catch
        {
            DeleteUnfinished(folder); // it may have filled the disk
            throw;
        }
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

    /// <summary>Deletes the database, in one step for whoever starts next.</summary>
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

    /// <param name="isNew">It was created by this start, which is in its history already.</param>
    private static OpenStore Start(string folder, StoreOptions options, bool isNew)
    {
        StoreFolder.DeleteScrub(folder); // left behind if the process was killed
        var database = new RocksDatabase(folder, StoreFolder.DatabaseIn(folder), options, readOnly: false);
        SyncMark? mark = null;
        try
        {
            var (identity, state) = Load(database, folder);
            mark = SyncMark.Open(folder, identity.DiskId);
            state = state with
            {
                Commits = state.Commits + 1,
                Loss = state.Loss ?? mark.Loss ?? LossOf(mark.Found, state),
            };
#pragma warning disable RS0030 // two copies of a folder must have different starts
            if (!isNew) identity = identity.Next(Guid.NewGuid(), state.LastChange);
#pragma warning restore RS0030
            using (var writer = new StoreWriter(database)) writer.Start(identity, state);
            mark.Begin(state.Commits, state.LastChange);
            if (state.Level > FeatureLevel.First) StoreBarrier.Put(folder);
            return new(database, mark, identity, state);
        }
        catch
        {
            mark?.Dispose();
            database.Dispose();
            throw;
        }
    }

    /// <summary>Why the database cannot be what was synced; null if it can.</summary>
    internal static string? LossOf(SyncMarkState? mark, CommittedState state)
    {
        if (mark is not { } seen)
            return $"{SyncMark.FileName}, which says how far the store was synced, is missing or damaged";
        if (seen.Commits <= state.Commits) return null;
        return $"the store was synced up to commit {seen.Commits} (change {seen.LastChange}), but ends at commit"
            + $" {state.Commits} (change {state.LastChange}): one of its files is damaged or outdated";
    }

    private static StoredMeta Load(RocksDatabase database, string folder)
    {
        try
        {
            return MetaRow.Load(database);
        }
        catch (CodecException e)
        {
            throw StoreErrors.Damaged(folder, e.Message, e);
        }
    }
}

/// <summary>An open store.</summary>
internal sealed record OpenStore(RocksDatabase Database, SyncMark Mark, StoreIdentity Identity, CommittedState State);
