using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Reads;

namespace OrleansKv.Replication.Retries;

/// <summary>
/// One refresh of this node's copy of the retry log. It also writes any retries, or the last clear, that the log does
/// not record yet (rules R104, R106 and R124).
/// </summary>
internal sealed class RetryLogUpdate(
    ReplicaSet replicas, OperationClock clock, StoreTime storeTime, ClockWait clockWait, ClockAgreement agreement,
    Refusals refusals, OperationIdAllocator ids, QuorumReader quorumReader, ProposerFactory proposerFactory,
    RetryLogCopy retryLog, RetryLogCopy.Need need)
{
    /// <summary>
    /// How many quorum reads of a retry log key are tried before reading it by a proposal, which would preempt the
    /// proposer at that key's owner.
    /// </summary>
    private const int PlainReads = 3;

    /// <summary>
    /// The time to live of a segment, an archived page of the retry log. It outlasts the segment's newest note, whose
    /// time is rounded up to a second.
    /// </summary>
    private static readonly TimeSpan SegmentLife = TimeSpan.FromMilliseconds(RetryNote.Window + 1000);

    private readonly Deadline _deadline = clock.Deadline;

    /// <summary>
    /// The retry log's newest segment as of this update's last write, which shows whether a new head was begun since;
    /// null before the first write.
    /// </summary>
    private long? _previous;

    /// <summary>Reads and writes the log until it has the needed clear epoch, and all needed notes that fit.</summary>
    /// <returns>Null if no majority answered in time.</returns>
    public async Task<RetryLog?> RunAsync()
    {
        while (await ReadAsync() is { } log)
        {
            // A full disk rejects changes other than deletes, so recording their retries would only use up its reserve.
            var retries = need.Changes.Where(change => change.IsDelete || refusals.NoRoom is null).ToArray();
            if (HasRightClear(log) && !retries.Any(log.Lacks)) return log;
            if (clock.IsPast(_deadline)) break;
            // Once a majority has entered the new clear epoch, no retry can be applied in an older one. So the log's
            // next version lists all retries that were applied before the clear (rule R106).
            if (log.Version.Epoch < need.Epoch && !await Majority.InstallAsync(replicas, need.Epoch)) break;
            if (await clockWait.UntilKnownAsync(_deadline) is not { } latest) break;
            var notes = log.NotesFor(retries, retryLog.ExpiryTime, latest);
            if (notes.Count == 0 && HasRightClear(log)) return log;
            var result = await WriteAsync(log.Head, notes, ClearedBy(log, latest));
            if (result is not (Outcome.Committed or Outcome.ConditionFailed or Outcome.TooLong
                or Outcome.Unknown)) break;
        }
        return null;
    }

    /// <summary>
    /// Whether the retry log records the last clear, with a timestamp that needs no correction for a fast clock.
    /// </summary>
    private bool HasRightClear(RetryLog log) =>
        log.Version.Epoch >= need.Epoch && agreement.CorrectionOf(log.Version.ClearedBy.Milliseconds) is null;

    /// <summary>Computes the time of the last clear, to be recorded in the next version of the log.</summary>
    private long ClearedBy(RetryLog log, long latest)
    {
        var recorded = log.Version.ClearedBy.Milliseconds;
        if (log.Version.Epoch >= need.Epoch) return agreement.CorrectionOf(recorded) ?? recorded;
        // A clear removes the operation ids of the logged retries. Even after a clock jump backward, it must not appear
        // to precede their first attempts (rule R150).
        return Math.Max(latest, Math.Max(recorded, log.LatestDate));
    }

    /// <summary>
    /// Appends the notes to the log's head page, or archives that page and starts a new one with them. If another node
    /// has just started a new head, this node appends to it even if it is already long, so that no node can lose every
    /// race.
    /// </summary>
    private async Task<Outcome> WriteAsync(RetryLogPage head, List<RetryNote> notes, long clearedBy)
    {
        var isLong = head.Count >= RetryLogPage.HeadNotes && head.Previous == (_previous ?? head.Previous);
        var isCurrent = head.Version.Epoch >= need.Epoch && head.Version.ClearedBy.Milliseconds <= clearedBy;
        _previous = head.Previous;
        if (head.IsSegmented && isCurrent && !isLong)
            return await ChangeAsync(
                RetryLogPage.Key,
                new(ids.Next(), RetryLogPage.EncodeForAppend(notes), Condition.Exists)
                {
                    Kind = ChangeKind.Append,
                });

        // The segment is stored before the head is replaced, or a failure in between would lose its notes (rule R124).
        if (head.Count > 0 && await KeepAsSegmentAsync(head) is not Outcome.Committed and var failure)
            return failure;
        return await ReplaceAsync(head, head.Successor(notes, need.Epoch, clearedBy));
    }

    private Task<Outcome> KeepAsSegmentAsync(RetryLogPage head) => ChangeAsync(
        RetryLogPage.SegmentKey(head.Version.Revision),
        Change.Set(ids.Next(), head.Value!) with { TimeToLive = SegmentLife, Options = ChangeOptions.Bulk });

    private Task<Outcome> ReplaceAsync(RetryLogPage head, Value next) =>
        ChangeAsync(RetryLogPage.Key, Change.Set(ids.Next(), next, head.Unchanged));

    private async Task<Outcome> ChangeAsync(Key key, Change change)
    {
        if (need.Route is { } route) return await route(key, change, _deadline);
        if (await clockWait.UntilKnownAsync(_deadline) is not { } now) return Refusals.ClocksUnknown;

        // The log's keys have no watchers and no history, so a write may replace an expired segment directly.
        var attempt = new ChangeAttempt(change.ExpiringFrom(new(now))) { LastSentBy = new(now) };
        return (await proposerFactory.ProposeOnceAsync(key, attempt, _deadline)).Result;
    }

    /// <summary>
    /// Reads the log's head page, and then the archived segments that this node has not seen, newest first, until one
    /// has expired. If there are many, the read continues past the deadline, so that later changes find the cache
    /// current.
    /// </summary>
    private async Task<RetryLog?> ReadAsync()
    {
        var began = clock.Now;
        var log = retryLog.Last;
        if (await ChosenAsync(RetryLogPage.Key, _deadline) is not { } read) return null;
        var pages = new Stack<RetryLogPage>([RetryLogPage.Of(read.Entry?.Value, read.Entry?.Revision ?? 0)]);
        while (pages.Peek().Previous is var revision && revision > log.Version.Revision)
        {
            if (await SegmentAsync(RetryLogPage.SegmentKey(revision)) is not { } segment) return null;
            if (segment.Entry?.Value is not { } value) break;
            pages.Push(RetryLogPage.Of(value, revision));
        }
        foreach (var page in pages) log = log.After(page, retryLog.ExpiryTime, storeTime.Median.Latest);
        retryLog.Keep(log, began);
        return log;
    }

    /// <summary>
    /// Reads a segment. It has only one possible value, so a copy in this node's replica needs no majority.
    /// </summary>
    private async Task<ProvenEntry?> SegmentAsync(Key key) =>
        await replicas.Links[0].AskAsync(new Request.Read(key, ClearEpochs.OfSystemKeys, Ballot.None), replicas)
            is Reply.ReadAnswer { Entry: { IsTombstone: false } own }
            ? new(own)
            : await ChosenAsync(key, clock.Deadline);

    private async Task<ProvenEntry?> ChosenAsync(Key key, Deadline deadline)
    {
        for (var reads = 1; reads < PlainReads && !clock.IsPast(deadline); reads++)
            if (await quorumReader.ReadAsync(key, deadline) is { } proven)
                return proven;
        return await quorumReader.ReadAsync(key, deadline)
            ?? (await proposerFactory.ProposeOnceAsync(key, null, deadline)).Proven;
    }
}
