using System.Buffers.Binary;
using System.Security.Cryptography;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Replication.Peers;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Replicas;

/// <summary>The scans with which a replica answers listings and counts. No answer contains a value.</summary>
internal static class ReplicaScan
{
    /// <summary>
    /// The most seeks for one answer. Without a limit, a scan could skip many runs of deleted keys without ever filling
    /// its page.
    /// </summary>
    private const int MaxSeeks = 512;

    /// <summary>
    /// The most pages that one count reads. A page may have few keys if it skips many runs of deleted ones.
    /// </summary>
    private const int MaxCountedPages = 32;

    /// <summary>The rows in a span that may have a value, without runs of deleted keys (rule R63).</summary>
    /// <param name="mostRows">The most rows to return, including those without a value.</param>
    public static PeerReply.Rows Rows(
        IAcceptorStore store, DeletedRuns runs, PeerRequest.Rows request, int mostRows = Limits.PageKeys)
    {
        var (rest, descending, showsSystem) = request.Keys;
        var rows = new List<ScannedKey>();
        var values = 0;
        for (var seeks = 0; seeks < MaxSeeks && rows.Count < mostRows && values < request.Values; seeks++)
        {
            var gap = runs.FirstGap(rest, descending, request.SkipsHistories);
            if (gap.IsEmpty) return Answer(null);
            var wanted = Math.Min(mostRows - rows.Count, request.Values - values + rows.Count + (4 * seeks));
            var keys = store.ScanValues(gap, descending, wanted);
            foreach (var (key, hasValue) in keys)
            {
                if (key.IsSystem && !showsSystem) continue; // rule R51
                rows.Add(new(key, hasValue));
                if (hasValue && ++values == request.Values) return AnswerUpTo(key);
            }
            if (keys.Count == wanted) rest = Beyond(keys[^1].Key, rest, request.Keys);
            else if ((descending ? gap.From : gap.To) is { } end) rest = rest.Beyond(end, descending);
            else return Answer(null);
        }
        return Answer(rest.IsEmpty ? null : descending ? rest.To : rest.From);

        PeerReply.Rows AnswerUpTo(Key last) => Answer(descending ? last.Text : KeySpan.Above(last.Text));

        // The epoch is read last: the rows may be missing because of a clear that came meanwhile.
        PeerReply.Rows Answer(string? end) => new(store.State.Epoch, rows, end);
    }

    /// <summary>
    /// Counts and hashes the next keys that have a value. Replicas with the same values stop at the same key, unless
    /// one has many other rows.
    /// </summary>
    /// <param name="scan">Answers as <see cref="Rows"/> does.</param>
    public static PeerReply.Count Count(Func<PeerRequest.Rows, PeerReply.Rows> scan, PeerRequest.Count request)
    {
        var (keys, most) = request;
        var names = new ByteWriter(64 * 1024);
        var others = new List<ScannedKey>();
        using var digest = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var values = 0;
        string? last = null;
        for (var pages = 1; ; pages++)
        {
            var page = scan(new(keys, Math.Min(Limits.PageKeys, most - values)) { SkipsHistories = true });
            var end = page.End;
            names.Clear();
            foreach (var row in page.Keys)
            {
                if (row.HasValue)
                {
                    values++;
                    last = row.Key.Text;
                    names.Text(row.Key.Text);
                }
                else
                {
                    others.Add(row);
                }
                if (others.Count < Limits.PageKeys) continue;
                end = KeySpan.Above(row.Key.Text);
                break;
            }
            digest.AppendData(names.Written);
            if (end is null || values == most || others.Count == Limits.PageKeys || pages == MaxCountedPages)
            {
                var hash = BinaryPrimitives.ReadUInt128LittleEndian(digest.GetHashAndReset());
                return new(values, hash, new(page.Epoch, others, end)) { Last = last };
            }
            keys = keys with { Span = keys.Span.Beyond(end, descending: false) };
        }
    }

    /// <summary>
    /// Computes the key counts and hashes of a span, by subtracting the rows outside it from the totals of the store.
    /// The reply has no result if the rows on either side exceed a page.
    /// </summary>
    public static PeerReply.Census Census(IAcceptorStore store, DeletedRuns runs, KeySpan span)
    {
        using var snapshot = store.Snapshot();
        var epoch = snapshot.State.Epoch;
        var outside = default(KeyCensus);
        foreach (var side in (KeySpan[])[new("", span.From), span.To is null ? KeySpan.None : new(span.To, null)])
        {
            var keys = new KeySelection(side, Descending: false, ShowsSystem: false);

            // Most spans exclude too many rows. A scan of keys detects that without reading any values.
            if (Rows(store, runs, new(keys, Limits.PageKeys)).End is not null) return new(epoch, null);
            var request = new PeerRequest.Page(keys, Limits.PageKeys, PeerRequest.Page.MaxBytes) { WithEntries = true };
            var page = ReplicaPage.Read(snapshot, runs: null, request);
            if (page.End is not null) return new(epoch, null);
            foreach (var row in page.Keys)
                if (!row.Accepted.IsNone)
                    outside += KeyCensus.Of(row.Key, row.Accepted, row.Entry);
        }
        return new(epoch, snapshot.TryGetCensus() is { } all ? (all - outside) with { Heads = 0 } : null);
    }

    /// <summary>
    /// Reads each key's accepted ballot, and whether it has a value. Starts over if a clear happens meanwhile.
    /// </summary>
    public static PeerReply.Ballots Ballots(IAcceptorStore store, IReadOnlyList<Key> keys)
    {
        while (true)
        {
            var epoch = store.State.Epoch;
            var held = new HeldBallot[keys.Count];
            var hasMoved = false;
            HashSet<Key>? onlyHistories = null;
            for (var i = 0; i < held.Length; i++)
            {
                if (store.Read(keys[i]) is not { Entry: { } entry } row) continue;
                hasMoved |= entry.Epoch > epoch;
                if (entry.Epoch == ClearEpochs.Of(keys[i], epoch)) held[i] = new(row.Accepted, !entry.IsVacant);
                if (entry.IsOnlyHistory) (onlyHistories ??= []).Add(keys[i]);
            }
            if (!hasMoved && store.State.Epoch == epoch) return new(epoch, held) { OnlyHistories = onlyHistories };
        }
    }

    /// <summary>
    /// The part of a span that remains after a key. Hidden keys of applications are skipped in one step, because there
    /// may be millions.
    /// </summary>
    private static KeySpan Beyond(Key last, KeySpan rest, KeySelection keys)
    {
        if (keys.ShowsSystem || !last.IsOfApplication) return rest.After(last.Text, keys.Descending);
        var hidden = KeySpan.OfPrefix(Applications.Prefix);
        return rest.Beyond(keys.Descending ? hidden.From : hidden.To!, keys.Descending);
    }
}
