using System.Diagnostics;

namespace OrleansKv.Processes;

/// <summary>Clients that increment one counter, and send every increment to all nodes as if no answer came.</summary>
internal sealed class RetryingClients
{
    private const string Counter = "retried";

    private readonly IReadOnlyList<Node> _nodes;
    private readonly Task<int[]> _running;
    private volatile bool _isStopping;

    public RetryingClients(IReadOnlyList<Node> nodes) =>
        (_nodes, _running) = (nodes, Task.WhenAll(nodes.Select((_, first) => Task.Run(() => RunAsync(nodes, first)))));

    /// <returns>The number of increments, each of which the counter has counted once.</returns>
    public async Task<int> StopAndVerifyAsync()
    {
        _isStopping = true;
        var increments = (await _running).Sum();
        Assert.Equal($"{increments}", await _nodes[0].Client.GetTextAsync(Counter));
        return increments;
    }

    private async Task<int> RunAsync(IReadOnlyList<Node> nodes, int first)
    {
        using var breath = new PeriodicTimer(Load.Pause);
        var increments = 0;
        for (; !_isStopping; increments++)
        {
            var (id, sent, results) = (Guid.NewGuid(), Stopwatch.GetTimestamp(), new HashSet<string>());
            for (var attempt = 0; attempt < nodes.Count || results.Count == 0; attempt++)
            {
                var age = Stopwatch.GetElapsedTime(sent);
                Assert.True(age < Poll.Patience, "No node answers a retry.");
                var answer = await nodes[(first + attempt) % nodes.Count].Client
                    .IncrementAsync(Counter, id, attempt == 0 ? null : age.TotalSeconds);
                if (answer.IsSuccess) results.Add(answer.Body);
                await breath.WaitForNextTickAsync();
            }
            Assert.Single(results);
        }
        return increments;
    }
}
