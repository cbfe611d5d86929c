using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;

namespace OrleansKv.Replication.Retries;

/// <summary>
/// This node's cache of the cluster's <see cref="RetryLog"/> (rules R104 to R107). As long as no client retries,
/// changes consult only this cache.
/// </summary>
internal sealed class RetryLogCopy(
    ITermSource terms, OperationClock clock, StoreTime storeTime, ClockSteps steps)
{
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
        _copy is (var log, { } readAt) && clock.Now - readAt < clock.Timing.Grace / 2 ? log : null;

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
            return steps.HasSteppedWithin(RetryNote.Window + RetryDates.AgeSlack) ? 0 : earliest;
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
