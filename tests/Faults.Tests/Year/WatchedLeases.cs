using System.Collections.Concurrent;
using System.Diagnostics;
using OrleansKv.Client;
using OrleansKv.Faults.Together;

namespace OrleansKv.Faults.Year;

/// <summary>Short-lived keys that are never read, and a watch that must report the expiry of each.</summary>
internal sealed class WatchedLeases(IKeyValueClient store, Churn churn, Callers callers) : IAsyncDisposable
{
    private const string Prefix = "leases/";

    private static readonly TimeSpan Life = TimeSpan.FromSeconds(3);

    /// <summary>The leases whose expiry has not been reported yet, with the time at which their put was sent.</summary>
    private readonly ConcurrentDictionary<string, long> _open = [];
    private readonly ConcurrentQueue<(double Seconds, string Phase)> _delays = [];
    private readonly TaskCompletionSource _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _end = new();
    private Task _watching = Task.CompletedTask;
    private int _resyncs;

    public async Task StartAsync()
    {
        _watching = WatchAsync();
        await _ready.Task.Soon();
        callers.Start("leases", 1, every: 1000, AddAsync);
    }

    /// <summary>Waits for the last expiries. The callers must have stopped.</summary>
    public async Task FinishAsync()
    {
        await Poll.UntilAsync("the last leases expire", () => _open.IsEmpty, state: () => $"{_watching.Exception}");
        callers.Check(!_delays.IsEmpty, "no expiry was reported");
    }

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        await _watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _end.Dispose();
    }

    public override string ToString()
    {
        var delays = _delays.OrderBy(delay => delay.Seconds).ToArray();
        if (delays.Length == 0) return "no expiry watched";
        return $"{delays.Length} expiries watched, late by {delays[delays.Length / 2].Seconds:0.0} s (median), "
            + $"{delays[delays.Length * 99 / 100].Seconds:0.0} s (99%), {delays[^1].Seconds:0.0} s "
            + $"(at most: {delays[^1].Phase}); {_resyncs} resyncs";
    }

    private async Task AddAsync()
    {
        var key = $"{Prefix}{Guid.NewGuid():N}";
        _open[key] = Stopwatch.GetTimestamp();
        if (await churn.CreateAsync([key], new() { TimeToLive = Life }) is []) _open.TryRemove(key, out _);
        foreach (var (overdue, _) in _open.Where(lease => Stopwatch.GetElapsedTime(lease.Value) > Poll.Patience))
            callers.Check(!_open.TryRemove(overdue, out _), $"the expiry of {overdue} was not reported");
    }

    private async Task WatchAsync()
    {
        await foreach (var change in store.WatchAsync(Prefix, new(), _end.Token))
        {
            _ready.TrySetResult();
            if (change is StoreEvent.Expired expired && _open.TryRemove(expired.Key, out var sent))
            {
                var delay = Stopwatch.GetElapsedTime(sent) - Life;
                var isDue = delay.TotalMicroseconds >= -2 * HistoryClock.Bounds.Early;
                callers.Check(isDue, $"{expired.Key} expired {-delay.TotalSeconds:0.0} s early");
                _delays.Enqueue((delay.TotalSeconds, callers.Phase));
            }
            if (change is not StoreEvent.Resync) continue;

            // The watch has said that it may have missed expiries, which is all that it promises.
            _resyncs++;
            _open.Clear();
        }
    }
}
