using OrleansKv.Backups;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Slots;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Reads;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Snapshots;

/// <summary>
/// Builds one page of a backup, solely from the snapshots that a majority took at the same instant (rules R82 to R85).
/// Where they differ, one snapshot sends its entries; the others send ballots, and entries only where theirs are newer.
/// A page of a snapshot listing is built in the same way, from a single snapshot (rule R204).
/// </summary>
internal sealed class SnapshotMerge(ReplicaSet replicas, OperationClock clock, long cut, NodeSet holders)
{
    /// <summary>
    /// Milliseconds before a peer is asked again: a new configuration closes all streams for a moment.
    /// </summary>
    private const int RetryPause = 50;

    /// <summary>The nodes that hold a snapshot. This node comes first if it is one of them.</summary>
    private readonly NodeId[] _nodes = [.. holders.ToArray().OrderBy(node => node != replicas.Self)];

    private readonly Deadline _deadline = clock.Deadline;

    /// <summary>The commit records read to resolve locks. The page ends early if they grow too large.</summary>
    private readonly Dictionary<Key, SlotState> _slots = [];
    private long _slotBytes;

    /// <summary>How many commit records the snapshots disagree on. Such a commit may never be chosen.</summary>
    private int _disputedSlots;

    /// <summary>Whether a replica reported client traffic with its digest. Saved, since it is reported once.</summary>
    private bool _wasBusy;

    /// <summary>Why a page could not be read.</summary>
    public string? Problem { get; private set; }

    /// <summary>Whether the problem is that a replica no longer has its snapshot.</summary>
    public bool IsLost { get; private set; }

    /// <summary>
    /// Whether the page is for a listing, which needs no histories, and turns to another replica instead of waiting.
    /// </summary>
    public bool IsListing { get; init; }

