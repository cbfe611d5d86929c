using System.Collections.Concurrent;
using System.Net;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>Many instances of one system's client, and the watches that they have open.</summary>
internal sealed class Crowd : IAsyncDisposable
{
    /// <summary>Instances at a time, in a step that is not about a burst.</summary>
    private const int Gradual = 64;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private readonly IInstance[] _instances;
    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentBag<Task> _watches = [];
    private long _events;

    private Crowd(Cluster cluster, int size, Func<int, IPEndPoint[]> nodesOf) => _instances =
    [
        .. Enumerable.Range(0, size).Select(nodesOf)
            .Select(IInstance (nodes) => cluster is EtcdCluster ? new EtcdInstance(nodes[0]) : new StoreInstance(nodes))
    ];

    /// <summary>The changes that all watches have received since they were established.</summary>
    public long Events => Volatile.Read(ref _events);

    public IInstance First => _instances[0];

    public static Crowd AtFirstNode(Cluster cluster, int size) => new(cluster, size, _ => [cluster.Nodes[0]]);

    public static Crowd AtAllNodes(Cluster cluster, int size) => new(cluster, size, i =>
        [.. cluster.Nodes.Skip(i % cluster.Nodes.Count), .. cluster.Nodes.Take(i % cluster.Nodes.Count)]);

    public Task TogetherAsync(Func<IInstance, int, Task> step) =>
        Task.WhenAll(_instances.Select(step)).WaitAsync(Patience);

    public Task GraduallyAsync(Func<IInstance, int, Task> step) => Parallel.ForAsync(
        0, _instances.Length, new ParallelOptions { MaxDegreeOfParallelism = Gradual },
        async (i, _) => await step(_instances[i], i)).WaitAsync(Patience);

    /// <summary>Completes when the watch is established. It stays open until the crowd is disposed.</summary>
    public async Task FollowAsync(Func<CancellationToken, IAsyncEnumerable<Seen>> watch)
    {
        var established = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var counting = CountAsync();
        _watches.Add(counting);
        await await Task.WhenAny(established.Task, counting);

        async Task CountAsync()
        {
            await foreach (var seen in watch(_stop.Token))
            {
                if (seen.Key is null) established.TrySetResult();
                else if (established.Task.IsCompleted) Interlocked.Increment(ref _events);
            }
        }
    }

    public async Task UntilEventsAsync(long count)
    {
        using var limit = new CancellationTokenSource(Patience);
        while (Events < count) await Task.Delay(2, limit.Token);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_watches).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (var instance in _instances) instance.Dispose();
        _stop.Dispose();
    }
}
