using Microsoft.Extensions.Logging;
using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.SlowNodes;

/// <summary>
/// Samples how quickly the peers answer and how quickly this node's disk works, reports that to the peers, and keeps
/// the <see cref="SlowVerdict"/> current (rule R157). Its intervals and limits scale with <c>timing.suspicion</c>.
/// </summary>
/// <param name="isFilling">Whether this node's disk is new, and is still copying the keys.</param>
/// <param name="sampleSaturation">Whether this node has been short of CPU since the last call.</param>
internal sealed class SlowNodeDetector(
    ReplicaSet replicas, OperationClock clock, PeerLinks links, Replica replica, CommitMonitor commits,
    Func<bool> isFilling, Func<bool> sampleSaturation, ILogger log)
{
    /// <summary>
    /// The longest ping delay that never counts as slow, in thousandths of <c>timing.suspicion</c> (milliseconds by
    /// default). The next constant is the same limit for disk reads.
    /// </summary>
    private const long HarmlessAnswer = 50;
    private const long HarmlessRead = 5;

    /// <summary>The ping delay that load no longer excuses, in thousandths of <c>timing.suspicion</c>.</summary>
    private const long InexcusableAnswer = 750;

    /// <summary>
    /// The longest disk commit that never counts as slow, in thousandths of <c>timing.suspicion</c>. It is high because
    /// an owner does not wait for its own commits; they matter only once its rows are far behind.
    /// </summary>
    private const long HarmlessCommit = 500;

    /// <summary>
    /// The latency assumed for a peer's idle disk, in microseconds: that of a slow network volume. Otherwise the only
    /// node that is reading could lose its keys to peers whose disks are no faster.
    /// </summary>
    private const long AssumedDiskDelay = 12_500;

    /// <summary>
    /// For how many sampling intervals a peer must lack a majority to count as cut off. A starting peer lacks one
    /// briefly.
    /// </summary>
    private const int CutOffAfter = 3;

    /// <summary>
    /// Sampling intervals after which a scan counts as a hung read. Without clients, only scans read the disk.
    /// </summary>
    private const int ScanHangsAfter = 20;

    /// <summary>
    /// The number of pending requests to peers that indicates a flood of calls. The next constant is the number of
    /// sampling intervals for which a flood is remembered.
    /// </summary>
    private const int Backlog = 192;
    private const int BacklogMemory = 10;

    /// <summary>The lock for the judges and the verdict.</summary>
    private readonly Lock _gate = new();
    private readonly Dictionary<NodeId, DelayJudge> _answers = [];
    private readonly DelayJudge _reads = new(HarmlessRead * clock.Timing.Suspicion);
    private readonly DelayJudge _commits = new(HarmlessCommit * clock.Timing.Suspicion);

    /// <summary>For each peer, the intervals in a row in which it has reported that it lacks a majority.</summary>
    private readonly Dictionary<NodeId, long> _withoutMajority = [];
    private volatile SpeedReport _report = new();

    /// <summary>The microseconds of delay that large values explain in this interval.</summary>
    private long _explained;
    private long _sinceBacklog = BacklogMemory;

    /// <summary>The speed measurements that this node sends to its peers.</summary>
    public SpeedReport Report => _report with { LacksMajority = replicas.LacksMajority };

    /// <summary>The time between two samples. Even an idle link is pinged that often.</summary>
    private TimeSpan Interval => TimeSpan.FromMilliseconds(clock.Timing.Suspicion / 2);

    private IEnumerable<PeerLink> VotingPeers =>
        links.All.Where(link => link.IsVoting && replicas.Quorum.Members.Contains(link.Node));

    public async Task RunAsync(CancellationToken cancellation)
    {
        while (!cancellation.IsCancellationRequested)
        {
            lock (_gate) Sample();
            UpdateVerdict();
            // Operations that were forwarded before the verdict would otherwise wait until their deadlines.
            foreach (var link in links.All.Where(replicas.Avoids)) link.AbandonForwarded(Interval);
            await clock.PauseAsync((int)Interval.TotalMilliseconds, cancellation);
        }
    }

    /// <summary>Recomputes the verdict from the latest reports. Called after each sample and each pong.</summary>
    public void UpdateVerdict()
    {
        lock (_gate)
        {
            var before = replicas.Slow;
            var verdict = Judge() with { CutOff = NodeSet.Of(VotingPeers.Where(IsCutOff).Select(link => link.Node)) };
            replicas.Verdict = verdict;
            foreach (var node in (verdict.Slow - before).ToArray())
                Log.NodeSlow(log, replicas.Self, node, verdict.Reasons[node]);
            foreach (var node in (before - verdict.Slow).ToArray()) Log.NodeNoLongerSlow(log, replicas.Self, node);
        }
    }

    private SlowVerdict Judge()
    {
        var reports = new Dictionary<NodeId, SpeedReport> { [replicas.Self] = _report };
        foreach (var link in VotingPeers)
        {
            if (link.Speed is not { } report) return SlowVerdict.None;
            reports[link.Node] = report;
        }
        return SlowVerdict.Of(reports, replicas.Quorum);
    }

    private bool IsCutOff(PeerLink link) =>
        link.Speed is { LacksMajority: true } && _withoutMajority.GetValueOrDefault(link.Node) >= CutOffAfter;

    private void Sample()
    {
        foreach (var link in links.All)
            _withoutMajority[link.Node] = link is { IsVoting: true, Speed.LacksMajority: true }
                ? _withoutMajority.GetValueOrDefault(link.Node) + 1
                : 0;

        _explained = replica.LargeTraffic.TakeExplainedDelay(max: 1000L * clock.Timing.Suspicion);

        // A read that hangs has no duration yet.
        var stuck = replica.Rows.Reads.LongestRunning;
        if (replica.Scans.LongestRunning is var scan && scan >= ScanHangsAfter * Interval) stuck = scan;
        var read = stuck >= Interval ? stuck : replica.Rows.Durations.TakeMedian();
        var isSaturated = sampleSaturation();
        _sinceBacklog = isSaturated && links.All.Sum(link => link.Pending) >= Backlog ? 0 : _sinceBacklog + 1;
        _report = new()
        {
            IsSwamped = isSaturated && _sinceBacklog < BacklogMemory,
            LatePeers = SampleAnswers(isSaturated),
            Reads = SampleDisk(_reads, read, report => report.Reads),
            Commits = SampleDisk(_commits, commits.Durations.TakeMedian(), report => report.Commits),
            Recovering = FindRecovering(),
        };
    }

    private NodeSet FindRecovering()
    {
        var peers = _answers.Where(peer => peer.Value is { IsSlow: true, IsAcute: false }).Select(peer => peer.Key);
        var isDiskRecovering = (_reads.IsSlow || _commits.IsSlow) && !_reads.IsAcute && !_commits.IsAcute;
        return NodeSet.Of(isDiskRecovering ? peers.Append(replicas.Self) : peers);
    }

    /// <returns>The peers that answer late.</returns>
    private NodeSet SampleAnswers(bool isSaturated)
    {
        var delays = new Dictionary<NodeId, long> { [replicas.Self] = 0 };
        foreach (var link in links.All)
        {
            var delay = link.Delays.TakeSample();
            // A silent peer owns no keys anyway, and filling a disk congests its links by design.
            if (link.IsVoting && !link.IsFilling && !isFilling()) delays[link.Node] = (long)delay.TotalMicroseconds;
            if (!_answers.ContainsKey(link.Node)) _answers[link.Node] = new(HarmlessAnswer * clock.Timing.Suspicion);
        }
        var swamped = NodeSet.Of(VotingPeers.Where(link => link.Speed is { IsSwamped: true })
            .Select(link => link.Node));
        foreach (var (peer, judge) in _answers)
        {
            long? delay = delays.TryGetValue(peer, out var known) ? known : null;
            var usual = OfMajority(delays, without: peer);

            // Ignore load if the peer is about to be suspected. Otherwise its keys would move at each loss of contact.
            if (delay >= InexcusableAnswer * clock.Timing.Suspicion) judge.Add(delay, usual);
            else judge.Add(delay, usual, _explained, isSaturated || swamped.Contains(peer));
        }
        return NodeSet.Of(_answers.Where(peer => peer.Value.IsSlow).Select(peer => peer.Key));
    }

    /// <param name="duration">Null if this node's disk has done nothing of that kind in this interval.</param>
    /// <param name="kind">Selects reads or commits.</param>
    private DiskSpeed SampleDisk(DelayJudge judge, TimeSpan? duration, Func<SpeedReport, DiskSpeed> kind)
    {
        var others = new Dictionary<NodeId, long>();
        foreach (var link in VotingPeers)
            if (link.Speed is { } report)
                others[link.Node] = kind(report).Microseconds is > 0 and var known ? known : AssumedDiskDelay;
        var own = (long?)duration?.TotalMicroseconds;
        judge.Add(own, OfMajority(others, without: replicas.Self), _explained);
        return new(judge.IsIdle ? 0 : own ?? kind(_report).Microseconds, judge.IsSlow);
    }

    /// <summary>The longest delay in the fastest majority: what operations would cost without the given node.</summary>
    /// <returns>Null if there is no majority without it.</returns>
    private long? OfMajority(Dictionary<NodeId, long> delays, NodeId without)
    {
        var fastest = default(NodeSet);
        foreach (var (node, delay) in delays.Where(node => node.Key != without).OrderBy(node => node.Value))
        {
            fastest = fastest.With(node);
            if (replicas.Quorum.IsMet(fastest)) return delay;
        }
        return null;
    }
}
