using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Listing;
using OrleansKv.Replication.Policies;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Watching;

/// <summary>The services that all watchers of a node share.</summary>
internal sealed record WatchContext(
    Replica Replica, ChangeFeed Feed, PeerFeeds Peers, CoalescedReads Reads, KeyLister Lister, WatcherTurns Turns,
    UndecidedChanges Undecided, ReplicaSet Replicas, OperationClock Clock, StoreTime StoreTime, ClockSteps Steps,
    PolicyCopy Policies, LockResolver Locks)
{
    public IAcceptorStore Store => Replica.Store;

    /// <summary>
    /// Limits how many snapshot pages are read concurrently. Each may hold a large entry until a peer confirms it.
    /// </summary>
    public SemaphoreSlim Pages { get; } = new((int)(32 * MemoryLimit.Share));

    /// <summary>Reads a key. Thousands of watchers may share the read, so they resume in batches (rule R155).</summary>
    /// <inheritdoc cref="CoalescedReads.ReadAsync" path="/param"/>
    public async ValueTask<Entry?> ReadAsync(Key key, long change, long ticket, CancellationToken cancellation)
    {
        var reading = Reads.ReadAsync(key, change, ticket, cancellation);
        var hasToWait = !reading.IsCompleted;
        var entry = await reading;
        if (hasToWait) await Turns.NextAsync();
        return entry;
    }

    public Task PauseAsync(CancellationToken cancellation) =>
        Task.Delay(TimeSpan.FromMilliseconds(100), Clock.Time, cancellation);
}
