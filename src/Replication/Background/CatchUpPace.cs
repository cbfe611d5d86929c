namespace OrleansKv.Replication.Background;

/// <summary>
/// Bounds what catch-up and the filling of a new disk take from clients. By default it works without a pause while no
/// client uses the replica, and rests for longer the busier they keep it. The operator may set a rate instead.
/// </summary>
/// <param name="recordsPerSecond">From all peers together; 0: no bound; null: it adapts.</param>
/// <param name="served">Counts the requests of clients at the replica.</param>
internal sealed class CatchUpPace(int? recordsPerSecond, TimeProvider time, Func<long> served)
{
    /// <summary>Each full 16 KiB of a value counts as one more record.</summary>
    private const int RecordBytes = 16 * 1024;

    /// <summary>To compare a row costs a lookup here; to fetch its record, a request and a commit.</summary>
    private const double RowsPerRecord = 16;

    /// <summary>The burst, in seconds of records: a node that missed little is not delayed.</summary>
    private const double Burst = 1;

    /// <summary>
    /// From so many requests per second on, it rests for a quarter of the time that a step takes. Most of a step is
    /// already spent waiting in the same queues as the clients, so on a busy machine both take longer.
    /// </summary>
    private const double BusyRate = 2000;
    private const double RestShare = 0.25;

    /// <summary>
    /// The most milliseconds that a step counts for. A step that took longer has waited for something, and not worked.
    /// </summary>
    private const int LongestStep = 250;

    private readonly Lock _gate = new();
    private double _debt; // seconds
    private long _paidAt = time.GetTimestamp();
    private long _bytes;

    /// <summary>Bytes of the values that were fetched since the start of the process.</summary>
    public long FetchedBytes => Volatile.Read(ref _bytes);

    /// <summary>The most records to fetch in one step: a tenth of a second's, if there is a rate.</summary>
    public int StepRecords => recordsPerSecond is > 0 and var rate ? rate / 10 : int.MaxValue;

    /// <summary>Whether the operator has set a rate. Then pages are taken one at a time.</summary>
    public bool HasRate => recordsPerSecond > 0;

    /// <summary>Called before a page is asked for.</summary>
    public Step Begin() => new(time.GetTimestamp(), served());

    /// <returns>Milliseconds to wait before the next page; 0: none.</returns>
    public int After(Step step)
    {
        if (recordsPerSecond is not null) return 0;
        var worked = time.GetElapsedTime(step.At).TotalMilliseconds;
        return (int)(RestShare * Math.Min(Math.Min(worked, LongestStep), (served() - step.Served) * 1000 / BusyRate));
    }

    /// <summary>Counts what was done.</summary>
    /// <param name="examined">Rows of which this node may have the record already.</param>
    /// <param name="fetched">Records that it did not have.</param>
    /// <param name="bytes">The size of the values of the fetched records.</param>
    /// <param name="factor">How many times the usual rate is allowed now.</param>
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
