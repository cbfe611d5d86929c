using Microsoft.Extensions.Logging;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Operations;

namespace OrleansKv.Replication.Background;

/// <summary>Records clears in the retry log, frees its expired notes, and warns when it fills up.</summary>
internal sealed class RetryLogUpkeep(ClusterContext cluster, ILogger log)
{
    private readonly LogThrottle _warnings = new(cluster.Time);

    /// <summary>Called once a second: the sooner a clear is recorded, the fewer retries it leaves in doubt.</summary>
    public void Tick()
    {
        var copy = cluster.RetryLog;
        if (copy.LacksClear && cluster.Node.HasVote) _ = cluster.ReadRetryLogAsync(cluster.Clock.Deadline);
        copy.ForgetExpired();
        if (copy.Problem is { } problem && _warnings.IsDue(ProblemCodes.ManyRetries))
            Log.ManyRetries(log, cluster.Self, problem, copy.Refused);
    }
}
