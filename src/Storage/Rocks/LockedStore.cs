using OrleansKv.Backups;
using OrleansKv.Consensus;

namespace OrleansKv.Storage;

/// <summary>
/// A data folder that this process has locked and inspected, but not yet opened for writing. Lets a node check that the
/// store is readable and its own before it writes anything.
/// </summary>
internal sealed class LockedStore : IDisposable
{
    private readonly StoreOptions _options;
    private bool _isDatabase;
    private StoredMeta? _meta;
    private StoreFolder? _folder;

    private LockedStore(StoreFolder folder, StoreOptions options)
    {
        _folder = folder;
        _options = options.ScaledTo(folder.MeasureUse().DiskBytes);
        Inspect();
    }

    /// <summary>The identity and configuration of the folder's store; null if the folder has none.</summary>
    public StorePeek? Found { get; private set; }

    /// <summary>Takes the exclusive lock of the folder, which is created if it does not exist.</summary>
    /// <exception cref="StoreException">
    /// The folder is in use or cannot be written, or its store cannot be read.
    /// </exception>
    public static LockedStore Lock(string folder, StoreOptions? options = null)
    {
        RocksNative.Load();
        options ??= StoreOptions.Default;
        // A folder without a lock file is not in use. Read it first, so that we leave no lock file in a folder that we
        // then refuse.
        if (!StoreFolder.WasLocked(folder)) _ = Read(Path.GetFullPath(folder), options);
        var held = StoreFolder.Lock(folder);
        try
        {
            return new(held, options);
        }
        catch
        {
            held.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Opens the store, hands it the folder's lock, and records this opening in the <see cref="StartHistory"/>. Creates
    /// the store if there is none, and converts one of an older format.
    /// </summary>
    /// <exception cref="StoreException">
    /// The store cannot be opened, or is another node's. Nothing was overwritten.
    /// </exception>
    public RocksStore Open(NodeId node)
    {
        ObjectDisposedException.ThrowIf(_folder is null, this);
        // Another node's disk holds that node's promises. Voting with it would break the promises of this one.
        if (Found is not null && Found.Identity.Node != node)
            throw StoreErrors.OtherNode(_folder.Path, Found.Identity.Node);
        var (_, free, disk) = _folder.MeasureUse();
        var reserve = _options.ReserveOn(disk);
        var ballast = _options.HasBallast ? new Ballast(_folder.Path, reserve / 2) : null;
        ballast?.Adjust(free, surplus: free - reserve);
        var open = StoreOpening.Open(_folder, node, _options, _isDatabase ? _meta : null);
        var store = new RocksStore(_folder, open, _options, ballast);
        _folder = null;
        return store;
    }

    /// <summary>Creates the store from a backup, in place of a <see cref="StorePeek.IsUnused"/> one.</summary>
    /// <param name="header">The header of the file, with the revision floor to load it at.</param>
    /// <param name="entries">All entries of the file. If enumerating them throws, no store is left.</param>
    /// <exception cref="FormatException">The backup has a key twice, or a damaged history.</exception>
    /// <exception cref="StoreException">The store cannot be written.</exception>
    public void Load(
        NodeId node, BackupHeader header, IEnumerable<BackupItem.Entry> entries, PolicyTable? policies = null)
    {
        Discard();
        BackupLoad.Run(_folder!.Path, node, _options, header, entries, policies ?? PolicyTable.Empty);
        Inspect();
    }

    /// <summary>Deletes the store, if there is one. It must be <see cref="StorePeek.IsUnused"/>.</summary>
    public void Discard()
    {
        ObjectDisposedException.ThrowIf(_folder is null, this);
        if (Found is null) return;
        // A used store may hold promises and acknowledged writes on which a majority depends.
        if (!Found.IsUnused) throw new InvalidOperationException("A store with data of its own is never deleted.");
        StoreOpening.Delete(_folder.Path);
        Found = null;
        _isDatabase = false;
    }

    /// <summary>Releases the lock, unless the store was opened.</summary>
    public void Dispose() => _folder?.Dispose();

    private void Inspect()
    {
        (_meta, _isDatabase) = Read(_folder!.Path, _options);
        Found = _meta is not var (identity, state) ? null : new(identity, state.Configuration)
        {
            Origin = state.Origin,
            IsUnused = _isDatabase && state is { Configuration: null, Loss: null }
                && state.LastChange == (state.Origin?.Rows ?? 0)
                // A store whose first commits were lost from its log looks new.
                && StoreOpening.FindLoss(_folder.Path, _meta) is null,
        };
    }

    private static (StoredMeta? Found, bool IsDatabase) Read(string folder, StoreOptions options)
    {
        if (StoreOpening.Inspect(folder, options) is { } found) return (found, true);
        if (!LegacyStore.IsPresent(folder)) return (null, false);
        using var legacy = new LegacyStore(folder);
        return (legacy.Meta, false);
    }
}

/// <summary>The metadata that tells which node and cluster a store belongs to.</summary>
internal sealed record StorePeek(StoreIdentity Identity, ClusterConfiguration? Configuration)
{
    public StoreOrigin? Origin { get; init; }

    /// <summary>Whether the store is in no cluster, and has stored nothing since it was created or loaded.</summary>
    public bool IsUnused { get; init; }
}
