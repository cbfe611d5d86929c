using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Keys;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Watching;

/// <summary>
/// Shares reads between a node's watchers (request coalescing). At most one read of a key is in progress, and all
/// watchers share it unless they need a later one. Results go into a FIFO cache, so fifty watchers cost one read. A
/// key's reads are linearizable and do not overlap, so their revisions never decrease.
/// </summary>
/// <param name="lastChange">The change number that the replica assigned last.</param>
internal sealed class CoalescedReads(
    Func<Key, CancellationToken, Task<Entry?>> readKey, Func<long> lastChange, CancellationToken stop)
    : IDisposable
{
    /// <summary>The most cached results. A watcher that is further behind reads again.</summary>
    private const int MaxKept = 2048;

    private const long MaxKeptBytes = 32 * 1024 * 1024;

    /// <summary>The most concurrent reads, so that watchers leave capacity and memory for clients.</summary>
    private const int Parallel = 64;

    private readonly SemaphoreSlim _free = new((int)(Parallel * MemoryLimit.Share));
    private readonly Lock _gate = new();
    private readonly Dictionary<Key, SharedRead> _reads = [];
    private readonly Queue<(Key Key, SharedRead Read)> _kept = new();
    private long _keptBytes;
    private long _ticket;

    /// <summary>The ticket, or sequence number, of the latest read. Any read with a higher one starts later.</summary>
    public long Ticket
    {
        get
        {
            lock (_gate) return _ticket;
        }
    }

    /// <summary>The queue in which watchers wait to resume after a read; null if they resume immediately.</summary>
    public WatcherTurns? Turns { get; init; }

    /// <summary>Reads a key's chosen entry, sharing another watcher's read if that started late enough.</summary>
    /// <param name="change">The read must start after the replica assigned this change number.</param>
    /// <param name="ticket">The read must start after this ticket was issued; -1: at any time.</param>
    public async ValueTask<Entry?> ReadAsync(
        Key key, long change, long ticket, CancellationToken cancellation)
    {
        while (true)
        {
            var shared = ReadOf(key, change, ticket);
            var entry = await shared.Read.WaitAsync(cancellation);

            // A read that started too early may miss the change, or return an older entry than the client has seen.
            if (shared.StartedAt >= change && shared.Ticket > ticket) return entry;
        }
    }

    /// <summary>Starts a read whose result will be needed soon.</summary>
    public void Prefetch(Key key, long change, long ticket) => ReadOf(key, change, ticket);

    public void Dispose() => _free.Dispose();

    private SharedRead ReadOf(Key key, long change, long ticket)
    {
        lock (_gate)
        {
            if (_reads.TryGetValue(key, out var shared)
                && (!shared.IsDone || (shared.StartedAt >= change && shared.Ticket > ticket)))
                return shared;
            shared = new(lastChange(), ++_ticket);
            _reads[key] = shared;
            shared.Read = ReadAsync(key, shared);
            return shared;
        }
    }

    private async Task<Entry?> ReadAsync(Key key, SharedRead shared)
    {
        await Task.Yield(); // leaves the lock
        try
        {
            await _free.WaitAsync(stop);
            Entry? entry = null;
            try
            {
                entry = await readKey(key, stop);
                Keep(key, shared, entry?.Bytes ?? 0);
                return entry;
            }
            finally
            {
                if (entry?.Bytes > FeedFollower.SmallEntry && Turns is { } turns) _ = ReleaseInTurnAsync(turns);
                else _free.Release();
            }
        }
        catch
        {
            Forget(key, shared);
            throw;
        }
    }

    /// <summary>
    /// Counts a read as running until its watchers resume. They hold its entry meanwhile, and no budget covers that.
    /// </summary>
    private async Task ReleaseInTurnAsync(WatcherTurns turns)
    {
        await turns.NextAsync();
        if (!stop.IsCancellationRequested) _free.Release();
    }

    private void Keep(Key key, SharedRead shared, long bytes)
    {
        lock (_gate)
        {
            shared.IsDone = true;
            shared.Bytes = bytes;
            _kept.Enqueue((key, shared));
            _keptBytes += bytes;
            while (_kept.Count > MaxKept || _keptBytes > MaxKeptBytes * MemoryLimit.Share)
            {
                var (oldKey, old) = _kept.Dequeue();
                _keptBytes -= old.Bytes;
                if (_reads.GetValueOrDefault(oldKey) == old) _reads.Remove(oldKey);
            }
        }
    }

    private void Forget(Key key, SharedRead shared)
    {
        lock (_gate)
        {
            if (_reads.GetValueOrDefault(key) == shared) _reads.Remove(key);
        }
    }

    private sealed class SharedRead(long startedAt, long ticket)
    {
        public long StartedAt { get; } = startedAt;

        public long Ticket { get; } = ticket;

        public Task<Entry?> Read { get; set; } = Task.FromResult<Entry?>(null);

        public bool IsDone { get; set; }

        public long Bytes { get; set; }
    }
}

