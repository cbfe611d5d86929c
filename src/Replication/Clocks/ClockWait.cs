namespace OrleansKv.Replication.Clocks;

/// <summary>Waits until the store's time, on which the clocks of a majority agree, is known.</summary>
internal sealed class ClockWait(
    StoreTime storeTime, ClockAgreement agreement, OperationClock clock, Func<bool> lacksMajority)
{
    /// <summary>Milliseconds between two checks of the clocks.</summary>
    private const int ClockPause = 10;
    private const int MajorityTimeout = 80;

    /// <summary>
    /// Waits until the store's time is known, and returns its upper bound (rules R47 and R60). After the node connects,
    /// or its clock is set, that takes one ping answered by a majority.
    /// </summary>
    /// <returns>Null if it is not known in time, or no majority is reachable.</returns>
    public async ValueTask<long?> UntilKnownAsync(Deadline deadline)
    {
        for (var waited = 0; ; waited += ClockPause)
        {
            var median = storeTime.Median;
            // If only two clocks are known and they disagree, the faster one would win. So wait for a third. If its
            // node seems to be up, keep waiting even if the change then times out.
            var isWorthAWait = median.IsKnown && agreement.AwaitsAnotherClock(median)
                && clock.Until(deadline) > clock.Timing.Operation / 2;
            var awaitsThird = isWorthAWait || (median.IsKnown && agreement.IsPremature(median));
            if (!awaitsThird && median is { IsKnown: true, Latest: var now }) return now;
            if (clock.Until(deadline) <= ClockPause) return null;
            if (waited >= MajorityTimeout && lacksMajority()) return null;
            await Task.Delay(TimeSpan.FromMilliseconds(ClockPause), clock.Time);
        }
    }
}
