using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Operations;

/// <summary>Proves a page of a listing or a count in one round trip to the rest of a majority (rule R88).</summary>
internal static class QuorumPage
{
    /// <param name="values">Each replica stops after so many rows with a value.</param>
    /// <param name="bytes">Or once its page has this size.</param>
    /// <returns>Null if no majority in one clear epoch has answered, or knows such pages: ask for keys alone.</returns>
    public static async Task<CandidatePage?> TryReadAsync(
        ClusterContext cluster, KeySelection keys, int values, int bytes)
    {
        var ask = new PeerRequest.Page(keys, values, bytes);
        var round = new NearestMajority<PeerReply.Page>(cluster, cluster.Quorum, ask);
        if (await round.AskAsync(ask with { WithEntries = true }, cluster.Timing.Hedge) is not { } pages) return null;
        if (!Array.TrueForAll(pages, page => page.Epoch == pages[0].Epoch)) return null;
        var (merge, found) = (new PageMerge(pages, keys), new List<Candidate>(pages[0].Keys.Count));
        string? last = null;
        while (merge.MoveNext())
        {
            last = merge.Key.Text;
            if (Judge(merge.Key, merge.Rows, cluster) is { } candidate) found.Add(candidate);
        }
        return new([.. found], merge.Rest) { Last = last };
    }

    /// <summary>Counts the keys that have a value, if a majority has the same ones, and names the other rows.</summary>
    /// <returns>Null if the replicas differ, or did not answer: ask for the keys.</returns>
    public static async Task<CandidatePage?> TryCountAsync(ClusterContext cluster, KeySelection keys)
    {
        var ask = new PeerRequest.Count(keys);
        var round = new NearestMajority<PeerReply.Count>(cluster, cluster.Quorum, ask);
        if (await round.AskAsync(ask, cluster.Timing.Round / 4) is not [var own, ..] all) return null;
        var (epoch, end) = (own.Others.Epoch, own.Others.End);
        if (all.Any(count => (count.Others.Epoch, count.Others.End, count.Hash) != (epoch, end, own.Hash)))
            return null;
        var others = all.SelectMany(count => count.Others.Keys).Select(row => row.Key).Distinct()
            .OrderBy(key => key.Text, KeyOrder.Instance).ToArray();
        return new(
            [.. others.Select(key => new Candidate(key, IsHeld: false, IsHeldByAll: false))],
            keys.Beyond(keys.Span.UpTo(end, descending: false)))
        {
            Last = others.Select(key => key.Text).Append(own.Last).Max(KeyOrder.Instance!),
            Counted = own.Values,
        };
    }

    /// <param name="rows">This replica's comes first.</param>
    /// <returns>Null if the key is proven absent.</returns>
    private static Candidate? Judge(Key key, PageRow[] rows, ClusterContext cluster)
    {
        var (own, isProven, isHeld) = (rows[0], true, false);
        foreach (var row in rows)
        {
            isProven &= row.Accepted == own.Accepted;
            isHeld |= row.HasValue;
        }
        if (isProven && !own.HasValue) return null;
        var chosen = isProven && own.Entry!.Lock is null && !cluster.IsDue(own.Entry) ? own.Entry : null;
        return new(key, isHeld, IsHeldByAll: false) { Chosen = chosen };
    }
}
