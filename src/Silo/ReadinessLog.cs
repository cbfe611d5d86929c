using Microsoft.Extensions.Logging;
using OrleansKv.Replication.Clocks;

namespace OrleansKv.Silo;

/// <summary>Logs a line when the node becomes ready, when it no longer is, and when it is ready again.</summary>
internal sealed class ReadinessLog(
    NodeId node, Func<bool> isReady, Func<string?> problem, ILogger log, SystemdStatus? systemd = null)
{
    private const int Pause = 500; // milliseconds

    private bool _wasReady;
    private bool _isLater;

    public async Task RunAsync(TimeProvider time, CancellationToken stop)
    {
        try
        {
            while (true)
            {
                Check();
                await Task.Delay(SharedTick.Align(Pause, time), time, stop);
            }
        }
        catch (OperationCanceledException)
        {
            // The node is stopping.
        }
    }

    internal void Check()
    {
        var now = isReady();
        systemd?.Report(now, problem);
        if (now == _wasReady) return;
        _wasReady = now;
        if (!now) Log.NotReady(log, node, problem());
        else if (_isLater) Log.ReadyAgain(log, node);
        else Log.Ready(log, node);
        _isLater = true;
    }
}
