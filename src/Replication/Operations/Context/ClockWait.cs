namespace OrleansKv.Replication.Operations.Context;

/// <summary>Waits until the store's time, on which the clocks of a majority agree, is known.</summary>
internal static class ClockWait
{
    /// <summary>Milliseconds between two checks of the clocks.</summary>
    private const int ClockPause = 10;
    private const int MajorityTimeout = 80;

    /// <summary>
    /// Waits until the store's time is known, and returns its upper bound (rules R47 and R60). After the node connects,
    /// or its clock is set, that takes one ping answered by a majority.
    /// </summary>
    /// <returns>Null if it is not known in time, or no majority is reachable.</returns>
    public static async ValueTask<long?> WaitForClocksAsync(this ClusterContext cluster, Deadline deadline)
    {
        for (var waited = 0; ; waited += ClockPause)
        {
            var median = cluster.StoreTime.Median;
            // If only two clocks are known and they disagree, the faster one would win. So wait for a third. If its
            // node seems to be up, keep waiting even if the change then times out.
            var isWorthAWait = median.IsKnown && cluster.Agreement.AwaitsAnotherClock(median)
                && cluster.Clock.Until(deadline) > cluster.Timing.Operation / 2;
            var awaitsThird = isWorthAWait || (median.IsKnown && cluster.Agreement.IsPremature(median));
            if (!awaitsThird && median is { IsKnown: true, Latest: var now }) return now;
            if (cluster.Clock.Until(deadline) <= ClockPause) return null;
            if (waited >= MajorityTimeout && cluster.Replicas.LacksMajority) return null;
            await Task.Delay(TimeSpan.FromMilliseconds(ClockPause), cluster.Time);
        }
    }

    /// <summary>
    /// Sets <see cref="Change.FirstSentAfter"/> of a retry from its age (rule R60). It first waits until the store's
    /// time is known, or every retry would count as very old just after this node's clock was set.
    /// </summary>
    public static async ValueTask<Change> DateAsync(
        this ClusterContext cluster, Change change, Arrival arrival, Deadline deadline)
    {
        if (change.RepeatAge == TimeSpan.Zero) return change;
        await cluster.WaitForClocksAsync(deadline);
        return cluster.RetryLog.WithSentAfter(change, arrival);
    }

    /// <summary>Dates a transaction, and each of the requests that it combines.</summary>
    /// <returns>Null if the store's time is not known in time.</returns>
    public static async ValueTask<TransactionPlan?> DateAsync(
        this ClusterContext cluster, TransactionPlan plan, Arrival arrival, Deadline deadline)
    {
        if (plan.Identity.RepeatAge == TimeSpan.Zero && plan.Requests.Count == 0) return plan;
        if (await cluster.WaitForClocksAsync(deadline) is null) return null;
        return plan with
        {
            Identity = cluster.RetryLog.WithSentAfter(plan.Identity, arrival),
            Requests =
                [.. plan.Requests.Select(one => one with { Change = cluster.RetryLog.WithSentAfter(one.Change, one.Arrival) })],
        };
    }
}
