using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>
/// A test with clusters; when it fails, its report has what their nodes printed.
/// </summary>
public abstract class ClusterTest(ITestOutputHelper output) : IAsyncLifetime
{
    /// <summary>The product's own deadlines, for a test of how soon nodes notice a fault or give up.</summary>
    protected static readonly object DefaultTiming = new();

    private readonly List<LocalCluster> _own = [];
    private readonly List<LocalCluster> _shared = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var cluster in _shared.Concat(_own)) Print(cluster.Log);
        // Newest first: a cluster may use files of an earlier one, and would recreate them while they are deleted.
        foreach (var cluster in Enumerable.Reverse(_own)) await cluster.DisposeAsync();
    }

    protected void Print(string text) => output.WriteLine(text);

    /// <param name="hasSilos">False: the cluster file has no membership.</param>
    /// <param name="membership">By default a SQLite file of the cluster.</param>
    /// <param name="timing">Null: deadlines that a busy machine keeps.</param>
    /// <param name="limits">Null: the default limits.</param>
    protected LocalCluster NewCluster(
        bool hasSilos = true, object? membership = null, object? timing = null, object? limits = null,
        string names = "ABC")
    {
        timing ??= PatientCluster.Timing;
        var cluster = new LocalCluster(
            timing: timing, limits: limits, hasSilos: hasSilos, membership: membership, names: names);
        _own.Add(cluster);
        return cluster;
    }

    /// <summary>A running cluster that tests share: whole, and without keys.</summary>
    protected async Task<LocalCluster> WholeAsync(SharedCluster shared)
    {
        var cluster = await shared.WholeAsync();
        _shared.Add(cluster);
        return cluster;
    }
}
