using OrleansKv.Hosting.Options;
using OrleansKv.Replication.Cluster;
using OrleansKv.Storage;

namespace OrleansKv.Hosting;

/// <summary>Opens the node's store.</summary>
internal static class NodeDisk
{
    /// <returns>The store, and why it must not vote; null when it may.</returns>
    /// <exception cref="StoreException">The folder cannot be used; nothing in it was changed.</exception>
    /// <exception cref="StartException">
    /// The folder belongs to another cluster; nothing in it was changed.
    /// </exception>
    public static async Task<(IAcceptorStore Store, string? NoVote)> OpenAsync(
        NodeOptions options, Action<int>? converting = null)
    {
        using var folder = LockedStore.Lock(
            options.DataFolder, StoreOptionsOf(options) with { Converting = converting });
        if (folder.Found is not { } found) return (folder.Open(options.Node), null);
        if (found.Identity.Node == options.Node)
        {
            await StartupMembershipCheck.RunAsync(options, found.Identity, found.Configuration);
            return (folder.Open(options.Node), null);
        }
        // Another node's disk is left unchanged. A store in memory must not vote, even among empty nodes.
#pragma warning disable RS0030 // the id of a disk that no other node may know
        return (
            new MemoryStore(options.Node, Guid.NewGuid()),
            $"the data folder is node {found.Identity.Node}'s: give {options.Node} its own");
#pragma warning restore RS0030
    }

    private static StoreOptions StoreOptionsOf(NodeOptions options) => StoreOptions.Default with
    {
        ReserveBytes = options.Disk?.ReserveBytes,
        QuotaBytes = options.Disk?.QuotaBytes,
        HasBallast = true,
    };
}
