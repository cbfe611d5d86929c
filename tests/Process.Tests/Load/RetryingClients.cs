using System.Diagnostics;
using System.Globalization;

namespace OrleansKv.Processes;

/// <summary>Clients that increment one counter, and send every increment to all nodes as if no answer came.</summary>
internal sealed class RetryingClients
{
    private const string Counter = "retried";

    private readonly IReadOnlyList<Node> _nodes;
    private readonly Task<int[]> _running;
    private volatile bool _isStopping;
    private int _forgotten;

    public RetryingClients(IReadOnlyList<Node> nodes) =>
        (_nodes, _running) = (nodes, Task.WhenAll(nodes.Select((_, first) => Task.Run(() => RunAsync(nodes, first)))));

    /// <param name="mayForget">All nodes were down, and so have lost the ids that the counter had dropped.</param>
    /// <returns>The number of increments, each of which the counter has counted once.</returns>
    public async Task<int> StopAndVerifyAsync(bool mayForget = false)
    {
        _isStopping = true;
        var increments = (await _running).Sum();
        if (!mayForget) Assert.Equal(0, _forgotten);
        var counted = int.Parse((await _nodes[0].Client.GetTextAsync(Counter))!, CultureInfo.InvariantCulture);
        Assert.InRange(counted, increments, increments + _forgotten);
        return increments;
    }

    private async Task<int> RunAsync(IReadOnlyList<Node> nodes, int first)
    {
        using var breath = new PeriodicTimer(Load.Pause);
        var increments = 0;
        while (!_isStopping)
        {
            var (id, sent, results) = (Guid.NewGuid(), Stopwatch.GetTimestamp(), new HashSet<string>());
            var isForgotten = false;
            for (var attempt = 0; attempt < nodes.Count || (results.Count == 0 && !isForgotten); attempt++)
            {
                var age = Stopwatch.GetElapsedTime(sent);
                var answer = await nodes[(first + attempt) % nodes.Count].Client
                    .IncrementAsync(Counter, id, attempt == 0 ? null : age.TotalSeconds);
                Assert.True(age < Poll.Patience, $"A retry still fails: {answer.Body}");
                if (answer.IsSuccess) results.Add(answer.Body);
                isForgotten |= answer.Body.Contains("outcome-forgotten", StringComparison.Ordinal);
                await breath.WaitForNextTickAsync();
            }
            Assert.True(results.Count <= 1, $"One increment had the results {string.Join(", ", results)}.");
            increments += results.Count;
            if (results.Count == 0) Interlocked.Increment(ref _forgotten);
        }
        return increments;
    }
}
