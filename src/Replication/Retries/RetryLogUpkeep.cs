using Microsoft.Extensions.Logging;
using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Retries;

/// <summary>Records clears in the retry log, maintains this node's copy, and warns when the log fills.</summary>
internal sealed class RetryLogUpkeep(
    NodeId self, INodeState role, OperationClock clock, ClockAgreement agreement, RetryLogCopy retryLog,
    RetryLogRounds logRounds, Replica replica, ILogger log)
{
    private readonly LogThrottle _warnings = new(clock.Time);

    /// <summary>
    /// Whether the retry log has segments that this node has not read. They are read early, so that the next write does
    /// not have to wait for them.
    /// </summary>
    private bool LacksSegments => replica.TryReadRow(RetryLogPage.Key, out var row) && row?.Entry is { } head
        && RetryLogPage.Of(head.Value, head.Revision).Previous > retryLog.Last.Version.Revision;

    /// <summary>
    /// Refreshes this node's copy of the retry log if needed, and drops expired retries. Called once a second: the
    /// sooner a clear is recorded, the fewer retries it leaves in doubt.
    /// </summary>
    public void Tick()
    {
        var copy = retryLog;
        var isClearAhead = agreement.CorrectionOf(copy.Last.Version.ClearedBy.Milliseconds) is not null;
        if ((copy.LacksClear || isClearAhead || LacksSegments) && role.HasVote)
            _ = logRounds.ReadAsync(clock.Deadline);
        copy.ForgetExpired();
        if (copy.Problem is { } problem && _warnings.IsDue(ProblemCodes.ManyRetries))
            Log.ManyRetries(log, self, problem, copy.Refused);
    }
}
