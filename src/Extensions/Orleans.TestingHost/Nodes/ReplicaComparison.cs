using OrleansKv.Consensus;
using OrleansKv.Storage;

namespace OrleansKv.TestingHost.Nodes;

/// <summary>Compares the disks of nodes directly. A read through the store would repair what it finds.</summary>
internal static class ReplicaComparison
{
    private const int PageKeys = 1000;

    /// <returns>
    /// The first difference, worded to follow "waited for"; null if the replicas agree on all client keys.
    /// </returns>
    public static string? Difference(IReadOnlyList<TestNode> nodes)
    {
        IAcceptorStore[] disks = [.. nodes.Select(node => node.Host.Replica.Store)];
        foreach (var key in disks.SelectMany(KeysOf).Where(key => key.IsBackedUp()).Distinct())
        {
            var entries = Array.ConvertAll(disks, disk => EntryOf(disk, key));
            if (entries.Any(entry => entry?.Lock is not null)) return $"a transaction to release the key '{key}'";
            if (entries.DistinctBy(entry => (entry?.Revision, entry?.Value)).Count() == 1) continue;
            var held = nodes.Zip(entries, (node, entry) =>
                $"{node.Id}{(node.Network.IsCutOff(node.Id) ? ", which is cut off," : "")} has "
                + (entry is null ? "no value" : $"revision {entry.Revision}"));
            return $"the replicas to agree on the key '{key}': {string.Join("; ", held)}";
        }
        return null;
    }

    /// <returns>Null for a deleted or cleared key: replicas erase those at different times.</returns>
    private static Entry? EntryOf(IAcceptorStore disk, Key key) =>
        disk.Read(key)?.Entry is ({ IsTombstone: false } or { Lock: not null }) and var entry
        && entry.Epoch == ClearEpochs.Of(key, disk.State.Epoch)
            ? entry
            : null;

    public static IEnumerable<Key> KeysOf(IAcceptorStore disk)
    {
        for (var page = disk.Changes(0, PageKeys); page.Count > 0; page = disk.Changes(page[^1].Change, PageKeys))
            foreach (var changed in page)
                yield return changed.Key;
    }
}