    /// <summary>Reads the next page.</summary>
    /// <param name="installs">Whether to complete a clear that only some snapshots have (rule R63).</param>
    /// <param name="skipsDeleted">Whether deleted keys must not count toward the limit, which is slower.</param>
    /// <returns>Null if a snapshot is lost.</returns>
    public async Task<MergedPage?> ReadAsync(KeySelection keys, int limit, bool installs, bool skipsDeleted = false)
    {
        if (!skipsDeleted && !keys.Descending && await TryReadBlockAsync(keys, limit) is { } block) return block;
        if (await MergeAsync(keys, limit) is not { } merged) return null;
        var (pages, winners, rest, disputed) = merged;
        var epoch = pages.Max(page => page.Epoch);
        if (installs && pages.Any(page => page.Epoch != epoch) && !await Majority.InstallAsync(replicas, epoch))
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

    /// <summary>
    /// Reads the page from one snapshot, if all snapshots have the same digest (rule R140).
    /// </summary>
    /// <returns>Null if they have to be merged.</returns>
    private async Task<MergedPage?> TryReadBlockAsync(KeySelection keys, int limit)
    {
        var links = replicas.Links.Where(link => holders.Contains(link.Node)).ToArray();
        if ((_nodes[0] != replicas.Self && !IsListing) || links.Length < _nodes.Length) return null;
        var ask = new PeerRequest.Block(keys, limit, cut);
        var others = links.Skip(1).Select(link => link.AskAsync(ask, replicas)).ToArray();
        var replies = await Task.WhenAll([links[0].AskAsync(ask with { WithRecords = true }, replicas), .. others]);
        var blocks = replies.OfType<PeerReply.Block>().ToArray();
        _wasBusy = blocks.Any(block => block.IsBusy);
        if (replies[0] is not PeerReply.Block { Records: { } records } own || blocks.Length < links.Length) return null;
        if (blocks.Any(block => (block.Epoch, block.Hash, block.End) != (own.Epoch, own.Hash, own.End))) return null;
        var rest = keys.Beyond(keys.Span.UpTo(own.End, descending: false));
        return new(records, rest, blocks.Max(block => block.HighestRevision), Disputed: 0, _wasBusy);
    }

    /// <summary>
    /// Resolves a lock by the commit record in the same snapshots, so that the backup has all of a transaction or none
    /// of it (rule R83).
    /// </summary>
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
            slot = SlotState.Of(entry);
            _slots[name] = slot;
            _slotBytes += entry?.Bytes ?? 0;
        }
        return slot.Resolve(key, locked);
    }

    private async Task<Merged?> MergeAsync(KeySelection keys, int limit)
    {
        var ask = new PeerRequest.Page(keys, limit, PeerRequest.Page.MaxBytes)
        {
            Snapshot = cut,
            SkipsHistories = IsListing,
        };
        if (await AskAllAsync(ask) is not { } pages) return null;
        var epoch = pages.Max(page => page.Epoch);
        var merge = new PageMerge(pages, keys);
        var winners = new List<Winner>(pages[0].Keys.Count);
        var disputed = 0;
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

    /// <summary>
    /// Picks the row that a prepare would adopt in the highest clear epoch, even a tombstone (rules R82 and R191).
    /// </summary>
    /// <returns>The index of its snapshot; -1 if none has an entry.</returns>
    private static int Newest(Key key, PageRow[] rows, PeerReply.Page[] pages, long epoch, out bool isDisputed)
    {
        var newest = -1;
        var best = default(ReportedEntry);
        isDisputed = false;
        for (var i = 0; i < rows.Length; i++)
        {
            var accepted = key.IsSystem || pages[i].Epoch == epoch ? rows[i].Accepted : Ballot.None;
            isDisputed |= i > 0 && accepted != best.Accepted;
            var reported = new ReportedEntry(accepted, pages[i].Reconciled);
            if (!reported.IsPreferredTo(best)) continue;

            // Of equal entries the first is kept, because only the first snapshot has sent its values.
            if (accepted != best.Accepted) newest = accepted.IsNone ? -1 : i;
            best = reported;
        }
        return newest;
    }

    private static KeySelection After(KeySelection keys, Key last) =>
        keys with { Span = keys.Span.After(last.Text, keys.Descending) };

    /// <summary>
    /// Fetches the newest entries that only other snapshots have. They lie within the page that each snapshot has
    /// already described, so one more page per snapshot is enough.
    /// </summary>
    private async Task<bool> FetchAsync(PeerRequest.Page ask, List<Winner> winners)
    {
        for (var from = 1; from < _nodes.Length; from++)
        {
            var first = winners.FindIndex(w => w.From == from);
            var last = winners.FindLastIndex(w => w.From == from);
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

    /// <summary>
    /// Reads a page from every snapshot. The peers are asked first: this replica is read on the calling thread.
    /// </summary>
    private async Task<PeerReply.Page[]?> AskAllAsync(PeerRequest.Page ask)
    {
        var others = _nodes.Skip(1).Select(node => AskAsync(node, ask)).ToArray();
        var pages = await Task.WhenAll([AskAsync(_nodes[0], ask with { WithEntries = true }), .. others]);
        return pages.Contains(null) ? null : [.. pages.Select(page => page!)];
    }

    /// <summary>
    /// Reads a page of one node's snapshot. Retries until the deadline, because no other replica can stand in for it
    /// (rule R84).
    /// </summary>
    private async Task<PeerReply.Page?> AskAsync(NodeId node, PeerRequest.Page ask)
    {
        while (true)
        {
            if (replicas.Links.FirstOrDefault(link => link.Node == node) is not { } holder)
                return Lost($"{node}, which has a snapshot of this backup, is not a voter.");
            var reply = await holder.AskAsync(ask, replicas);
            if (reply is PeerReply.Page page) return page;
            if (reply is PeerReply.Snapshot { Problem: { } lost }) return Lost(lost);
            if (IsListing || clock.IsPast(_deadline))
                return Fail<PeerReply.Page>($"{node}, which has a snapshot of this backup, does not answer.");
            await clock.PauseAsync(RetryPause, CancellationToken.None);
        }
    }

    private PeerReply.Page? Lost(string problem)
    {
        IsLost = true;
        return Fail<PeerReply.Page>(problem);
    }

    private T? Fail<T>(string problem) where T : class
    {
        Problem = problem;
        return null;
    }

    /// <summary>The newest row of a key among the snapshots.</summary>
    /// <param name="From">The index of its snapshot.</param>
    private readonly record struct Winner(PageRow Row, int From);

    /// <summary>The pages of all snapshots, with the newest row of each key.</summary>
    /// <param name="Winners">The keys that have a value or a lock.</param>
    private sealed record Merged(PeerReply.Page[] Pages, List<Winner> Winners, KeySelection? Rest, int Disputed);
}

/// <summary>One page of a backup.</summary>
/// <param name="Rest">The part of the range that the page does not cover; null if none.</param>
/// <param name="IsBusy">Whether a replica with a snapshot has served clients since the previous page.</param>
internal sealed record MergedPage(
    BackupRecords Records, KeySelection? Rest, long HighestRevision, int Disputed, bool IsBusy);
