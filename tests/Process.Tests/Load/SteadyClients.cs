using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Http.Headers;
using OrleansKv.Client;

namespace OrleansKv.Processes;

/// <summary>
/// Clients that write and read all the time: .NET clients that know all nodes, and plain HTTP clients that prefer
/// one node each and repeat a request at the next node after a 503 or a broken connection. Every failure is recorded,
/// and the longest time that a client was without a success.
/// </summary>
internal sealed class SteadyClients : IDisposable
{
    private const int ClientsOfEachKind = 3;
    private const int KeysPerClient = 25;

    private readonly ConcurrentQueue<string> _failures = new();
    private readonly ConcurrentQueue<Gap> _gaps = new();
    private readonly HttpKeyValueClient _client;
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly Task _running;
    private readonly long _start = Stopwatch.GetTimestamp();
    private volatile bool _stopping;
    private int _count;

    public SteadyClients(IReadOnlyList<Node> nodes)
    {
        var options = new OrleansKvHttpOptions();
        foreach (var node in nodes) options.Nodes.Add(node.Http);
        _client = new(options);
        _running = Task.WhenAll(Enumerable.Range(0, ClientsOfEachKind).SelectMany(i => new[]
        {
            Task.Run(() => RunAsync($".NET {i}", turn => CallAsync($"client/{i}", turn))),
            Task.Run(() => RunAsync($"HTTP {nodes[i].Name}", turn => RequestAsync(nodes, i, turn))),
        }));
    }

    public IReadOnlyCollection<string> Failures => _failures;

    /// <summary>Operations that succeeded.</summary>
    public int Count => Volatile.Read(ref _count);

    private double At => Stopwatch.GetElapsedTime(_start).TotalSeconds;

    /// <returns>The longest times that a client of either kind was without a success since the last call.</returns>
    public string TakeLongest()
    {
        var all = new List<Gap>();
        while (_gaps.TryDequeue(out var gap)) all.Add(gap);
        var longest = all.GroupBy(gap => gap.Client[..4]).Select(kind => kind.MaxBy(gap => gap.Length)!);
        return string.Join(
            ", ", longest.Select(gap => $"{gap.Client} {gap.Length.TotalMilliseconds:0} ms at {gap.At:0.0} s"));
    }

    public Task ContinueAsync(int operations)
    {
        var until = Count + operations;
        return Poll.UntilAsync($"{operations} more operations succeed", () => Count >= until);
    }

    public async Task StopAsync()
    {
        _stopping = true;
        await _running;
    }

    public void Dispose()
    {
        _client.Dispose();
        _http.Dispose();
    }

    private async Task RunAsync(string name, Func<int, Task> operation)
    {
        using var breath = new PeriodicTimer(Load.Pause);
        for (var turn = 0; !_stopping; turn++)
        {
            var since = Stopwatch.GetTimestamp();
            try
            {
                await operation(turn);
                Interlocked.Increment(ref _count);
            }
            catch (Exception e) when (e is KeyValueException or HttpRequestException or OperationCanceledException)
            {
                _failures.Enqueue($"{At:0.0} s, {name}: {e.GetType().Name} {e.Message}");
            }
            _gaps.Enqueue(new(name, At, Stopwatch.GetElapsedTime(since)));
            await breath.WaitForNextTickAsync();
        }
    }

    private async Task CallAsync(string keys, int turn)
    {
        var key = $"{keys}/{turn / 2 % KeysPerClient}";
        if (turn % 2 == 0) await _client.SetAsync(key, turn);
        else if (await _client.GetAsync<int>(key) is var read && read != turn - 1)
            _failures.Enqueue($"{At:0.0} s: {key} is {read} after a set to {turn - 1}");
    }

    private async Task RequestAsync(IReadOnlyList<Node> nodes, int first, int turn)
    {
        for (var next = 0; ; next++)
        {
            var node = nodes[(first + next) % nodes.Count];
            try
            {
                using var request = Request(node, $"plain/{first}/{turn / 2 % KeysPerClient}", turn);
                using var answer = await _http.SendAsync(request);
                answer.EnsureSuccessStatusCode();
                return;
            }
            catch (HttpRequestException e) when (
                next < nodes.Count && e.StatusCode is (null or HttpStatusCode.ServiceUnavailable))
            {
                // The next node serves. Setting a value twice is the same as setting it once.
            }
        }
    }

    private static HttpRequestMessage Request(Node node, string key, int turn)
    {
        var address = $"http://{node.Http}/{key}";
        if (turn % 2 != 0) return new(HttpMethod.Get, address);
        var content = new ByteArrayContent(BitConverter.GetBytes(turn));
        content.Headers.ContentType = new MediaTypeHeaderValue("application/octet-stream");
        return new(HttpMethod.Put, address) { Content = content };
    }

    /// <param name="At">Seconds since the start of the load, at the end of the gap.</param>
    private sealed record Gap(string Client, double At, TimeSpan Length);
}
