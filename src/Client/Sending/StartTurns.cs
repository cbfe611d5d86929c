namespace OrleansKv.Client;

/// <summary>
/// Lets the HTTP clients of one process take turns with their first calls and their polls of the status. If thousands
/// opened their connections together, the process would be too busy to notice the answers within any timeout.
/// </summary>
internal static class StartTurns
{
    private const int Concurrent = 32;

    /// <summary>How often a turn is checked, and so the least time for which it may last.</summary>
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(100);

    /// <summary>A call that takes longer has waited for its node, and says nothing about this process.</summary>
    private static readonly TimeSpan LongestUsual = TimeSpan.FromSeconds(1);

    /// <summary>The longest wait for a turn. A deadline may be too long for a timer.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromHours(1);

    private static readonly SemaphoreSlim Free = new(Concurrent);

    /// <summary>How long calls have lately taken.</summary>
    private static TimeSpan _usual;

    /// <summary>Runs background work, unless all turns are taken.</summary>
    public static void RunIfFree(Func<Task> work)
    {
        if (Free.Wait(0)) _ = HoldAsync(work());
    }

    /// <summary>Runs a call in its turn, or without one if its deadline is near.</summary>
    /// <param name="call">An async method, which gets the time that is left.</param>
    public static async Task<T> RunAsync<T>(
        Func<TimeSpan, Task<T>> call, TimeSpan deadline, CancellationToken cancellation)
    {
        var hasTurn = Free.Wait(0, CancellationToken.None);
        if (!hasTurn)
        {
            var start = RealClock.Time.GetTimestamp();
            var reserve = RetryPolicy.ReserveOf(deadline);
            var maxWait = deadline < MaxWait ? deadline - reserve : MaxWait - reserve;
            hasTurn = await Free.WaitAsync(maxWait, cancellation).ConfigureAwait(false);
            var left = deadline - RealClock.Time.GetElapsedTime(start);
            deadline = left > reserve ? left : reserve;
        }
        var running = call(deadline);
        if (hasTurn) _ = HoldAsync(running);
        return await running.ConfigureAwait(false);
    }

    /// <summary>Holds a turn until the work ends, or takes so much longer than usual that its node may hang.</summary>
    private static async Task HoldAsync(Task work)
    {
        var time = RealClock.Time;
        var start = time.GetTimestamp();
        do await Task.WhenAny(work, Task.Delay(Step, time)).ConfigureAwait(false);
        while (!work.IsCompleted && time.GetElapsedTime(start) < 3 * _usual);
        Free.Release();
        await work.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (time.GetElapsedTime(start) is var took && took < LongestUsual) _usual += (took - _usual) / 8;
    }
}
