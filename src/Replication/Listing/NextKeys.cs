using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Listing;

/// <summary>
/// Gives the workers of a queue different keys, so that they do not all compete for the first one. One node hands out
/// the keys of a range, and concurrent callers share one scan. This affects only speed: a key belongs to the worker
/// that deletes it.
/// </summary>
/// <param name="read">Reads one key linearizably.</param>
internal sealed class NextKeys(
    ReplicaSet replicas, OperationClock clock, QuorumPage quorumPages, Action<string, Exception> report,
    Replica replica, KeyLister lister, Func<Key, Task<ReadResult>> read)
{
    /// <summary>Milliseconds after which a key that its worker has not deleted is handed out again.</summary>
    private const int Lease = 1000;

    /// <summary>
    /// The most scans for one group of callers, and the most keys for one caller that turn out to be gone.
    /// </summary>
    private const int MaxTries = 4;

    /// <summary>Extra rows that a scan requests, to allow for keys that other workers are deleting.</summary>
    private const int InProgress = 64;

    private readonly Lock _gate = new();

    /// <summary>For each range that is being scanned, the callers that are waiting for the next scan.</summary>
    private readonly Dictionary<KeySelection, Queue<TaskCompletionSource<Key?>>> _waiting = [];

    /// <summary>
    /// The reservations whose leases are running; the request rate bounds their number. A reservation applies only to
    /// ranges with the same start, because the workers of a wider range may leave the key alone.
    /// </summary>
    private readonly Dictionary<(string From, Key Key), Offer> _offers = [];
    private readonly Queue<((string From, Key Key) Key, long Until)> _ending = new();

    public async ValueTask<ListResult> RunAsync(ListQuery query, CancellationToken cancellation)
    {
        var keys = KeySelection.Of(query);
        for (var tries = 0; tries < MaxTries && await AskAsync(keys).WaitAsync(cancellation) is { } key; tries++)
        {
            var result = await read(key).WaitAsync(cancellation);
            if (result is ReadResult.Found found) return new([new(key, found)], key.Text);
            if (result is ReadResult.Unavailable lost) return new([], null, lost.Reason);
        }
        // Only a listing can prove that the queue is empty.
        return await lister.RunAsync(query with { Limit = 1 }, cancellation);
    }

    /// <summary>Hands out the next key of a range, for a worker at this node or at a peer.</summary>
    /// <returns>Null if no key was found that is not handed out already.</returns>
    public Task<Key?> OfferAsync(KeySelection keys)
    {
        var caller = new TaskCompletionSource<Key?>(TaskCreationOptions.RunContinuationsAsynchronously);
        bool isFirst;
        lock (_gate)
        {
            isFirst = _waiting.TryAdd(keys, new());
            _waiting[keys].Enqueue(caller);
        }
        if (isFirst) _ = ServeAsync(keys);
        return caller.Task;
    }

    private async Task<Key?> AskAsync(KeySelection keys)
    {
        var nodes = replicas.Links
            .Where(link => link is { IsVoting: true, IsFilling: false } && !replicas.Unfit.Contains(link.Node))
            .ToArray();
        var chosen = Rendezvous.Owner(keys.Span.From, [.. nodes.Select(link => link.Node)]);
        if (chosen is null || chosen == replicas.Self) return await OfferAsync(keys);
        var reply = await nodes.First(link => link.Node == chosen).AskAsync(new PeerRequest.Next(keys), replicas);
        return reply is PeerReply.Next next ? next.Key : await OfferAsync(keys);
    }

    /// <summary>
    /// Scans a range and hands out its keys, until no caller waits. A scan serves only callers that came before it
    /// began, so it sees what they have written.
    /// </summary>
    private async Task ServeAsync(KeySelection keys)
    {
        while (TakeCallers(keys) is { } callers)
        {
            try
            {
                KeySelection? rest = keys;
                for (var tries = 0; tries < MaxTries && callers.Count > 0 && rest is { } range; tries++)
                {
                    var values = Math.Min((callers.Count + InProgress) << tries, Limits.PageKeys);
                    var page = await ScanAsync(range, values);
                    foreach (var candidate in page?.Keys ?? [])
                    {
                        if (callers.Count == 0 || !candidate.IsHeld) continue;
                        if (!await replica.Rows.EnsureInMemoryAsync(candidate.Key, clock)) break;
                        if (TryOffer(keys.Span.From, candidate.Key)) callers.Dequeue().SetResult(candidate.Key);
                    }
                    rest = page?.Rest;
                }
            }
            catch (Exception e)
            {
                // These callers fall back on a listing. The loop must continue, since later ones wait for it.
                report("handing out the keys of a queue", e);
            }
            finally
            {
                foreach (var caller in callers) caller.SetResult(null);
            }
        }
    }

    /// <summary>
    /// Scans for candidates. A scan of names is cheaper, but only a scan of entries skips deleted keys that keep a
    /// history (rule R64).
    /// </summary>
    private async Task<CandidatePage?> ScanAsync(KeySelection keys, int values) =>
        replica.Runs.HasHistoriesIn(keys.Span)
        && await quorumPages.TryReadAsync(keys, values, PeerRequest.Page.MaxBytes, withHistories: false) is { } page
            ? page
            : await lister.Scan.NextAsync(keys, values);

    private Queue<TaskCompletionSource<Key?>>? TakeCallers(KeySelection keys)
    {
        lock (_gate)
        {
            for (var now = clock.Now; _ending.TryPeek(out var old) && old.Until <= now; _ending.Dequeue())
                if (_offers.GetValueOrDefault(old.Key).Until == old.Until)
                    _offers.Remove(old.Key);
            _waiting.Remove(keys, out var callers);
            if (callers!.Count == 0) return null;
            _waiting[keys] = new();
            return callers;
        }
    }

    /// <summary>
    /// Reserves a key for one worker, unless another has it. A key that was written again since it was handed out is a
    /// new entry of the queue.
    /// </summary>
    private bool TryOffer(string from, Key key)
    {
        var revision = replica.TryReadLocal(key) is { Value: not null } held ? held.Revision : default;
        lock (_gate)
        {
            if (_offers.TryGetValue((from, key), out var offer) && !revision.IsAbove(offer.Revision)) return false;
            offer = _offers[(from, key)] = new(revision, clock.Now + Lease);
            _ending.Enqueue(((from, key), offer.Until));
            return true;
        }
    }

    /// <summary>The reservation of a key for one worker.</summary>
    /// <param name="Revision">The revision of the value that this node's replica held, if any.</param>
    private readonly record struct Offer(RevisionHint Revision, long Until);
}
