using System.Collections.Concurrent;
using System.Diagnostics;
using OrleansKv.Client;

namespace OrleansKv.Faults.Together;

/// <summary>Loops that call the store at a steady pace, and everything that they should not have seen.</summary>
internal sealed class Callers : IAsyncDisposable
{
    private const string Beginning = "the start";

    private readonly ConcurrentDictionary<string, int> _rounds = [];
    private readonly ConcurrentQueue<string> _violations = [];
    private readonly List<Task> _loops = [];
    private volatile bool _isStopping;
    private int _refused;
    private int _forgotten;
    private (TimeSpan Took, string Name, string Phase) _longest;

    /// <summary>The current fault, for the messages.</summary>
    public string Phase { get; set; } = Beginning;

    /// <summary>
    /// Whether faults come in quick succession. An outcome may then be forgotten, but nothing may be applied twice.
    /// </summary>
    public bool AllowsForgotten { get; set; }

    /// <summary>Whether a disk is full, or the cluster is recovering from that, so that a 507 is justified.</summary>
    public bool AllowsFullDisks { get; set; }

    public bool HasViolations => !_violations.IsEmpty;

    /// <summary>Lets a fault or a pause last.</summary>
    public static async Task HoldAsync(double seconds)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(seconds));
        await timer.WaitForNextTickAsync();
    }

    /// <param name="every">In milliseconds.</param>
    /// <param name="round">It may be refused, but its outcome must be known.</param>
    public void Start(string name, int callers, int every, Func<Task> round)
    {
        _rounds[name] = 0;
        _loops.AddRange(Enumerable.Range(0, callers).Select(_ => Task.Run(() => LoopAsync(name, every, round))));
    }

    /// <summary>Awaits a change, and calls back before it throws if the outcome is unknown.</summary>
    public static async Task<T> NotingDoubtAsync<T>(Task<T> change, Action note)
    {
        try
        {
            return await change;
        }
        catch (OutcomeUnknownException)
        {
            note();
            throw;
        }
    }

    public void Check(bool holds, string violation)
    {
        if (!holds) _violations.Enqueue($"{DateTime.UtcNow:HH:mm:ss.fff}, {Phase}: {violation}");
    }

    /// <summary>Returns when every kind of caller has succeeded once more.</summary>
    public Task ProgressAsync()
    {
        var before = _rounds.ToDictionary();
        return Poll.UntilAsync(
            $"all callers are served after {Phase}",
            () => HasViolations || before.All(kind => _rounds[kind.Key] > kind.Value), state: ToString);
    }

    /// <summary>
    /// Waits until a retry no longer searches back to the last fault; a node adds six seconds to its age. A fault can
    /// leave some ids of a busy key on one node alone (rule R70), so outcomes may be forgotten if the next one comes
    /// sooner. Does not wait if that is allowed.
    /// </summary>
    public Task SeparateFaultsAsync() => AllowsForgotten ? Task.CompletedTask : HoldAsync(seconds: 7);

    /// <summary>Lets the calls in progress finish.</summary>
    public Task StopAsync()
    {
        _isStopping = true;
        return Task.WhenAll(_loops).Soon();
    }

    public async ValueTask DisposeAsync() => await StopAsync();

    public override string ToString() => string.Join('\n', [
        $"{string.Join(", ", _rounds.Select(kind => $"{kind.Value} {kind.Key}"))}; {_refused} refused, "
        + $"{_forgotten} forgotten, "
        + $"{_violations.Count} violations; longest: {_longest.Took.TotalSeconds:0.00} s of {_longest.Name}, "
        + $"in {_longest.Phase}",
        .. _violations.Take(10), .. _violations.Skip(10).TakeLast(10),
    ]);

    private async Task LoopAsync(string name, int every, Func<Task> round)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(every));
        while (await timer.WaitForNextTickAsync() && !_isStopping)
        {
            try
            {
                var began = Stopwatch.GetTimestamp();
                await round();
                var took = Stopwatch.GetElapsedTime(began);
                lock (_violations)
                    if (took > _longest.Took && Phase != Beginning)
                        _longest = (took, name, Phase);
                _rounds.AddOrUpdate(name, 1, (_, count) => count + 1);
            }
            catch (Exception e) when (e is ChangeNotAppliedException or StoreUnavailableException or LockLostException)
            {
                Interlocked.Increment(ref _refused);
            }
            catch (OutcomeUnknownException e) when (e.IsForgotten && AllowsForgotten)
            {
                Interlocked.Increment(ref _forgotten);
            }
            catch (Exception e)
            {
                Check(false, $"{name}: {(e is KeyValueException ? e.Message : e)}");
            }
        }
    }
}
