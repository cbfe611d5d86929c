using OrleansKv.Consensus;

namespace OrleansKv.Storage;

/// <summary>
/// The store of a folder that this process has locked and read, before it is opened for writing: whose it is, and
/// whether it is readable, is known before the first byte is written.
/// </summary>
public sealed class LockedStore : IDisposable
{
    private readonly StoreOptions _options;
    private readonly bool _isDatabase;
    private StoreFolder? _folder;

    private LockedStore(StoreFolder folder, StoreOptions options)
    {
        (_folder, _options) = (folder, options.On(folder.MeasureUse(withStore: false).DiskBytes));
        (var found, _isDatabase) = Read(folder.Path, options);
        Found = found is null ? null : new(found.Identity, found.State.Configuration);
    }

    /// <summary>Null when the folder has no store.</summary>
    public StorePeek? Found { get; }

    /// <summary>Takes the exclusive lock of the folder, which is created if it does not exist.</summary>
    /// <exception cref="StoreException">
    /// The folder is in use or cannot be written, or its store cannot be read.
    /// </exception>
    public static LockedStore Lock(string folder, StoreOptions? options = null)
    {
        options ??= StoreOptions.Default;
        // No process can use a folder without the lock file. It is read first: if it is refused, it gets no such file.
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
    /// Opens the store, which takes over the lock, and adds a start to its history; creates the store if there is none,
    /// and converts one of an older format.
    /// </summary>
    /// <exception cref="StoreException">
    /// The store cannot be opened, or is another node's. Nothing was overwritten.
    /// </exception>
    public RocksStore Open(NodeId node)
    {
        ObjectDisposedException.ThrowIf(_folder is null, this);
        if (Found is not null && Found.Identity.Node != node)
            throw StoreErrors.OtherNode(_folder.Path, Found.Identity.Node);
        var (_, free, disk) = _folder.MeasureUse(withStore: false);
        var reserve = DiskReserve.Of(_options, disk);
        var ballast = _options.HasBallast ? new Ballast(_folder.Path, reserve / 2) : null;
        ballast?.Adjust(free, reserve);
        var open = StoreOpening.Open(_folder, node, _options, _isDatabase ? Found?.Identity : null);
        var store = new RocksStore(_folder, open, _options, ballast);
        _folder = null;
        return store;
    }

    /// <summary>Releases the lock, unless the store was opened.</summary>
    public void Dispose() => _folder?.Dispose();

    private static (StoredMeta? Found, bool IsDatabase) Read(string folder, StoreOptions options)
    {
        if (StoreOpening.Inspect(folder, options) is { } found) return (found, true);
        if (!LegacyStore.IsPresent(folder)) return (null, false);
        using var legacy = new LegacyStore(folder);
        return (legacy.Meta, false);
    }
}

/// <summary>The content of a store that tells whose it is.</summary>
public sealed record StorePeek(StoreIdentity Identity, ClusterConfiguration? Configuration);
