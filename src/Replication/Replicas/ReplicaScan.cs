using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Replicas;

/// <summary>What one replica contributes to a listing. No answer contains a value.</summary>
internal static class ReplicaScan
{
    /// <summary>Seeks in one answer: a range may alternate between runs and gaps without any row.</summary>
    private const int MaxSeeks = 512;

    /// <summary>The rows in a span that may have a value, without runs of deleted keys (rule R63).</summary>
    /// <param name="mostRows">With and without a value.</param>
    public static PeerReply.Rows Rows(
        IAcceptorStore store, DeletedRuns runs, PeerRequest.Rows request, int mostRows = Limits.PageKeys)
    {
        var (rest, descending, showsSystem) = request.Keys;
        var (rows, values) = (new List<ScannedKey>(), 0);
        for (var seeks = 0; seeks < MaxSeeks && rows.Count < mostRows && values < request.Values; seeks++)
        {
            var gap = runs.FirstGap(rest, descending);
            if (gap.IsEmpty) return Answer(null);
            var wanted = Math.Min(mostRows - rows.Count, request.Values - values + rows.Count + (4 * seeks));
            var (erasures, keys) = (store.Erasures, store.Scan(gap, descending, wanted));
            foreach (var key in keys)
            {
                if (key.IsSystem && !showsSystem) continue; // rule R51
                if (!showsSystem && FeatureLevel.Hides(store.Level, key)) continue; // no run may cover its value
                rows.Add(new(key, store.HasValue(key, erasures)));
                if (rows[^1].HasValue && ++values == request.Values) return AnswerUpTo(key);
            }
            if (keys.Count == wanted) rest = Beyond(keys[^1], rest, request.Keys);
            else if ((descending ? gap.From : gap.To) is { } end) rest = rest.Beyond(end, descending);
            else return Answer(null);
        }
        return Answer(rest.IsEmpty ? null : descending ? rest.To : rest.From);

        PeerReply.Rows AnswerUpTo(Key last) => Answer(descending ? last.Text : KeySpan.Above(last.Text));

        // The epoch is read last: the rows may be missing because of a clear that came meanwhile.
        PeerReply.Rows Answer(string? end) => new(store.State.Epoch, rows, end);
    }

    /// <summary>What a read of each key would answer, without the entries. The clear epoch must not move.</summary>
    public static PeerReply.Ballots Ballots(IAcceptorStore store, IReadOnlyList<Key> keys)
    {
        while (true)
        {
            var epoch = store.State.Epoch;
            var rows = keys.Select(store.Read).ToArray();
            if (store.State.Epoch != epoch || rows.Any(row => row?.Entry?.Epoch > epoch)) continue;
            return new(epoch, [.. keys.Zip(rows, (key, row) => Held(row, ClearEpochs.Of(key, epoch)))]);
        }

        static HeldBallot Held(Register? row, long epoch) =>
            row is { Entry: { } entry } && entry.Epoch == epoch ? new(row.Accepted, !entry.IsVacant) : default;
    }

    /// <summary>Applications may have millions of keys, which a listing of other keys passes in one step.</summary>
    private static KeySpan Beyond(Key last, KeySpan rest, KeySelection keys)
    {
        if (keys.ShowsSystem || !last.IsOfApplication) return rest.After(last.Text, keys.Descending);
        var hidden = KeySpan.OfPrefix(Applications.Prefix);
        return rest.Beyond(keys.Descending ? hidden.From : hidden.To!, keys.Descending);
    }
}
