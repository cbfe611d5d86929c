namespace OrleansKv.Replication.SlowNodes;

/// <summary>
/// Decides from a series of samples whether one delay, such as the time that a peer takes to answer, is much longer
/// than at a majority of the nodes. It marks a node as slow quickly, and clears the mark slowly. Time is counted in
/// sampling intervals, of half a second by default.
/// </summary>
/// <param name="minimum">Delays up to this many microseconds are never worth moving keys for.</param>
internal sealed class DelayJudge(long minimum)
{
    /// <summary>
    /// A sample is slow if it exceeds the majority's delay by this factor. Mere load delays all nodes about equally.
    /// </summary>
    private const int Factor = 4;

    /// <summary>The number of samples that are judged together.</summary>
    private const int Window = 10;

    /// <summary>
    /// How many slow samples in the window mark a node as slow. A single pause of a process yields at most four.
    /// </summary>
    private const int ToConvict = 5;

    /// <summary>
    /// How many slow samples in a row mark a node as slow although the judging node is saturated. Overload makes queues
    /// come and go, whereas a slow link or a throttled process delays every sample.
    /// </summary>
    private const int ToConvictWhenSaturated = 30;

    /// <summary>
    /// How many samples in the window must exceed half the slow threshold for a node to stay marked as slow. With the
    /// full threshold, the verdict would flap.
    /// </summary>
    private const int ToUphold = 3;

    /// <summary>
    /// How many healthy intervals it takes until a node no longer counts as slow. The number doubles with each relapse,
    /// because a node may look healthy only as long as it owns no keys.
    /// </summary>
    private const int FirstProbation = 20;
    private const int LongestProbation = 32 * FirstProbation;

    /// <summary>Healthy intervals after which becoming slow again no longer counts as a relapse.</summary>
    private const int Memory = 2 * LongestProbation;

    /// <summary>The latest samples, each as a multiple of the longest delay that was acceptable at its time.</summary>
    private readonly Queue<double> _ratios = new();
    private int _probation;
    private long _healthyFor = Memory;
    private long _unsampledFor;
    private long _slowInARow;

    public bool IsSlow => _healthyFor < _probation;

    /// <summary>Whether the node is marked as slow, and recent samples still confirm that.</summary>
    public bool IsAcute => IsSlow && _healthyFor < Window / 2;

    /// <summary>Whether nothing was measured for a whole window.</summary>
    public bool IsIdle => _unsampledFor >= Window;

    /// <summary>Adds a sample and updates the verdict. Called once in each interval.</summary>
    /// <param name="delay">In microseconds; null if there was nothing to measure.</param>
    /// <param name="ofMajority">
    /// The longest delay in the fastest majority; null if too few nodes are left to form one.
    /// </param>
    /// <param name="explained">The part of the delay that the load explains.</param>
    /// <param name="isSaturated">Whether the judging node is short of CPU, or the judged one is flooded.</param>
    public void Add(long? delay, long? ofMajority, long explained = 0, bool isSaturated = false)
    {
        _healthyFor++;
        _unsampledFor = delay is null ? _unsampledFor + 1 : 0;
        if (delay is not { } sample || ofMajority is not { } usual) return;
        var ratio = (sample - explained) / Math.Max(minimum, (double)Factor * usual);
        if (_ratios.Count == Window) _ratios.Dequeue();
        _slowInARow = ratio > 1 ? _slowInARow + 1 : 0;

        // When all nodes are near their limit, the first to reach it gets the whole queue, and moving its keys would
        // only overload the next. So such a sample can uphold a verdict, but does not count toward a new one.
        _ratios.Enqueue(isSaturated ? Math.Min(ratio, 1) : ratio);

        if (IsSlow)
        {
            if (_ratios.Count(earlier => earlier > 0.5) >= ToUphold) _healthyFor = 0;
        }
        else if (_slowInARow >= ToConvictWhenSaturated
            || (ratio > 1 && _ratios.Count(earlier => earlier > 1) >= ToConvict))
        {
            _probation = _healthyFor >= Memory ? FirstProbation : Math.Min(2 * _probation, LongestProbation);
            _healthyFor = 0;
        }
    }
}
