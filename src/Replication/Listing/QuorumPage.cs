using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Reads;

namespace OrleansKv.Replication.Listing;

/// <summary>
/// Proves a page of a listing or a count with one round trip to the smallest majority (rule R88). If one of its
/// replicas lags, the other voters are asked too, and any majority that agrees is proof.
/// </summary>
internal sealed class QuorumPage(ReplicaSet replicas, OperationClock clock, StoreTime storeTime)
{
    /// <summary>The number of keys that can be read one by one in less time than another page takes.</summary>
    internal const int FewKeys = 32;

    /// <summary>
    /// How many times the replicas' totals are compared. In a busy store they agree only between writes.
    /// </summary>
    private const int CensusTries = 8;

    /// <summary>A read rate that even a busy peer achieves. It sets the delay before more peers are asked.</summary>
    private const int RowsPerMillisecond = 10;

    /// <summary>Reads a page of rows from a majority, with the entries on which that majority agrees.</summary>
    /// <param name="values">Each replica stops after this many rows with a value.</param>
    /// <param name="bytes">Each replica also stops once its page has this size.</param>
    /// <param name="withHistories">Whether to include the deleted keys that have a history.</param>
    /// <returns>Null if no majority answered in the same clear epoch; the caller then scans only keys.</returns>
    public async Task<CandidatePage?> TryReadAsync(KeySelection keys, int values, int bytes, bool withHistories)
    {
        var ask = new PeerRequest.Page(keys, values, bytes) { SkipsHistories = !withHistories };
        var patience = clock.Timing.Hedge + (values / RowsPerMillisecond);
        using var round =
            new NearestMajority<PeerReply.Page>(replicas, ask, ask with { WithEntries = true }, patience);
        if (await round.AskAsync() is not { } nearest || Merge(nearest) is not { } page) return null;
        return page.Keys.Count(key => key.Chosen is null) <= FewKeys ? page : Merge(await round.AskAllAsync()) ?? page;

        CandidatePage? Merge((NodeId From, PeerReply.Page Page)[] answers)
        {
            if (!Array.TrueForAll(answers, answer => answer.Page.Epoch == answers[0].Page.Epoch)) return null;
            var merge = new PageMerge([.. answers.Select(answer => answer.Page)], keys);
            var nodes = Array.ConvertAll(answers, answer => answer.From);
            var found = new List<Candidate>(values);
            string? last = null;
            while (merge.MoveNext())
            {
                last = merge.Key.Text;
                if (Judge(merge, nodes, round.Quorum) is { } candidate) found.Add(candidate);
            }
            return new([.. found], merge.Rest) { Last = last };
        }
    }

    /// <summary>Counts the keys with a value if a majority agrees on them; other rows become candidates.</summary>
    /// <param name="values">The most keys to count. If the replicas differ, smaller ranges are tried.</param>
    /// <returns>Null if the replicas differ within the next page or did not answer; the caller then scans.</returns>
    public async Task<CandidatePage?> TryCountAsync(KeySelection keys, int values)
    {
        for (; values >= Limits.PageKeys; values /= 4)
        {
            var ask = new PeerRequest.Count(keys, values);
            using var round = new NearestMajority<PeerReply.Count>(replicas, ask, ask, clock.Timing.Round / 4);
            if (await round.AskAsync() is not { } nearest) return null;
            if ((Agreeing(nearest, round.Quorum) ?? Agreeing(await round.AskAllAsync(), round.Quorum)) is { } same)
                return Counted(same, keys);
        }
        return null;
    }

    /// <summary>Counts a range that holds nearly all ordinary keys, without reading them (rule R129).</summary>
    /// <returns>Null if no majority has equal totals and no locked key: count page by page.</returns>
    public async Task<long?> TryCountAllAsync(KeySelection keys)
    {
        if (keys.ShowsSystem) return null;
        var ask = new PeerRequest.Census(keys);
        for (var tries = 0; tries < CensusTries; tries++)
        {
            using var round = new NearestMajority<PeerReply.Census>(replicas, ask, ask, clock.Timing.Round / 4);
            if (await round.AskAsync() is not [(_, { Of: not null }), ..] nearest) return null;
            if ((Agreed(nearest, round.Quorum) ?? Agreed(await round.AskAllAsync(), round.Quorum)) is { } count)
                return count;
        }
        return null;

        static long? Agreed((NodeId From, PeerReply.Census Census)[] answers, Quorum quorum) => answers
            .Where(answer => answer.Census.Of is { Locks: 0 })
            .GroupBy(answer => answer.Census)
            .FirstOrDefault(same => quorum.IsMet(NodeSet.Of(same.Select(answer => answer.From))))?.Key.Of?.Values;
    }

    /// <returns>The answers of a majority that agrees on the keys, or null if no majority does.</returns>
    private static PeerReply.Count[]? Agreeing((NodeId From, PeerReply.Count Count)[] answers, Quorum quorum) => answers
        .GroupBy(answer => (answer.Count.Others.Epoch, answer.Count.Others.End, answer.Count.Hash))
        .FirstOrDefault(same => quorum.IsMet(NodeSet.Of(same.Select(answer => answer.From))))
        ?.Select(answer => answer.Count).ToArray();

    private static CandidatePage Counted(PeerReply.Count[] same, KeySelection keys)
    {
        var others = same.SelectMany(count => count.Others.Keys).Select(row => row.Key).Distinct()
            .OrderBy(key => key.Text, KeyOrder.Instance).ToArray();
        return new(
            [.. others.Select(key => new Candidate(key, IsHeld: false, IsHeldByAll: false))],
            keys.Beyond(keys.Span.UpTo(same[0].Others.End, descending: false)))
        {
            Last = others.Select(key => key.Text).Append(same[0].Last).Max(KeyOrder.Instance!),
            Counted = same[0].Values,
        };
    }

    /// <summary>Decides what the replicas' rows prove about the current key of the merge.</summary>
    /// <param name="nodes">The nodes that the rows came from.</param>
    /// <returns>Null if the key is proven absent.</returns>
    private Candidate? Judge(PageMerge merge, NodeId[] nodes, Quorum quorum)
    {
        var rows = merge.Rows;
        var isHeld = false;
        foreach (var row in rows)
        {
            isHeld |= row.HasValue;
            if (row is { HasValue: true, Entry: null }) continue; // it was asked for ballots alone
            var same = default(NodeSet);
            for (var i = 0; i < rows.Length; i++)
                if (rows[i].Accepted == row.Accepted)
                    same = same.With(nodes[i]);

            // Only a ballot that a majority holds is proven chosen (rule R20).
            if (!quorum.IsMet(same)) continue;
            if (row.Entry is not { } entry) return null;

            // A lock may hide a committed write, and an expired value must be deleted first. A get handles both.
            var chosen = entry.Lock is null && !storeTime.IsDue(entry) ? entry : null;
            return new(merge.Key, IsHeld: true, IsHeldByAll: false) { Chosen = chosen };
        }
        return new(merge.Key, isHeld, IsHeldByAll: false);
    }
}
