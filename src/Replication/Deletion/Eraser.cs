using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Deletion;

/// <summary>
/// Decides when to erase tombstones and bare promises, which are rows without an entry (rules R28 and R29). Two cursors
/// follow this replica's changes. The first lags by a grace period and takes the keys for which this node is
/// responsible. The second lags by another grace period and takes whatever the other voters have left.
/// </summary>
internal sealed class Eraser(
    IAcceptorStore store, TombstoneEraser tombstones, NodeId self, ITermSource terms, OperationClock clock)
{
    /// <summary>Rows that are erased together. They share a round trip and a commit at each voter.</summary>
    private const int Page = Limits.PageKeys;

    /// <summary>
    /// The size in bytes at which a page ends early. The tombstone of a getdel holds a value, which every voter has to
    /// read.
    /// </summary>
    private const int PageBytes = 8 * Limits.ValueBytes;

    /// <summary>The most rows examined to fill one page. Most have values, or belong to other voters.</summary>
    private const int MaxExamined = 5 * Page;

    /// <summary>The most tombstones sent to the other voters in parallel. Each may need a proposal.</summary>
    private const int ParallelSpreads = 256;

    private readonly ChangeCursor _own = new(store);
    private readonly AgeTracker _stored = new(clock, clock.Timing.Grace);
    private readonly ChangeCursor _leftovers = new(store);

    /// <summary>
    /// Tracks when the first cursor passed each row, which decides when the second cursor takes it. If that went by the
    /// row's age, all voters would erase the same rows after an outage. For the same reason, each node waits a little
    /// longer than the one before it.
    /// </summary>
    private readonly AgeTracker _passed =
        new(clock, clock.Timing.Grace + (clock.Timing.Grace / 8 * (self.Number - 1)));

    /// <summary>
    /// Rows that could not be erased, with the time of their next attempt. No new rows are taken while a full page of
    /// them is waiting.
    /// </summary>
    private readonly Queue<(List<ChangedKey> Rows, Deadline Due)> _postponed = new();

    /// <summary>
    /// The change number of this replica that the other voters must catch up to before erasing resumes after an outage;
    /// 0 for none.
    /// </summary>
    private long _awaited;

    /// <summary>
    /// Whether this replica is catching up. Erasing pauses meanwhile, because it raises the ballot below which missed
    /// entries are refused.
    /// </summary>
    public Func<bool> IsCatchingUp { get; init; } = () => false;

    /// <summary>The number of changes past the grace period that are not examined yet. Thread-safe.</summary>
    public long Backlog => Math.Max(0, _stored.Aged - _own.Position);

    /// <summary>Erases the next pages of rows that are old enough.</summary>
    /// <returns>True if more are waiting.</returns>
    public async Task<bool> StepAsync()
    {
        _stored.Sample(store.LastChange);
        _passed.Sample(_own.Position);
        if (!await AreVotersReadyAsync()) return false;

        await RetryPostponedAsync();
        if (_postponed.Sum(page => page.Rows.Count) >= Page) return false;

        await EraseAsync(NextPage(_own, _stored.Aged, row => row.Accepted.IsNone || tombstones.IsResponsible(row.Key)));
        await EraseAsync(NextPage(_leftovers, _passed.Aged, _ => true));
        return _own.Position < _stored.Aged || _leftovers.Position < _passed.Aged;
    }

    /// <summary>
    /// Whether all voters are reachable, and those with disk space have caught up since the last outage. A voter that
    /// is behind lacks tombstones, and erasing others would raise its ballot floor so that it refused them.
    /// </summary>
    private async Task<bool> AreVotersReadyAsync()
    {
        if (!tombstones.CanEraseNow || IsCatchingUp())
        {
            _awaited = store.LastChange;
            return false;
        }
        if (_awaited > 0 && await tombstones.HaveVotersExaminedAsync(_awaited)) _awaited = 0;
        return _awaited == 0;
    }

    private List<ChangedKey> NextPage(ChangeCursor cursor, long limit, Predicate<ChangedKey> isMine)
    {
        var page = new List<ChangedKey>();
        var bytes = 0;
        for (var examined = 0; examined < MaxExamined && page.Count < Page && bytes < PageBytes; examined++)
        {
            if (!cursor.TryTake(limit, out var aged)) break;
            if (!isMine(aged) || Erasable(aged) is not { } row) continue;
            page.Add(aged);
            bytes += row.Entry?.Bytes ?? 0;
        }
        return page;
    }

    /// <summary>Rereads a row whose grace period has passed, to check that it may still be erased.</summary>
    /// <returns>The row, if it is still the aged bare promise or vacant tombstone; otherwise null.</returns>
    private Register? Erasable(ChangedKey aged)
    {
        if (store.IsKnownToHaveValue(aged.Key) || store.ReadOnce(aged.Key) is not { } row) return null;
        // The key was written again. Even if it is a tombstone now, retries still need its operation ids.
        if (row.Accepted != aged.Accepted) return null;
        if (row.Entry is not { } entry) return row;
        return entry.IsVacant && entry.Epoch == ClearEpochs.Of(aged.Key, terms.Epoch) ? row : null;
    }

    /// <summary>
    /// Erases a page. A tombstone that a voter lacks is not repaired yet: another node may be in the middle of erasing
    /// it, and the repair would write it again.
    /// </summary>
    private async Task EraseAsync(List<ChangedKey> page) => Postpone(await tombstones.EraseAsync(page) ?? page);

    private void Postpone(List<ChangedKey> rows)
    {
        if (rows.Count > 0) _postponed.Enqueue((rows, clock.RoundEnd));
    }

    /// <summary>Tries the postponed rows again, after bringing their tombstones to all voters.</summary>
    private async Task RetryPostponedAsync()
    {
        for (var pages = _postponed.Count; pages > 0 && clock.IsPast(_postponed.Peek().Due); pages--)
        {
            var rows = _postponed.Dequeue().Rows;
            foreach (var chunk in rows.Chunk(ParallelSpreads))
                await Task.WhenAll(chunk.Select(aged => tombstones.SpreadAsync(aged.Key, Erasable(aged))));
            await EraseAsync(rows.FindAll(aged => Erasable(aged) is not null));
        }
    }
}
