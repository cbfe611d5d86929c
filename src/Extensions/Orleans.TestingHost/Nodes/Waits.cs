namespace OrleansKv.TestingHost.Nodes;

/// <summary>Wait helpers whose timeout errors say what was awaited.</summary>
internal static class Waits
{
#pragma warning disable RS0030 // real sockets and disks
    public static readonly TimeProvider Time = TimeProvider.System;
#pragma warning restore RS0030

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    /// <param name="missing">Returns what is still awaited, worded to follow "waited for"; null ends the wait.</param>
    /// <param name="pause">The time between two checks; null: 20 ms.</param>
    public static async Task UntilAsync(Func<string?> missing, TimeSpan? pause = null)
    {
        var start = Time.GetTimestamp();
        while (missing() is { } what)
        {
            if (Time.GetElapsedTime(start) > Patience) throw Timeout(what);
            await Task.Delay(pause ?? Pause, Time);
        }
    }

    /// <param name="what">Describes the task for a timeout error, worded to follow "waited for".</param>
    public static async Task ForAsync(string what, Task task)
    {
        await task.WaitAsync(Patience, Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await (task.IsCompleted ? task : throw Timeout(what));
    }

    private static TimeoutException Timeout(string what) => new($"The test cluster has waited a minute for {what}.");
}
