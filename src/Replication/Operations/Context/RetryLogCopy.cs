using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;

namespace OrleansKv.Replication.Operations.Context;

/// <summary>
/// This node's cache of the cluster's <see cref="RetryLog"/> (rules R104 to R107). It also computes when a retry's
/// first attempt was sent. As long as no client retries, changes consult only this cache.
/// </summary>
internal sealed class RetryLogCopy(
    ITermSource terms, OperationClock clock, StoreTime storeTime, ClockSteps steps, PauseDetector pauses,
    ReplicationTiming timing)
{
    /// <summary>
    /// The safety margin, in milliseconds, that is added to a retry's age: 5 s for the request to travel from the
    /// client to this node, and 1 s by which the store's time may be set back meanwhile.
    /// </summary>
    private const long AgeSlack = 5000 + ClockSlack;
    private const long ClockSlack = 1000;

    private readonly Lock _gate = new();
    private volatile Copy _copy = new(RetryLog.Empty, null);
    private long _refused;

    /// <summary>The newest version of the retry log that this node has read, however long ago.</summary>
    public RetryLog Last => _copy.Log;

    /// <summary>
    /// The cached retry log, or null if it was read more than half a tombstone's grace period ago. Normally a key's
    /// entry reveals that the cache lacks a retry, but an entry that old may be erased (rule R107).
    /// </summary>
    public RetryLog? Current =>
        _copy is (var log, { } readAt) && clock.Now - readAt < timing.Grace / 2 ? log : null;

    public bool LacksClear => Last.Version.Epoch < terms.Epoch;

    public int Count => Last.CountAt(ExpiryTime);

    /// <summary>
    /// The current time for the purpose of expiring the retry log's notes and segments. It is 0 for about five minutes
    /// after a clock jump, so that none expires early (rule R150).
    /// </summary>
    public long ExpiryTime
    {
        get
        {
            var earliest = steps.EarliestWithoutDowntime(RetryNote.Window);
            return steps.HasSteppedWithin(RetryNote.Window + AgeSlack) ? 0 : earliest;
        }
    }

    /// <summary>The number of retries that this node has rejected because the retry log had no room.</summary>
    public long Refused => Interlocked.Read(ref _refused);

    /// <summary>
    /// A warning for the node's status and log output; null while at least half of the capacity for bulk retries is
    /// free.
    /// </summary>
    public string? Problem => Count is var count && count > RetryLog.BulkCapacity / 2
        ? $"clients have retried {count:N0} changes within five minutes, and retries are refused once that number "
            + $"reaches {RetryLog.BulkCapacity:N0}"
        : null;

    /// <summary>
    /// The operations that are waiting for a newer copy of the retry log. Those that only need to read the log have
    /// their own queue, so they never wait for a write.
    /// </summary>
    public Lanes<bool, Waiter> Waiting { get; } = new();

    /// <summary>The refusal of a retry for which the retry log has no room.</summary>
    public Outcome Full => new Outcome.NotApplied(
        (Problem is null ? "The disks were full." : $"Clients have retried {Count:N0} changes within five minutes.")
        + " This retry was not applied, but its first attempt may still be: retry later.")
    { Cause = Cause.RetryLogIsFull };

    /// <summary>Counts the result of a request if it is <see cref="Full"/>, and returns it.</summary>
    public Outcome Counted(Outcome result)
    {
        if (result is Outcome.NotApplied { Cause: Cause.RetryLogIsFull }) Interlocked.Increment(ref _refused);
        return result;
    }

    /// <summary>
    /// Caches a version of the retry log, unless a newer one is cached. Either way, the cache's age then counts from
    /// the later of the two reads.
    /// </summary>
    /// <param name="readAt">When the read of the log began, on <see cref="OperationClock.Now"/>.</param>
    public void Keep(RetryLog log, long readAt)
    {
        lock (_gate)
            _copy = new(
                log.Version.Revision > Last.Version.Revision ? log : Last, Math.Max(readAt, _copy.ReadAt ?? readAt));
    }

    public void ForgetExpired()
    {
        var earliest = ExpiryTime;
        var latest = storeTime.Median.Latest;
        lock (_gate) _copy = _copy with { Log = Last.Trimmed(earliest, latest) };
    }

    /// <summary>
    /// Sets <see cref="Change.FirstSentAfter"/> of a newly arrived retry from its age, by the clocks of a majority
    /// (rule R60). A margin for network delay is subtracted, unless the client says when a node received the first
    /// attempt, and the age agrees with that.
    /// </summary>
    public Change WithSentAfter(Change change, Arrival arrival)
    {
        if (change.RepeatAge == TimeSpan.Zero) return change;
        var age = (arrival.AgeOf(change, storeTime) + pauses.Stall).WholeMilliseconds() + AgeSlack;
        var now = steps.EarliestWithoutDowntime(age);

        // The first attempt had been sent by this time. A later reported time of receipt is ignored: it may belong to a
        // duplicate that a proxy sent after the original was applied.
        var sentBy = now - (age - AgeSlack);
        var reported = change.FirstReceived.Milliseconds;
        var received = reported > sentBy + ClockSlack ? 0 : Math.Min(reported, sentBy);

        // After a clock jump forward, the computed time would be later than the time with which the first attempt was
        // recorded, so a search would miss that attempt (rule R148).
        var isUndatable = MayOutliveTombstone(age) || steps.HasSteppedWithin(age);
        var sentAfter = isUndatable ? 0 : Math.Max(now - age, received - ClockSlack);
        return change with { FirstSentAfter = sentAfter > 0 ? new(sentAfter) : Change.SentLongAgo };
    }

    /// <summary>
    /// Looks up an attempt in the retry log, and returns it with the log's version and first-attempt time. If the log
    /// lists a retry, even a first attempt is treated as a retry, because the other attempt may have been applied
    /// (rule R105).
    /// </summary>
    public ChangeAttempt LookUp(RetryLog log, ChangeAttempt attempt)
    {
        attempt = WithoutDoubtfulDate(attempt);
        var own = attempt.Change.FirstSentAfter;
        var noted = log.FirstSentAfter(attempt.Change);
        // Every other attempt searches back at least to the time in the log. Recording this attempt no earlier than
        // that time ensures that they find it, whatever the clocks do (rule R150).
        if (noted.Milliseconds > attempt.LastSentBy.Milliseconds) attempt = attempt with { LastSentBy = noted };
        if (!noted.IsNone && MayOutliveTombstone(storeTime.Median.Latest - noted.Milliseconds))
            noted = Change.SentLongAgo;
        // After a clock jump backward, a logged retry looks younger than it is, and the tombstone that held its id may
        // already be erased.
        if (own.IsNone && !noted.IsNone && steps.HasSteppedWithin(2 * RetryNote.Window)) noted = Change.SentLongAgo;
        var isEarlier = !noted.IsNone && (own.IsNone || noted.Milliseconds < own.Milliseconds);
        return (isEarlier ? Redated(attempt, noted) : attempt) with { Log = log.Version };
    }

    /// <summary>
    /// Whether a clock jump makes a retry's <see cref="Change.FirstSentAfter"/> unreliable (rule R148). After a jump
    /// back, another attempt is recorded with an earlier time, and would seem to be ruled out. The node that computed
    /// the time may also have missed a jump.
    /// </summary>
    public bool MayBeMisdated(Change change)
    {
        if (!change.IsRetry || change.FirstSentAfter == Change.SentLongAgo) return false;
        var now = storeTime.Median;
        var date = change.FirstSentAfter.Milliseconds;
        return date > now.Latest || MayHaveStepped(Math.Max(now.Earliest - date - AgeSlack, timing.Operation));
    }

    /// <summary>Returns the change with its first attempt dated long ago, if it <see cref="MayBeMisdated"/>.</summary>
    public Change WithoutDoubtfulDate(Change change) =>
        MayBeMisdated(change) ? change with { FirstSentAfter = Change.SentLongAgo } : change;

    /// <inheritdoc cref="WithoutDoubtfulDate(Change)"/>
    public ChangeAttempt WithoutDoubtfulDate(ChangeAttempt attempt) =>
        MayBeMisdated(attempt.Change) ? Redated(attempt, Change.SentLongAgo) : attempt;

    /// <summary>
    /// Whether the store's time has jumped within the given milliseconds, plus a margin for nodes that saw the jump
    /// later.
    /// </summary>
    public bool MayHaveStepped(long milliseconds) => steps.HasSteppedWithin(milliseconds + AgeSlack);

    /// <summary>
    /// Whether a first attempt of this age is so old that a tombstone holding its id may be erased before the retry is
    /// decided. Allows for the time that the retry may still wait for its key.
    /// </summary>
    private bool MayOutliveTombstone(long age) => age + timing.Operation >= timing.Grace;

    /// <summary>
    /// Moves the time of the first attempt back. Earlier searches stopped at the old time, so their result is
    /// discarded.
    /// </summary>
    private static ChangeAttempt Redated(ChangeAttempt attempt, UnixTime firstSentAfter) =>
        attempt with { Change = attempt.Change with { FirstSentAfter = firstSentAfter }, AbsentUpTo = 0 };

    /// <summary>A version of the log, with the time at which its read began.</summary>
    /// <param name="ReadAt">Null if the log was never read.</param>
    private sealed record Copy(RetryLog Log, long? ReadAt);

    /// <summary>What a waiting operation requires of the next version of the log.</summary>
    /// <param name="Changes">The changes whose retries the log must list, if it has room.</param>
    /// <param name="Epoch">The clear epoch that the log must have reached.</param>
    /// <param name="Route">How the log is written; null: by a proposer of this node.</param>
    public sealed record Need(Change[] Changes, long Epoch, ChangeRoute? Route = null);

    public sealed class Waiter(Need need)
        : TaskCompletionSource<RetryLog?>(TaskCreationOptions.RunContinuationsAsynchronously), IWaiter
    {
        public Need Need => need;
    }
}

/// <summary>Delivers a change to a proposer of its key, and returns the result.</summary>
internal delegate Task<Outcome> ChangeRoute(Key key, Change change, Deadline deadline);
