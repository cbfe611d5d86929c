using OrleansKv.Backups;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Slots;
using OrleansKv.Replication.Peers;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Operations;

/// <summary>
/// Makes one page of a backup from the snapshots of a cut, and from nothing else (rules R82 to R85). Where they differ,
/// one snapshot sends its entries; the others send ballots, and entries only where theirs are newer.
/// </summary>
internal sealed class SnapshotMerge(ClusterContext cluster, long cut, NodeSet holders)
{
    /// <summary>In milliseconds: a new configuration closes all streams for a moment.</summary>
    private const int RetryPause = 50;

    /// <summary>The nodes that hold a snapshot. This node comes first if it is one of them.</summary>
    private readonly NodeId[] _nodes = [.. holders.ToArray().OrderBy(node => node != cluster.Self)];

    private readonly Deadline _deadline = cluster.Clock.Deadline;

    /// <summary>The slots that locks have named. The page ends when they are large.</summary>
    private readonly Dictionary<Key, SlotState> _slots = [];
    private long _slotBytes;

    /// <summary>The slots on which the snapshots disagree. A commit in such a slot may never be chosen.</summary>
    private int _disputedSlots;

    /// <summary>What the replicas said with their digests: they say it only once.</summary>
    private bool _wasBusy;

    /// <summary>Why a page could not be read.</summary>
    public string? Problem { get; private set; }

    /// <param name="installs">Completes a clear that only some snapshots have, as a listing does (rule R63).</param>
    /// <returns>Null if a snapshot is lost.</returns>
    public async Task<MergedPage?> ReadAsync(KeySelection keys, int limit, bool installs)
    {
        if (await TryReadBlockAsync(keys, limit) is { } block) return block;
        if (await MergeAsync(keys, limit) is not { } merged) return null;
        var (pages, winners, rest, disputed) = merged;
        var epoch = pages.Max(page => page.Epoch);
        if (installs && pages.Any(page => page.Epoch != epoch) && !await Majority.InstallAsync(cluster, epoch))
            return Fail<MergedPage>("A clear is in progress, and no majority has confirmed it.");
        var records = new BackupRecords();
        foreach (var (row, _) in winners)
        {
            var entry = row.Entry!.Lock is null ? row.Entry : await ResolveAsync(row.Key, row.Entry);
            if (entry is null) return null;
            if (entry.ToBackup(row.Key) is { } saved) records.Add(saved);
            if (_slotBytes < PeerRequest.Page.MaxBytes) continue;
            rest = After(keys, row.Key);
            break;
        }
        return new(
            records, rest, pages.Max(page => page.HighestRevision), disputed + _disputedSlots,
            _wasBusy || pages.Any(page => page.IsBusy));
    }

    /// <summary>Rule R140: where all snapshots have the same digest, the rows of this node's are the page.</summary>
    /// <returns>Null if they have to be merged.</returns>
    private async Task<MergedPage?> TryReadBlockAsync(KeySelection keys, int limit)
    {
        var links = cluster.Replicas.Links.Where(link => holders.Contains(link.Node)).ToArray();
        if (_nodes[0] != cluster.Self || links.Length < _nodes.Length) return null;
        var ask = new PeerRequest.Block(keys, limit, cut);
        var others = links.Skip(1).Select(link => link.AskAsync(ask, cluster)).ToArray();
        var replies = await Task.WhenAll([links[0].AskAsync(ask with { WithRecords = true }, cluster), .. others]);
        var blocks = replies.OfType<PeerReply.Block>().ToArray();
        _wasBusy = blocks.Any(block => block.IsBusy);
        if (replies[0] is not PeerReply.Block { Records: { } records } own || blocks.Length < links.Length) return null;
        if (blocks.Any(block => (block.Epoch, block.Hash, block.End) != (own.Epoch, own.Hash, own.End))) return null;
        var rest = keys.Beyond(keys.Span.UpTo(own.End, descending: false));
        return new(records, rest, blocks.Max(block => block.HighestRevision), Disputed: 0, _wasBusy);
    }

    /// <summary>Rule R83: a lock is resolved by its slot as the same snapshots have it.</summary>
    /// <returns>Null if a snapshot is lost.</returns>
    private async Task<Entry?> ResolveAsync(Key key, Entry locked)
    {
        var name = locked.Lock!.Execution.SlotKey;
        if (!_slots.TryGetValue(name, out var slot))
        {
            var keys = new KeySelection(new(name.Text, KeySpan.Above(name.Text)), Descending: false, ShowsSystem: true);
            if (await MergeAsync(keys, 1) is not { } merged) return null;
            _disputedSlots += merged.Disputed;
            var entry = merged.Winners.SingleOrDefault().Row.Entry;
            (_slots[name], _slotBytes) = (slot = SlotState.Of(entry), _slotBytes + (entry?.Bytes ?? 0));
        }
        return slot.Resolve(key, locked);
    }

