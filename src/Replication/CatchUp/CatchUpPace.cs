namespace OrleansKv.Replication.CatchUp;

/// <summary>
/// Throttles catch-up and the filling of a new disk, so that they do not slow clients down. By default there are no
/// pauses on an idle replica, and longer ones the busier it is. The operator may set a fixed rate instead.
/// </summary>
/// <param name="recordsPerSecond">
/// The rate limit for all peers together; 0 for no limit, or null to adapt to the load.
/// </param>
/// <param name="served">Returns the number of client requests that the replica has served.</param>
internal sealed class CatchUpPace(int? recordsPerSecond, TimeProvider time, Func<long> served)
{
    /// <summary>Each full 16 KiB of a value counts as one more record.</summary>
    private const int RecordBytes = 16 * 1024;

    /// <summary>
    /// How many compared rows count as one fetched record. Comparing costs only a local lookup, while fetching costs a
    /// request and a commit.
    /// </summary>
    private const double RowsPerRecord = 16;

    /// <summary>
    /// The allowed burst, in seconds at the configured rate, so that a node that missed little is not delayed.
    /// </summary>
    private const double Burst = 1;

    /// <summary>
    /// The client requests per second at which a pause reaches its maximum: 25% of the duration of the preceding step.
    /// Short pauses suffice, because a step mostly waits in the same queues as the clients, and so already slows down
    /// on a busy machine.
    /// </summary>
    private const double BusyRate = 2000;
    private const double RestShare = 0.25;

    /// <summary>
    /// The cap on a step's duration when its pause is computed, in milliseconds. A longer step was waiting rather than
    /// working.
    /// </summary>
    private const int LongestStep = 250;

    private readonly Lock _gate = new();
    private double _debt; // seconds
    private long _paidAt = time.GetTimestamp();
    private long _bytes;

    /// <summary>Bytes of the values that were fetched since the start of the process.</summary>
    public long FetchedBytes => Volatile.Read(ref _bytes);

    /// <summary>The most records fetched per step: a tenth of the configured rate, or unlimited without one.</summary>
    public int StepRecords => recordsPerSecond is > 0 and var rate ? rate / 10 : int.MaxValue;

    /// <summary>Whether the operator has set a fixed rate, in which case pages are fetched one at a time.</summary>
    public bool HasRate => recordsPerSecond > 0;

    /// <summary>Starts timing a step. Call it before requesting a page.</summary>
    public Step Begin() => new(time.GetTimestamp(), served());

    /// <summary>Computes the pause after a step, from its duration and the client requests served meanwhile.</summary>
    /// <returns>Milliseconds to wait before the next page; 0: none.</returns>
    public int After(Step step)
    {
        if (recordsPerSecond is not null) return 0;
        var worked = time.GetElapsedTime(step.At).TotalMilliseconds;
        return (int)(RestShare * Math.Min(Math.Min(worked, LongestStep), (served() - step.Served) * 1000 / BusyRate));
    }

    /// <summary>Charges examined and fetched records against the configured rate.</summary>
    /// <param name="examined">The number of rows that were compared with this replica's.</param>
    /// <param name="fetched">The number of records that were fetched.</param>
    /// <param name="bytes">The size of the values of the fetched records.</param>
    /// <param name="factor">The multiple of the configured rate that is currently allowed.</param>
    /// <returns>Milliseconds to wait before the next records; 0: none.</returns>
    public int After(int examined, int fetched, long bytes, double factor)
    {
        lock (_gate)
        {
            _bytes += bytes;
            if (recordsPerSecond is not (> 0 and var rate)) return 0;
            var now = time.GetTimestamp();
            _debt = Math.Max(0, _debt - time.GetElapsedTime(_paidAt, now).TotalSeconds);
            _paidAt = now;
            _debt += (fetched + (bytes / RecordBytes) + (examined / RowsPerRecord)) / (rate * factor);
            return (int)(Math.Max(0, _debt - Burst) * 1000);
        }
    }

    public readonly record struct Step(long At, long Served);
}
