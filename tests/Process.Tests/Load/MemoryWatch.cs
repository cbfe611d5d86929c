using System.Collections.Concurrent;

namespace OrleansKv.Processes;

/// <summary>
/// Asks a node for its memory and its health all the time, over a new connection each time, as a probe does.
/// </summary>
internal sealed class MemoryWatch : IAsyncDisposable
{
    private const int MiB = 1024 * 1024;

    private static readonly string[] Checks = ["/_/health/live", "/_/health/ready"];

    private readonly Node _node;
    private readonly long _rest;
    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentQueue<string> _failures = new();
    private readonly Task _running;
    private long _most;
    private int _measured;
    private int _checks;

    private MemoryWatch(Node node, long rest)
    {
        (_node, _rest, _most) = (node, rest, rest);
        _running = Task.Run(RunAsync);
    }

    /// <summary>Bytes of the node at rest.</summary>
    public long Rest => _rest;

    /// <summary>The most bytes that it had more than at rest.</summary>
    public long Added => Volatile.Read(ref _most) - _rest;

    /// <summary>Health checks that were not answered with 200, each with its answer.</summary>
    public IReadOnlyCollection<string> Failures => _failures;

    public static async Task<MemoryWatch> StartAsync(Node node) => new(node, await AskAsync(node) ?? 0);

    /// <summary>
    /// Waits until the node has reported its memory this many times from now on: a busy one does not always answer.
    /// </summary>
    public Task MeasureAsync(int times)
    {
        var before = Volatile.Read(ref _measured);
        return Poll.UntilAsync(
            $"the memory of {_node.Name} is measured {times} times",
            () => Volatile.Read(ref _measured) > before + times); // the first answer may be from before
    }

    /// <summary>How long it keeps asking.</summary>
    public async Task HoldAsync(TimeSpan time)
    {
        using var once = new PeriodicTimer(time);
        await once.WaitForNextTickAsync();
    }

    public override string ToString() =>
        $"{_rest / MiB} MiB at rest, at most {Added / MiB} MiB more; {_failures.Count} of {_checks} health checks "
        + $"failed{string.Concat(_failures.Select(failure => $"\n{failure}"))}";

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _stop.Dispose();
    }

    private async Task RunAsync()
    {
        using var turn = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        while (!_stop.IsCancellationRequested)
        {
            using var probe = _node.NewClient();
            foreach (var path in Checks)
            {
                _checks++;
                if (await probe.GetAsync(path) is { Status: not 200 } answer)
                    _failures.Enqueue($"{path}: {answer.Status} {answer.Body}");
            }
            if (await AskAsync(_node) is { } now)
            {
                Volatile.Write(ref _most, Math.Max(_most, now));
                Interlocked.Increment(ref _measured);
            }
            await turn.WaitForNextTickAsync();
        }
    }

    private static async Task<long?> AskAsync(Node node)
    {
        using var client = node.NewClient();
        var answer = await client.GetAsync("/_/cluster");
        return answer.IsSuccess
            ? answer.Json().GetProperty("process").GetProperty("memoryBytes").GetInt64()
            : null;
    }
}
