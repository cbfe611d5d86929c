using System.Globalization;
using Microsoft.Extensions.Logging;
using OrleansKv.Consensus;
using OrleansKv.Replication.Diagnostics;

namespace OrleansKv.Replication.Clocks;

/// <summary>Finds clocks that are off, for the log and the status (rule R49).</summary>
internal sealed class ClockCheck(NodeId self, StoreTime time, ILogger log)
{
    /// <summary>Milliseconds by which clocks may differ. NTP keeps them within a few.</summary>
    internal const long Tolerance = 1000;

    private bool _isLogged;

    /// <summary>
    /// Adds the offset of each reachable node, and what is wrong with the clocks unless there is another problem.
    /// </summary>
    public ClusterStatus AddTo(ClusterStatus status)
    {
        var offsets = Offsets().ToDictionary(o => o.Node.ToString(), o => o.Lead / 1000.0);
        return status.OrProblem(ProblemCodes.ClocksDiffer, Find()?.Text) with
        {
            Nodes = [.. status.Nodes.Select(node => node with
            {
                ClockOffsetSeconds = offsets.TryGetValue(node.Node, out var seconds) ? seconds : null,
            })],
        };
    }

    /// <summary>
    /// Logs when this node's clock starts to be off, and when it is right again. If too many clocks differ to tell
    /// which is wrong, every node logs it. Called every second.
    /// </summary>
    public void Report()
    {
        if (IsMeasuring) return;
        var found = Find();
        var concerns = found is { } problem && (problem.IsAlarm || problem.Nodes.Contains(self));
        if (concerns == _isLogged) return;
        _isLogged = concerns;
        if (concerns) Log.ClockOff(log, self, found!.Text);
        else Log.ClockRight(log, self);
    }

    /// <param name="milliseconds">The size of the jump in the store's time; negative if it jumped back.</param>
    public void ReportStep(long milliseconds) =>
        Log.TimeStepped(log, self, Seconds(milliseconds), milliseconds > 0 ? "forward" : "back");

    /// <summary>
    /// Whether a reachable voter's clock is unknown, as it is until the next ping after this node starts or its clock
    /// is set.
    /// </summary>
    private bool IsMeasuring => time.Voters.Any(voter => voter.IsReachable && voter.Clock is { IsKnown: false });

    private Finding? Find()
    {
        if (IsMeasuring) return null;
        var offsets = Offsets();
        var off = offsets.Where(o => Math.Abs(o.Lead) > Tolerance).ToArray();
        if (off.Length > time.Voters.Length - Quorum.MajorityOf(time.Voters.Length))
            return Alarm(
                $"the clocks of {string.Join(" and ", off.Select(o => o.Node))} differ from each other and from the"
                + " rest",
                off);
        if (off is [var one, ..])
            return new(
                $"the clock of {one.Node} is {Seconds(one.Lead)} s {(one.Lead > 0 ? "ahead of" : "behind")} the clocks"
                + " of the other nodes: synchronize it, for example by NTP. Keys expire by the other clocks",
                [.. off.Select(o => o.Node)], IsAlarm: false);
        var median = time.Median;
        if (offsets.Length < 2 || median.Latest - median.Earliest <= Tolerance) return null;
        // With only two clocks there is no median, so nothing shows which one is wrong.
        var (fast, slow) = (offsets.MaxBy(o => o.Clock.Earliest), offsets.MinBy(o => o.Clock.Latest));
        return fast.Clock.Earliest - slow.Clock.Latest is > Tolerance and var apart
            ? Alarm($"the clock of {fast.Node} is {Seconds(apart)} s ahead of that of {slow.Node}", [fast, slow])
            : null;
    }

    private static Finding Alarm(string what, Offset[] off) => new(
        $"{what}, and no majority agrees on the time: synchronize the clocks, for example by NTP. Until then keys"
        + " may not expire on time",
        [.. off.Select(o => o.Node)], IsAlarm: true);

    private static string Seconds(long milliseconds) =>
        (Math.Abs(milliseconds) / 1000.0).ToString("N1", CultureInfo.InvariantCulture);

    private Offset[] Offsets()
    {
        var (median, own) = (time.Median, time.OwnUnixNow);
        return
        [
            .. time.Voters
                .Where(voter => voter.IsReachable)
                .Select(voter => (voter.Node, Clock: voter.Clock ?? new ClockReading(own, own)))
                .Where(node => node.Clock.IsKnown)
                .Select(node => new Offset(node.Node, node.Clock, Lead(node.Clock, median))),
        ];
    }

    private static long Lead(ClockReading clock, ClockReading median)
    {
        if (clock.Earliest > median.Latest) return clock.Earliest - median.Latest;
        return clock.Latest < median.Earliest ? clock.Latest - median.Earliest : 0;
    }

    private readonly record struct Offset(NodeId Node, ClockReading Clock, long Lead);

    /// <param name="IsAlarm">Whether no majority agrees on the time, so that keys may expire early or late.</param>
    private sealed record Finding(string Text, NodeId[] Nodes, bool IsAlarm);
}
