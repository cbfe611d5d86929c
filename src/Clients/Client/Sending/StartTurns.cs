using OrleansKv.Client.Retrying;

namespace OrleansKv.Client;

/// <summary>
/// Lets the HTTP clients of one process take turns with their first calls and their polls of the status. If thousands
/// opened their connections together, the process would be too busy to notice the answers within any timeout.
/// </summary>
internal sealed class StartTurns(TimeProvider time) : IDisposable
{
    public const int Concurrent = 32;

    public static readonly StartTurns OfProcess = new(RealClock.Time);

    private const string Unsent =
        "the call was not sent, because too many clients of this process were starting; share one client";

    /// <summary>How often a turn is checked, and so the least time for which it may last.</summary>
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(100);

    /// <summary>A call that takes longer has waited for its node, and says nothing about this process.</summary>
    private static readonly TimeSpan LongestUsual = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan LongestTurn = 3 * LongestUsual;

    /// <summary>The longest wait for a turn. A deadline may be too long for a timer.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromHours(1);

    private readonly SemaphoreSlim _ordinary = new(Concurrent);

    /// <summary>
    /// The turns for calls whose deadline is near. They are bounded too: if all that remain of a crowd went together,
    /// none would be answered in time.
    /// </summary>
    private readonly SemaphoreSlim _lastChance = new(Concurrent);

    /// <summary>How long calls have lately taken.</summary>
    private TimeSpan _usual;

    private volatile Load? _load;

    /// <summary>Whether starting clients keep this process so busy that an answer may be this late.</summary>
    public bool Explains(TimeSpan overdue) =>
        overdue < 2 * LongestUsual && _ordinary.CurrentCount == 0 && IsProcessBusy();

    /// <summary>Runs background work, unless all turns are taken.</summary>
    public void RunIfFree(Func<Task> work)
    {
        if (_lastChance.CurrentCount == Concurrent && _ordinary.Wait(0)) _ = HoldAsync(_ordinary, work());
    }

    /// <summary>Runs a call in its turn, or fails it unsent if it gets none in time.</summary>
    /// <param name="call">An async method, which gets the time that is left.</param>
    public async Task<RetryResult<T>> RunAsync<T>(
        Func<TimeSpan, Task<RetryResult<T>>> call, TimeSpan deadline, CancellationToken cancellation)
    {
        var turns = _ordinary;
        if (!turns.Wait(0, CancellationToken.None))
        {
            var start = time.GetTimestamp();
            var reserve = RetryPolicy.ReserveOf(deadline);
            var maxWait = deadline < MaxWait ? deadline - reserve : MaxWait - reserve;
            if (!await turns.WaitAsync(maxWait, cancellation).ConfigureAwait(false))
            {
                turns = _lastChance;
                if (!await turns.WaitAsync(reserve / 2, cancellation).ConfigureAwait(false))
                    return new RetryResult<T>.Unavailable(Unsent, Unreached: false, OutOfTime: true);
            }
            var left = deadline - time.GetElapsedTime(start);
            deadline = left > reserve / 2 ? left : reserve / 2;
        }
        var running = call(deadline);
        _ = HoldAsync(turns, running);
        return await running.ConfigureAwait(false);
    }

    public void Dispose()
    {
        _ordinary.Dispose();
        _lastChance.Dispose();
    }

    /// <summary>Holds a turn until the work ends, or takes so much longer than usual that its node may hang.</summary>
    private async Task HoldAsync(SemaphoreSlim turns, Task work)
    {
        var start = time.GetTimestamp();
        while (true)
        {
            await work.WaitAsync(Step, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (work.IsCompleted) break;

            // In a busy process, the call more likely waits for a processor, and another would only slow it down.
            var held = time.GetElapsedTime(start);
            if (held >= 3 * _usual && (held >= LongestTurn || !IsProcessBusy())) break;
        }
        turns.Release();
        await work.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (time.GetElapsedTime(start) is var took && took < LongestUsual) _usual += (took - _usual) / 8;
    }

    /// <summary>Whether this process has lately used more than a third of its processors.</summary>
    private bool IsProcessBusy()
    {
        var last = _load;
        var passed = last is null ? TimeSpan.MaxValue : time.GetElapsedTime(last.At);
        if (last is not null && passed < 2 * Step) return last.IsBusy;
        var used = Environment.CpuUsage.TotalTime;

        // An old sample says nothing about now, so the turn lasts until the next one.
        var isBusy = last is null || passed > LongestTurn
            || used - last.Used > passed * Environment.ProcessorCount / 3;
        _load = new(time.GetTimestamp(), used, isBusy);
        return isBusy;
    }

    private sealed record Load(long At, TimeSpan Used, bool IsBusy);
}
