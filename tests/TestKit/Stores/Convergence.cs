using OrleansKv.Storage;

namespace OrleansKv.TestKit.Stores;

/// <summary>
/// A write is acknowledged by a majority. Any one replica, even that of the node that was asked, may get it later, and
/// a watch that was opened there meanwhile delivers it as a change.
/// </summary>
internal static class Convergence
{
    /// <summary>Waits until all stores have accepted the same ballot for each of the keys.</summary>
    public static async Task WaitAsync(IReadOnlyCollection<IAcceptorStore> stores, IEnumerable<string> keys)
    {
        foreach (var key in keys)
            await Poll.UntilAsync(
                $"all replicas hold the last write of {key}",
                () => stores.Select(store => store.Read(Key.From(key))?.Accepted).Distinct().Count() == 1);
    }
}
