using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;

namespace OrleansKv.Replication.Retries;

/// <summary>
/// Works out when the first attempt of a retry was sent, by the clocks of a majority (rule R60). A search for that
/// attempt must reach back to this time. In doubt, as after a clock jump, the attempt is dated long ago.
/// </summary>
internal sealed class RetryDates(
    StoreTime storeTime, ClockSteps steps, ClockAgreement agreement, ClockWait clockWait, PauseDetector pauses,
    ReplicationTiming timing) : IProposerClock
{
    /// <summary>
    /// The safety margin, in milliseconds, that is added to a retry's age: 5 s for the request to travel from the
    /// client to this node, and 1 s by which the store's time may be set back meanwhile.
    /// </summary>
    public const long AgeSlack = 5000 + ClockSlack;
    private const long ClockSlack = 1000;

    bool IProposerClock.HasWatchedAllClocks => agreement.HasWatchedAllClocks;

    /// <summary>
    /// Sets <see cref="Change.FirstSentAfter"/> of a retry from its age (rule R60). It first waits until the store's
    /// time is known, or every retry would count as very old just after this node's clock was set.
    /// </summary>
    public async ValueTask<Change> DateAsync(Change change, Arrival arrival, Deadline deadline)
    {
        if (change.RepeatAge == TimeSpan.Zero) return change;
        await clockWait.UntilKnownAsync(deadline);
        return WithSentAfter(change, arrival);
    }

    /// <summary>Dates the changes of one batch.</summary>
    public async ValueTask<Change[]> DateAllAsync(IEnumerable<Change> changes, Arrival arrival, Deadline deadline)
    {
        await clockWait.UntilKnownAsync(deadline);
        return [.. changes.Select(change => WithSentAfter(change, arrival))];
    }

    /// <summary>Dates a transaction, and each of the requests that it combines.</summary>
    /// <returns>Null if the store's time is not known in time.</returns>
    public async ValueTask<TransactionPlan?> DateTransactionAsync(
        TransactionPlan plan, Arrival arrival, Deadline deadline)
    {
        if (plan.Identity.RepeatAge == TimeSpan.Zero && plan.Requests.Count == 0) return plan;
        if (await clockWait.UntilKnownAsync(deadline) is null) return null;
        return plan with
        {
            Identity = WithSentAfter(plan.Identity, arrival),
            Requests =
                [.. plan.Requests.Select(one => one with { Change = WithSentAfter(one.Change, one.Arrival) })],
        };
    }

    /// <summary>
    /// Sets <see cref="Change.FirstSentAfter"/> of a retry from its age, by the clocks of a majority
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

    long? IProposerClock.CorrectionOf(long stored) => agreement.CorrectionOf(stored);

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
}
