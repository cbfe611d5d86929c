using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;

namespace OrleansKv.Replication.Listing;

/// <summary>Asks a majority of the replicas which keys may have a value (rule R63).</summary>
internal sealed class QuorumScan(ReplicaSet replicas, ITermSource terms, OperationClock clock, QuorumPage quorumPages)
{
    /// <summary>Merges the next rows of a majority, up to the last key that all of its replicas have reached.</summary>
    /// <param name="values">Each replica stops after this many rows with a value.</param>
    /// <returns>Null if no majority answered in time.</returns>
    public async Task<CandidatePage?> NextAsync(KeySelection keys, int values)
    {
        if (keys.Span.IsEmpty) return new([], null);
        IReadOnlyList<PeerReply.Rows>? pages;
        // A new configuration ends every round, and the peers may have it before this node knows.
        var deadline = clock.Deadline;
        while (true)
        {
            pages = await AskAsync(keys, values, deadline);
            if (pages is not null) break;
            if (!await replicas.AwaitMajorityAsync(deadline)) return null;
        }
        var covered = pages.Aggregate(keys.Span, (span, page) => span.UpTo(page.End, keys.Descending));
        var rows = pages.SelectMany(page => page.Keys).Where(row => covered.Contains(row.Key.Text));
        var found = rows.AggregateBy(row => row.Key, 0, (holders, row) => holders + (row.HasValue ? 1 : 0))
            .Select(pair => new Candidate(pair.Key, IsHeld: pair.Value > 0, IsHeldByAll: pair.Value == pages.Count))
            .OrderBy(candidate => candidate.Key.Text, KeyOrder.Instance)
            .ToArray();
        if (keys.Descending) Array.Reverse(found);
        return new(found, keys.Beyond(covered));
    }

    /// <summary>The next page of candidates, without the keys that one more round proves absent.</summary>
    /// <param name="bytes">The byte budget for entries returned with their keys (rule R88); 0 for keys only.</param>
    /// <param name="withHistories">Whether to keep the deleted keys that have a history.</param>
    public async Task<CandidatePage?> NextPresentAsync(
        KeySelection keys, int values, int bytes, bool withHistories = false)
    {
        var page = bytes == 0 || keys.Span.IsEmpty
            ? null
            : await quorumPages.TryReadAsync(keys, values, bytes, withHistories);
        return await WithoutAbsentAsync(page ?? await NextAsync(keys, values), withHistories);
    }

    /// <summary>
    /// Gets the next page for a count. It covers many more keys than a page of a listing, because keys that have a
    /// value at a majority are only counted, not returned.
    /// </summary>
    /// <returns>Null if the replicas differ in that range.</returns>
    public async Task<CandidatePage?> TryCountAsync(KeySelection keys, int values) =>
        keys.Descending ? null : await WithoutAbsentAsync(await quorumPages.TryCountAsync(keys, values));

    private async Task<CandidatePage?> WithoutAbsentAsync(CandidatePage? page, bool keepsHistories = false)
    {
        if (page is null || Array.TrueForAll(page.Keys, key => key.IsHeld)) return page;
        var (absent, histories) = await ProveAbsentAsync(page.Keys.Where(key => !key.IsHeld).Select(key => key.Key));
        if (keepsHistories) absent.ExceptWith(histories);
        return page with { Keys = [.. page.Keys.Where(key => !absent.Contains(key.Key))] };
    }

    /// <summary>
    /// Checks in one round which of many keys are absent (rule R20). This replica must be part of the majority, so that
    /// its own tombstone is the chosen one (rule R64).
    /// </summary>
    /// <returns>The keys for which a majority holds the same tombstone or no entry, and those with a history.</returns>
    public async Task<(HashSet<Key> Absent, HashSet<Key> Histories)> ProveAbsentAsync(IEnumerable<Key> keys)
    {
        HashSet<Key> absent = [], histories = [];
        foreach (var chunk in keys.Chunk(Limits.PageKeys))
        {
            var ask = new PeerRequest.Ballots(chunk) { ConfigurationEpoch = terms.ConfigurationEpoch };
            if (await replicas.Links[0].AskAsync(ask, replicas) is not PeerReply.Ballots own) break;
            var others = await Majority.AskAsync(
                replicas, ask, reply => Comparable(reply, own), clock.RoundEnd, own);
            if (others is null) break;
            histories.UnionWith(own.OnlyHistories ?? []);
            absent.UnionWith(chunk.Where((key, i) => (!own.Held[i].HasValue || histories.Contains(key))
                && others.All(other => other.Held[i] == own.Held[i])));
        }
        return (absent, histories);

        static PeerReply.Ballots? Comparable(PeerReply reply, PeerReply.Ballots own) =>
            reply is PeerReply.Ballots other && other.Epoch == own.Epoch && other.Held.Count == own.Held.Count
                ? other
                : null;
    }

    /// <summary>
    /// Asks a majority for its rows. A replica may lack rows because of a clear that no majority knows yet, so that
    /// clear is completed first.
    /// </summary>
    private async Task<IReadOnlyList<PeerReply.Rows>?> AskAsync(KeySelection keys, int values, Deadline deadline)
    {
        var ask = new PeerRequest.Rows(keys, values) { ConfigurationEpoch = terms.ConfigurationEpoch };
        var pages = await Majority.AskAsync(replicas, ask, reply => reply as PeerReply.Rows, deadline);
        if (pages is null) return null;
        var epoch = pages.Max(page => page.Epoch);
        return pages.All(page => page.Epoch == epoch) || await Majority.InstallAsync(replicas, epoch) ? pages : null;
    }
}

/// <summary>Keys that may have a value, in the order of the listing.</summary>
/// <param name="Rest">The part of the range that the page does not cover; null if none.</param>
internal sealed record CandidatePage(Candidate[] Keys, KeySelection? Rest)
{
    /// <summary>The last key scanned, even if it is not a candidate; null if there was none.</summary>
    public string? Last { get; init; } = Keys.Length == 0 ? null : Keys[^1].Key.Text;

    /// <summary>
    /// The number of further keys up to <see cref="Last"/>, for which all replicas of the majority have a value.
    /// </summary>
    public int Counted { get; init; }
}

/// <summary>A key that a scan has found, and that may have a value.</summary>
/// <param name="IsHeld">Whether any replica of the majority has a value for the key.</param>
/// <param name="IsHeldByAll">Whether every replica of the majority has a value for the key.</param>
internal readonly record struct Candidate(Key Key, bool IsHeld, bool IsHeldByAll)
{
    /// <summary>The key's entry as a get would return it; null if the key needs a read of its own.</summary>
    public Entry? Chosen { get; init; }
}
