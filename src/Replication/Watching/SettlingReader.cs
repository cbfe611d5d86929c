using OrleansKv.Consensus;
using OrleansKv.Replication.Operations;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Watching;

/// <summary>
/// Reads the chosen entry of a key and settles what this replica holds: the entry that the replica held when the read
/// started is either part of the result, or can no longer be chosen.
/// </summary>
internal sealed class SettlingReader(QuorumOperations store, Replica replica, ClusterContext cluster)
{
    /// <summary>
    /// Between two quorum reads, in milliseconds: usually an accept is in flight and arrives meanwhile.
    /// </summary>
    private static readonly int[] Pauses = [3, 6, 12, 25, 50];

    /// <summary>The pause while no majority answers, in milliseconds.</summary>
    private const int LongPause = 100;

    /// <returns>The chosen entry; null when the key is proven absent.</returns>
    public async Task<Entry?> RunAsync(Key key, CancellationToken cancellation)
    {
        var held = replica.ReadLocal(key);
        while (true)
        {
            foreach (var pause in Pauses)
            {
                if (await store.TryReadEntryAsync(key) is { } read && IsSettled(key, read.Entry, held))
                    return read.Entry;
                await PauseAsync(pause, cancellation);
            }
            // A proposal was interrupted. Proposing the identity decides it.
            if (await store.ReadEntryByProposingAsync(key) is { } written) return written.Entry;
            await PauseAsync(LongPause, cancellation);
        }
    }

    /// <summary>
    /// A held entry with a higher revision than the chosen one may still be chosen, and then no watcher would see it,
    /// since its change number has passed. One at or below the revision of the chosen entry is settled.
    /// </summary>
    private bool IsSettled(Key key, Entry? chosen, Entry? held) =>
        held is null || held.Epoch < ClearEpochs.Of(key, cluster.Terms.Epoch) || chosen?.Revision >= held.Revision;

    private Task PauseAsync(int milliseconds, CancellationToken cancellation) =>
        Task.Delay(TimeSpan.FromMilliseconds(milliseconds), cluster.Time, cancellation);
}