    private async Task<Merged?> MergeAsync(KeySelection keys, int limit)
    {
        var ask = new PeerRequest.Page(keys, limit, PeerRequest.Page.MaxBytes) { Snapshot = cut };
        if (await AskAllAsync(ask) is not { } pages) return null;
        var epoch = pages.Max(page => page.Epoch);
        var (merge, winners, disputed) = (new PageMerge(pages, keys), new List<Winner>(pages[0].Keys.Count), 0);
        while (winners.Count < limit && merge.MoveNext())
        {
            var newest = Newest(merge.Key, merge.Rows, pages, epoch, out var isDisputed);
            if (newest >= 0 && merge.Rows[newest].HasValue) winners.Add(new(merge.Rows[newest], newest));
            if (isDisputed) disputed++;
        }
        var last = merge.Key;
        var rest = winners.Count == limit && merge.MoveNext() ? After(keys, last) : merge.Rest;
        return await FetchAsync(ask, winners) ? new(pages, winners, rest, disputed) : null;
    }

    /// <summary>Rule R82: the highest accepted ballot of the highest clear epoch, also that of a tombstone.</summary>
    /// <returns>The index of its snapshot; -1 if none has an entry.</returns>
    private static int Newest(Key key, PageRow[] rows, PeerReply.Page[] pages, long epoch, out bool isDisputed)
    {
        var (newest, highest) = (-1, Ballot.None);
        isDisputed = false;
        for (var i = 0; i < rows.Length; i++)
        {
            var accepted = key.IsSystem || pages[i].Epoch == epoch ? rows[i].Accepted : Ballot.None;
            isDisputed |= i > 0 && accepted != highest;
            if (accepted > highest) (newest, highest) = (i, accepted);
        }
        return newest;
    }

    private static KeySelection After(KeySelection keys, Key last) =>
        keys with { Span = keys.Span.After(last.Text, descending: false) };

    /// <summary>
    /// Gets the entries that only other snapshots have. They lie within the page that each has sent, so one more page
    /// has them all.
    /// </summary>
    private async Task<bool> FetchAsync(PeerRequest.Page ask, List<Winner> winners)
    {
        for (var from = 1; from < _nodes.Length; from++)
        {
            var (first, last) = (winners.FindIndex(w => w.From == from), winners.FindLastIndex(w => w.From == from));
            if (first < 0) continue;
            var span = new KeySpan(winners[first].Row.Key.Text, KeySpan.Above(winners[last].Row.Key.Text));
            var fetch = ask with { Keys = ask.Keys with { Span = span }, WithEntries = true };
            if (await AskAsync(_nodes[from], fetch) is not { } page) return false;
            var rows = page.Keys.ToDictionary(row => row.Key);
            for (var i = first; i <= last; i++)
                if (winners[i].From == from)
                    winners[i] = new(rows[winners[i].Row.Key], from);
        }
        return true;
    }

    /// <summary>The peers are asked first: this replica is read on the calling thread.</summary>
    private async Task<PeerReply.Page[]?> AskAllAsync(PeerRequest.Page ask)
    {
        var others = _nodes.Skip(1).Select(node => AskAsync(node, ask)).ToArray();
        var pages = await Task.WhenAll([AskAsync(_nodes[0], ask with { WithEntries = true }), .. others]);
        return pages.Contains(null) ? null : [.. pages.Select(page => page!)];
    }

    /// <summary>No other replica can stand in for it (rule R84).</summary>
    private async Task<PeerReply.Page?> AskAsync(NodeId node, PeerRequest.Page ask)
    {
        for (; ; await cluster.Clock.PauseAsync(RetryPause, CancellationToken.None))
        {
            if (cluster.Replicas.Links.FirstOrDefault(link => link.Node == node) is not { } holder)
                return Fail<PeerReply.Page>($"{node}, which has a snapshot of this backup, is not a voter.");
            var reply = await holder.AskAsync(ask, cluster);
            if (reply is PeerReply.Page page) return page;
            if (reply is PeerReply.Snapshot { Problem: { } lost }) return Fail<PeerReply.Page>(lost);
            if (cluster.Clock.IsPast(_deadline))
                return Fail<PeerReply.Page>($"{node}, which has a snapshot of this backup, does not answer.");
        }
    }

    private T? Fail<T>(string problem) where T : class
    {
        Problem = problem;
        return null;
    }

    /// <param name="From">The index of its snapshot.</param>
    private readonly record struct Winner(PageRow Row, int From);

    /// <param name="Winners">The keys that have a value or a lock.</param>
    private sealed record Merged(PeerReply.Page[] Pages, List<Winner> Winners, KeySelection? Rest, int Disputed);
}

/// <param name="Rest">What the page has not covered; null: nothing.</param>
/// <param name="IsBusy">A replica of the cut has served clients since the previous page.</param>
internal sealed record MergedPage(
    BackupRecords Records, KeySelection? Rest, long HighestRevision, int Disputed, bool IsBusy);
