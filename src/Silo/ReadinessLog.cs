using System.Net.Sockets;
using Microsoft.Extensions.Hosting.Systemd;
using Microsoft.Extensions.Logging;
using OrleansKv.Replication.Clocks;

namespace OrleansKv.Silo;

/// <summary>Logs a line when the node becomes ready, when it no longer is, and when it is ready again.</summary>
internal sealed class ReadinessLog(
    NodeId node, Func<bool> isReady, Func<string?> problem, ILogger log, SystemdStatus? systemd = null)
{
    private const int Pause = 500; // milliseconds

    private bool _wasReady;
    private bool _hasBeenReady;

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
        else if (_hasBeenReady) Log.ReadyAgain(log, node);
        else Log.Ready(log, node);
        _hasBeenReady = true;
    }
}

/// <summary>
/// Tells systemd when the node serves (a unit with Type=notify counts as started from then on), and why it does not.
/// Does nothing if systemd has not started the node.
/// </summary>
internal sealed class SystemdStatus(ISystemdNotifier systemd, NodeId node, ILogger log)
{
    private string? _last;
    private bool _hasFailed;

    /// <param name="problem">Why the node is not ready.</param>
    public void Report(bool isReady, Func<string?> problem)
    {
        if (!systemd.IsEnabled) return;
        var state = isReady ? "READY=1\nSTATUS=It serves requests" : $"STATUS=Not ready: {problem()}";
        if (state == _last) return;
        try
        {
            systemd.Notify(new ServiceState(state));
            _last = state;
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            // It is tried again at the next report: without READY=1, systemd ends the node after a while.
            if (!_hasFailed) Log.SystemdFailed(log, node, e.Message.TrimEnd('.'));
            _hasFailed = true;
        }
    }
}
