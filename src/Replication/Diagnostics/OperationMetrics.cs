using System.Diagnostics.Metrics;

namespace OrleansKv.Replication.Diagnostics;

/// <summary>
/// How long operations take, by kind and outcome. Each is measured once, on the node that received it from a client. A
/// measurement allocates nothing.
/// </summary>
internal sealed class OperationMetrics
{
    private const string Kind = "db.operation.name";
    private const string OutcomeTag = "orleanskv.outcome";

    /// <summary>The outcome label of an operation whose client left before it ended.</summary>
    private const string Canceled = "canceled";

    private static readonly InstrumentAdvice<double> Buckets = new()
    {
        HistogramBucketBoundaries =
            [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5],
    };

    private readonly Histogram<double> _duration;
    private readonly TimeProvider _time;

    internal OperationMetrics(Meter meter, TimeProvider time)
    {
        _time = time;
        _duration = meter.CreateHistogram(
            "orleanskv.operation.duration", "s", "Duration of the operations of clients.", advice: Buckets);
    }

    /// <returns>The start timestamp, to pass in when the operation ends.</returns>
    public long Start() => _time.GetTimestamp();

    /// <param name="result">The result of the change; null if the client left first.</param>
    public void Changed(Change change, Outcome? result, long start) =>
        Record(change.Operation.Name, NameOf(result), start);

    /// <param name="result">The result of the read; null if the client left first.</param>
    public void Read(ReadResult? result, long start) => Record("get", NameOf(result), start);

    internal void Transacted(Outcome? result, long start) => Record("transaction", NameOf(result), start);

    internal void Cleared(Outcome? result, long start) => Record("clear", NameOf(result), start);

    internal void Listed(ListResult? result, long start) => Record(
        "list",
        result switch
        {
            null => Canceled,
            { Error: null } => "found",
            _ => "unavailable",
        },
        start);

    private static string NameOf(Outcome? result) => result switch
    {
        Outcome.Committed => "committed",
        null => Canceled,
        _ => ResultTable.Describe(result.ToResult()).Outcome.Metric,
    };

    private static string NameOf(ReadResult? result) => result switch
    {
        ReadResult.Found => "found",
        ReadResult.Absent => "absent",
        null => Canceled,
        _ => "unavailable",
    };

    private void Record(string kind, string outcome, long start) => _duration.Record(
        _time.GetElapsedTime(start).TotalSeconds, new(Kind, kind), new(OutcomeTag, outcome));
}
