namespace OrleansKv.Client;

/// <summary>Ends a wait for a server when a condition shows that it is no longer worth it.</summary>
internal static class PolledCancellation
{
    /// <summary>Checks the condition at each interval, until the returned timer is disposed.</summary>
    public static ITimer CancelWhen(
        this CancellationTokenSource wait, Func<bool> condition, TimeSpan interval, TimeProvider time) =>
        time.CreateTimer(
            _ =>
            {
                try
                {
                    if (condition()) wait.Cancel();
                }
                catch (ObjectDisposedException)
                {
                    // The wait has just ended.
                }
            }, null, interval, interval);
}
