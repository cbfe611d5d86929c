using OrleansKv.Load;
using OrleansKv.Runner.Measuring;

namespace OrleansKv.Runner.Parts;

/// <summary>The turns of one contender under one load: one turn in each round.</summary>
/// <param name="generator">Serves all turns, so that a new key is never inserted twice.</param>
internal sealed class Series(ServiceLoad load, Contender contender, Generator generator)
{
    /// <summary>Unmeasured load before a turn. It warms the CPU caches, and lets the last system finish.</summary>
    private static readonly TimeSpan LeadIn = TimeSpan.FromSeconds(0.2);

    private readonly List<Dictionary<string, double>> _turns = [];

    public ServiceLoad Load => load;

    public Contender Contender => contender;

    /// <summary>One figure of every round; NaN for a round in which it could not be measured.</summary>
    public List<double> All(string figure) => _turns.ConvertAll(turn => turn.GetValueOrDefault(figure, double.NaN));

    public Task<LoadResult> RunAsync(TimeSpan time) => generator.ClosedAsync(load.Callers, time);

    public async Task MeasureTurnAsync(TimeSpan time)
    {
        // Reading the metrics costs the servers CPU time, so it stays outside both the lead-in and the turn.
        var allocatedBefore = await contender.Cluster.AllocatedBytesAsync();
        var leadIn = await RunAsync(LeadIn);
        var meter = new Meter(contender.Cluster);
        var turn = await RunAsync(time);
        var figures = Figure.Of(turn);
        meter.AddCosts(figures, turn.Latencies.Count);
        figures[Figure.Errors] += leadIn.Errors;
        if (await contender.Cluster.AllocatedBytesAsync() - allocatedBefore is { } allocated)
            figures[Figure.Allocated] = allocated / (leadIn.Latencies.Count + turn.Latencies.Count);
        _turns.Add(figures);
    }
}
