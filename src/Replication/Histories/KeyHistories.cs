using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Deletion;
using OrleansKv.Replication.Keys;
using OrleansKv.Replication.Listing;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Policies;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Reads;
using OrleansKv.Replication.Retries;
using OrleansKv.Replication.Routing;

namespace OrleansKv.Replication.Histories;

/// <summary>Reads, lists and purges histories. Only chosen entries are read (rule R133).</summary>
internal sealed class KeyHistories(
    ReplicaSet replicas, OperationClock clock, StoreTime storeTime, LockResolver locks, PolicyCopy policyCopy,
    PolicyReader policyReader, RetryLogRounds logRounds, KeyOperations operations, OwnerClient ownerClient,
    KeyReads reads, QuorumScan scan, Clearing clearing,
    Func<IHistoryStore, Func<long, Task<Outcome?>>?, PolicyEdits> newEdit)
    : IHistoryStore
{
    /// <summary>The most keys of a page that are read concurrently; each may have 1 MiB.</summary>
    private const int Parallel = 8;

    private static readonly KeyHistory Unknown = new([], HistoryCut.None);

    public async Task<KeyHistory?> ReadAsync(Key key, CancellationToken cancellationToken)
    {
        var deadline = clock.Deadline;
        if (await policyReader.GetAsync(deadline) is not { } policies) return null;
        var read = await VisibleAsync(key, deadline).WaitAsync(cancellationToken);
        return read is null ? null : HistoryOf(key, read.Entry, policies, isListed: false);
    }

    public async Task<HistoryPage?> ListAsync(ListQuery query, CancellationToken cancellationToken)
    {
        var deadline = clock.Deadline;
        if (await policyReader.GetAsync(deadline) is not { } policies) return null;
        for (var rest = KeySelection.Of(query); !clock.IsPast(deadline);)
        {
            var scanning = scan.NextPresentAsync(rest, query.Limit, PeerRequest.Page.MaxBytes, withHistories: true);
            if (await scanning.WaitAsync(cancellationToken) is not { } candidates) break;
            // If the page only skipped deleted keys, it has no key to use as a cursor, so keep scanning.
            if (candidates is { Last: null, Rest: { } more }) rest = more;
            else return await PageAsync(candidates, query.Limit, policies).WaitAsync(cancellationToken);
        }
        return null;
    }

    /// <summary>
    /// Removes all earlier revisions of a key. The purge goes to the owner: a busy proposer would take the key back
    /// from any other node.
    /// </summary>
    public async Task<bool?> PurgeAsync(Key key, CancellationToken cancellationToken)
    {
        var deadline = clock.Deadline;
        if (await VisibleAsync(key, deadline).WaitAsync(cancellationToken) is not { } read) return null;
        if (read.Entry is not { HasPast: true }) return false;
        var purging = ownerClient.StepAsync(key, new LockStep.Purge(), deadline);
        return (await purging.WaitAsync(cancellationToken)).Result is Outcome.Committed ? true : null;
    }

    public Task<IReadOnlyList<NodeId>> FindStaleReplicasAsync(IReadOnlyList<Key> keys) =>
        StaleReplicas.FindAsync(replicas, clock, keys);

    public bool MayCover(Key key) => policyCopy.Current is not { } table || table.RuleOf(key).Keeps;

    /// <summary>
    /// Reads the history policies. A clear deletes the histories of ordinary keys, so their policies are reported as in
    /// force since the last clear at the earliest.
    /// </summary>
    public async Task<PolicyTable?> ReadPoliciesAsync(CancellationToken cancellationToken)
    {
        var deadline = clock.Deadline;
        var table = await policyReader.ReadAsync(deadline).WaitAsync(cancellationToken);
        if (table is not { Policies.Count: > 0 }) return table;
        var current = await clearing.ReadEpochAsync(deadline);
        if (current is not Outcome.Committed { Revision: var epoch }) return null;
        if (epoch == ReplicaState.Initial.Epoch) return table;
        var log = await logRounds.GetAsync([], [Entry.Unwritten(epoch, 0)], deadline);
        if (log is null) return null;
        var cleared = DateTimeOffset.FromUnixTimeMilliseconds(log.Version.ClearedBy.Milliseconds);
        return PolicyTable.Of(table.Policies.Select(policy =>
            policy.Application is null && !(policy.Since > cleared) ? policy with { Since = cleared } : policy));
    }

    public Task<Outcome> EditPoliciesAsync(
        Func<PolicyTable, PolicyTable?> edit, CancellationToken cancellationToken,
        Func<long, Task<Outcome?>>? claim = null) =>
        newEdit(this, claim).RunAsync(edit, cancellationToken)
            .WaitAsync(cancellationToken);

    /// <summary>
    /// Reads the histories of the candidates. The page ends early when it is large, or has taken half the time of an
    /// operation.
    /// </summary>
    private async Task<HistoryPage?> PageAsync(CandidatePage candidates, int limit, PolicyTable policies)
    {
        var found = new List<ListedHistory>();
        var bytes = 0L;
        var enough = new Deadline(clock.Now + (clock.Timing.Operation / 2));
        foreach (var chunk in candidates.Keys.Chunk(Parallel))
        {
            var entries = await Task.WhenAll(chunk.Select(EntryOfAsync));
            foreach (var (candidate, read) in chunk.Zip(entries))
            {
                if (read is null) return null;
                if (read.Entry is null or { IsTombstone: true, HasPast: false }) continue;
                found.Add(new(candidate.Key, HistoryOf(candidate.Key, read.Entry, policies, isListed: true)));
                bytes += read.Entry.Bytes;
                if (found.Count == limit || bytes >= Limits.PageBytes) return new(found, candidate.Key.Text);
            }
            if (clock.IsPast(enough)) return new(found, chunk[^1].Key.Text);
        }
        return new(found, candidates.Rest is null ? null : candidates.Last);
    }

    private Task<ProvenEntry?> EntryOfAsync(Candidate candidate) => candidate.Chosen is { } chosen
        ? Task.FromResult<ProvenEntry?>(new(chosen))
        : VisibleAsync(candidate.Key, clock.Deadline);

    /// <summary>
    /// Reads a key's entry as a get would: a transaction lock is resolved, and an expired value is deleted first.
    /// </summary>
    /// <returns>Null if no majority answered in time.</returns>
    private async Task<ProvenEntry?> VisibleAsync(Key key, Deadline deadline)
    {
        while (!clock.IsPast(deadline))
        {
            var read = await ChosenAsync();
            if (read?.Entry is { Lock: not null } locked)
                read = await locks.VisibleAsync(key, locked, deadline, ChosenAsync);
            if (read?.Entry is not { } entry || !storeTime.IsDue(entry)) return read;
            if (await operations.ResultOrExpireAsync(key, entry, deadline) is ReadResult.Unavailable) break;
        }
        return null;

        async Task<ProvenEntry?> ChosenAsync() => await reads.AskAsync(key, deadline).OffScheduler()
            ?? (await ownerClient.StepAsync(key, null, deadline)).Proven;
    }

    /// <summary>Converts an entry to the history that a client may see, newest revision first.</summary>
    /// <param name="isListed">True for a listing, which may be a backup and need the encoded history.</param>
    private KeyHistory HistoryOf(Key key, Entry? entry, PolicyTable policies, bool isListed)
    {
        var policy = policies.RuleOf(key);
        var now = storeTime.Median.Earliest;
        if (entry is null || HistoryRules.Visible(entry, policy, now) is not { } history) return Unknown;
        var revisions = history.Past.From(_ => true).Wanted;
        revisions.Add(new(history.Current, entry.Value, entry.ExpiresAt));
        revisions.Reverse();
        return new(revisions.ConvertAll(kept => kept.ToKeyRevision()), history.Cut)
        {
            Bytes = history.Past.Bytes,
            StoreTime = new UnixTime(now).Date,
            HasStoredPast = entry.HasPast,
            HasHiddenPast = entry.History?.Past.Count > history.Past.Count,
            Encoded = isListed && (history.Rule.Keeps || entry.IsTombstone) ? history.ToBackup() : default,
        };
    }
}
