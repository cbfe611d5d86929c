namespace OrleansKv.Replication.SlowNodes;

/// <summary>
/// Decides from a series of samples whether one delay, such as the time that a peer takes to answer, is much longer
/// than at a majority of the nodes. It accuses quickly and acquits slowly. Time is counted in sampling intervals, of
/// half a second by default.
/// </summary>
/// <param name="minimum">Delays up to this many microseconds are never worth moving keys for.</param>
internal sealed class DelayJudge(long minimum)
{
    /// <summary>By how much a slow sample exceeds that of the majority. Load delays all nodes about equally.</summary>
    private const int Factor = 4;

    /// <summary>The number of samples that are judged together.</summary>
    private const int Window = 10;

    /// <summary>Slow samples that convict. One pause yields at most four before and after it is suspected.</summary>
    private const int ToConvict = 5;

    /// <summary>
    /// Samples that keep a conviction up. Half the delay is enough for these, or the verdict would flap.
    /// </summary>
    private const int ToUphold = 3;

    /// <summary>
    /// Healthy intervals before an acquittal. They double with each relapse, because a node may look healthy only as
    /// long as it has no keys.
    /// </summary>
    private const int FirstProbation = 20;
    private const int LongestProbation = 32 * FirstProbation;

    /// <summary>Healthy intervals after which earlier convictions are forgotten.</summary>
    private const int Memory = 2 * LongestProbation;

    /// <summary>The latest samples, each as a multiple of the longest delay that was acceptable at its time.</summary>
    private readonly Queue<double> _ratios = new();
    private int _probation;
    private long _healthyFor = Memory;
    private long _unsampledFor;

    public bool IsSlow => _healthyFor < _probation;

    /// <summary>Whether the samples of the last intervals still support the conviction.</summary>
    public bool IsAcute => IsSlow && _healthyFor < Window / 2;

    /// <summary>Whether nothing was measured for a whole window.</summary>
    public bool IsIdle => _unsampledFor >= Window;

    /// <summary>Called once in each interval.</summary>
    /// <param name="delay">In microseconds; null if there was nothing to measure.</param>
    /// <param name="ofMajority">
    /// The delay within which a majority stays; null if too few nodes are left to tell.
    /// </param>
    public void Add(long? delay, long? ofMajority)
    {
        _healthyFor++;
        _unsampledFor = delay is null ? _unsampledFor + 1 : 0;
        if (delay is not { } sample || ofMajority is not { } usual) return;
        var ratio = sample / Math.Max(minimum, (double)Factor * usual);
        if (_ratios.Count == Window) _ratios.Dequeue();
        _ratios.Enqueue(ratio);

        if (IsSlow)
        {
            if (_ratios.Count(earlier => earlier > 0.5) >= ToUphold) _healthyFor = 0;
        }
        else if (ratio > 1 && _ratios.Count(earlier => earlier > 1) >= ToConvict)
        {
            _probation = _healthyFor >= Memory ? FirstProbation : Math.Min(2 * _probation, LongestProbation);
            _healthyFor = 0;
        }
    }
}
