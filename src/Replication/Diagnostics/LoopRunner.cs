using Microsoft.Extensions.Logging;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Diagnostics;

/// <summary>
/// Runs a node's long-running loops, and restarts any that throws. Nothing awaits a loop until the node stops, so a
/// dead loop would otherwise go unnoticed. Any loop can throw, for example when the application that embeds the node
/// runs out of memory.
/// </summary>
/// <param name="storeFailed">Stops the node. Restarting a loop cannot repair a disk.</param>
internal sealed class LoopRunner(NodeId node, TimeProvider time, ILogger log, Action<Exception> storeFailed)
{
    /// <summary>The pause before a restart. It doubles with each failure in a row, up to the longest pause.</summary>
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(5);

    /// <summary>How long a failure stays in the status, and lengthens the pause after the next one.</summary>
    private static readonly TimeSpan Remembered = TimeSpan.FromMinutes(1);

    private readonly LogThrottle _throttle = new(time);
    private volatile Failure? _last;

    /// <summary>The latest failure, for the status; null if there was none in the last minute.</summary>
    internal string? Problem => _last is { } last && time.GetElapsedTime(last.At) < Remembered ? last.Text : null;

    /// <summary>Runs a loop until it returns, or the store fails. Never throws.</summary>
    /// <param name="activity">What the loop does, to follow "while" in a message: "expiring keys".</param>
    /// <param name="loop">Called again after an exception, so it must discard state that may be half updated.</param>
    public async Task RunAsync(string activity, Func<CancellationToken, Task> loop, CancellationToken stop)
    {
        var pause = TimeSpan.Zero;
        while (true)
        {
            var began = time.GetTimestamp();
            try
            {
                // The pause needs memory too, so it is inside the try block. If the node stops meanwhile, the loop is
                // still called, to release whatever waits for it.
                await Task.Delay(pause, time, stop).ConfigureAwait(
                    ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
                await loop(stop);
                return;
            }
            catch (StoreException e)
            {
                storeFailed(e);
                return;
            }
            catch (Exception) when (stop.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e)
            {
                Report(activity, e);
                pause = pause == TimeSpan.Zero || time.GetElapsedTime(began) > Remembered ? FirstPause : 2 * pause;
                if (pause > LongestPause) pause = LongestPause;
            }
        }
    }

    /// <summary>Logs an unexpected exception of a loop, and shows it in the status. Never throws.</summary>
    internal void Report(string activity, Exception error)
    {
        try
        {
            // The exception's message may name a key, which not every reader of the status may see.
            var text = $"{node} had an unexpected error while {activity} ({error.GetType().Name}): see its log";
            _last = new(text, time.GetTimestamp());
            if (_throttle.IsDue(text)) Log.LoopFailed(log, error, node, activity);
        }
        catch (Exception)
        {
            // Memory is still short, or the logger is broken. The loop must continue even without a report.
        }
    }

    private sealed record Failure(string Text, long At);
}