/// <summary>
/// Reads a key's chosen entry, and makes sure that the entry which this replica held at the start is decided: it is
/// either reflected in the result, or can no longer be chosen.
/// </summary>
internal sealed class SettlingReader(
    KeyOperations store, Replica replica, ReplicaSet replicas, ITermSource terms, OperationClock clock)
{
    /// <summary>
    /// The pauses between quorum reads of an undecided key, in milliseconds. The first ones are zero: usually an accept
    /// is in flight, and on a fast disk it lands sooner than any timer could fire.
    /// </summary>
    private static readonly int[] Pauses = [0, 0, 0, 3, 6, 12, 25, 50];

    /// <summary>The pause while no majority answers, in milliseconds.</summary>
    private const int LongPause = 100;

    /// <returns>The chosen entry; null when the key is proven absent.</returns>
    public async Task<Entry?> RunAsync(Key key, CancellationToken cancellation)
    {
        while (!await replica.Rows.EnsureInMemoryAsync(key, clock)) await PauseAsync(LongPause, cancellation);
        var held = replica.ReadLocal(key);
        while (true)
        {
            foreach (var pause in Pauses)
            {
                if (await store.TryReadEntryAsync(key) is { } read && IsSettled(key, read.Entry, held))
                    return read.Entry;
                await PauseAsync(pause, cancellation);
            }
            // A proposal was interrupted. Proposing the key's current entry again decides it.
            if (await store.ReadEntryByProposingAsync(key) is { } written) return written.Entry;
            await PauseAsync(LongPause, cancellation);
        }
    }

    /// <summary>
    /// Waits until a majority has accepted the ballot of a peer's row or a higher one, or the peer has dropped the row.
    /// No read that begins afterward returns an older entry (rule R142).
    /// </summary>
    public async Task WaitForMajorityAsync(IReplicaLink peer, ChangedKey changed, CancellationToken cancellation)
    {
        while (true)
        {
            var ask = new PeerRequest.Ballots([changed.Key]) { ConfigurationEpoch = terms.ConfigurationEpoch };
            foreach (var pause in Pauses)
            {
                if (await Majority.AskAsync(replicas, ask, IfReached, clock.RoundEnd) is not null) return;
                if (await peer.AskAsync(ask, replicas) is PeerReply.Ballots held && IfReached(held) is null) return;
                await PauseAsync(pause, cancellation);
            }
            if (await store.ReadEntryByProposingAsync(changed.Key) is not null) return;
            await PauseAsync(LongPause, cancellation);
        }

        PeerReply? IfReached(PeerReply reply) =>
            reply is PeerReply.Ballots { Held: [var held] } && held.Accepted >= changed.Accepted ? reply : null;
    }

    /// <summary>
    /// Whether a read has accounted for the entry that this replica holds. A local entry with a higher revision than
    /// the chosen one may still be chosen later, when watchers have already passed its change number.
    /// </summary>
    private bool IsSettled(Key key, Entry? chosen, EntryHint? held) =>
        held is null || held.Epoch < ClearEpochs.Of(key, terms.Epoch)
        || (chosen is not null && !held.Revision.IsAbove(chosen.Revision));

    private Task PauseAsync(int milliseconds, CancellationToken cancellation) =>
        Task.Delay(TimeSpan.FromMilliseconds(milliseconds), clock.Time, cancellation);
}
