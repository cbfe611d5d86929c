using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;
using OrleansKv.Replication.Diagnostics;

namespace OrleansKv.Replication.Replicas;

/// <summary>
/// Times a replica's commits, and logs slow ones at most once a second. While a commit is stuck, the disk counts as
/// hung, and the node asks its peers to take over its keys.
/// </summary>
/// <param name="patience">How long a commit may run before the disk is considered to hang.</param>
internal sealed class CommitMonitor(NodeId node, TimeProvider time, TimeSpan patience, ILogger log)
{
    /// <summary>
    /// The duration from which a commit counts as slow. A sync on a healthy disk takes a few milliseconds; etcd warns
    /// at the same threshold.
    /// </summary>
    internal static readonly TimeSpan Slow = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private volatile CommitMetrics? _metrics;
    private long _began;
    private int _count;
    private TimeSpan _longest;
    private bool _isHangLogged;
    private readonly Queue<SlowCommits> _lastMinute = [];

    /// <summary>The metrics to which commits are reported; null if metrics are off.</summary>
    public CommitMetrics? Metrics
    {
        set => _metrics = value;
    }

    /// <summary>How long the latest commits took.</summary>
    public RecentDurations Durations { get; } = new(capacity: 3);

    /// <summary>How long the commit in progress has been running, if the disk hangs; otherwise null.</summary>
    public TimeSpan? HangsFor
    {
        get
        {
            var began = Volatile.Read(ref _began);
            return began != 0 && time.GetElapsedTime(began) is var running && running >= patience ? running : null;
        }
    }

    /// <summary>How many commits of the last minute were slow, and the longest of them.</summary>
    public (int Count, TimeSpan Longest) Recent
    {
        get
        {
            lock (_gate)
            {
                while (_lastMinute.TryPeek(out var oldest) && time.GetElapsedTime(oldest.At) > Minute)
                    _lastMinute.Dequeue();
                return _lastMinute.Count == 0
                    ? default
                    : (_lastMinute.Sum(second => second.Count), _lastMinute.Max(second => second.Longest));
            }
        }
    }

    /// <summary>Runs a commit and records its duration. Called on the writer thread.</summary>
    public void Run<T>(Action<T> commit, T state)
    {
        var began = time.GetTimestamp();
        Volatile.Write(ref _began, began);
        commit(state);
        Volatile.Write(ref _began, 0);
        var took = time.GetElapsedTime(began);
        Durations.Add(took);
        _metrics?.Committed(took);
        if (took < Slow) return;
        lock (_gate)
        {
            _count++;
            _longest = took > _longest ? took : _longest;
        }
    }

    /// <summary>Records how many requests were answered after one commit.</summary>
    public void Answered(int requests) => _metrics?.Answered(requests);

    /// <summary>
    /// Logs the slow commits since the last call, and logs a hanging disk once per hang. Called once a second.
    /// </summary>
    public void Report()
    {
        int count;
        TimeSpan longest;
        lock (_gate)
        {
            count = _count;
            longest = _longest;
            _count = 0;
            _longest = TimeSpan.Zero;
        }
        if (count > 0)
        {
            lock (_gate) _lastMinute.Enqueue(new(time.GetTimestamp(), count, longest));
            Log.CommitsSlow(log, node, count, (long)Slow.TotalMilliseconds, (long)longest.TotalMilliseconds);
        }
        var hangs = HangsFor;
        if (hangs is { } since && !_isHangLogged) Log.DiskHangs(log, node, since.TotalSeconds);
        _isHangLogged = hangs is not null;
    }

    /// <summary>The slow commits of one second.</summary>
    private readonly record struct SlowCommits(long At, int Count, TimeSpan Longest);
}

/// <summary>Histograms of the duration and size of a replica's commits. Only the writer thread uses them.</summary>
internal sealed class CommitMetrics(Meter meter)
{
    private static readonly InstrumentAdvice<double> Times = new()
    {
        HistogramBucketBoundaries =
            [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5],
    };

    private static readonly InstrumentAdvice<long> Sizes = new()
    {
        HistogramBucketBoundaries = [1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024, 2048, 4096],
    };

    private readonly Histogram<double> _duration = meter.CreateHistogram(
        "orleanskv.commit.duration", "s", "Duration of commits, the sync included.", advice: Times);

    private readonly Histogram<double> _sync = meter.CreateHistogram(
        "orleanskv.sync.duration", "s", "Duration of writing and syncing a commit.", advice: Times);

    private readonly Histogram<long> _requests = meter.CreateHistogram(
        "orleanskv.commit.requests", "{request}", "Requests that were answered after one commit.", advice: Sizes);

    public void Committed(TimeSpan took) => _duration.Record(took.TotalSeconds);

    public void Synced(TimeSpan took) => _sync.Record(took.TotalSeconds);

    public void Answered(int requests) => _requests.Record(requests);
}
