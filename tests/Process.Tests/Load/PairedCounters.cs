using OrleansKv.Client;

namespace OrleansKv.Processes;

/// <summary>Clients that increment two counters in one transaction, so the keys are almost always locked.</summary>
internal sealed class PairedCounters
{
    private static readonly string[] Keys = ["pair/1", "pair/2"];

    private readonly OrleansKvHttpOptions _options = new();
    private readonly Task _running;
    private volatile bool _isStopping;
    private int _committed;
    private int _unknown;

    public PairedCounters(IReadOnlyList<Node> nodes)
    {
        foreach (var node in nodes) _options.Nodes.Add(node.Http);
        _running = Task.WhenAll(nodes.Select(_ => Task.Run(RunAsync)));
    }

    /// <returns>The number of committed transactions. None was lost, repeated, or applied in part.</returns>
    public async Task<int> StopAndVerifyAsync()
    {
        var before = Volatile.Read(ref _committed);
        await Poll.UntilAsync("another transaction commits", () => Volatile.Read(ref _committed) > before);
        _isStopping = true;
        await _running;
        using var store = new HttpKeyValueClient(_options);
        var counts = (await store.GetManyAsync<int>(Keys)).Select(entry => entry?.Value ?? 0).Distinct();
        Assert.InRange(Assert.Single(counts), _committed, _committed + _unknown);
        return _committed;
    }

    private async Task RunAsync()
    {
        using var store = new HttpKeyValueClient(_options);
        using var breath = new PeriodicTimer(Load.Pause);
        var both = new Transaction().Then(Keys.Select(key => new BatchOperation.Increment(key)));
        while (!_isStopping && await breath.WaitForNextTickAsync())
        {
            try
            {
                await store.TransactAsync(both);
                Interlocked.Increment(ref _committed);
            }
            catch (OutcomeUnknownException)
            {
                Interlocked.Increment(ref _unknown);
            }
            catch (ChangeNotAppliedException)
            {
                // The nodes are being restarted.
            }
        }
    }
}
