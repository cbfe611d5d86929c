using Microsoft.Extensions.Logging;

namespace OrleansKv.Hosting.Network;

/// <summary>
/// Reloads changed certificates while the node runs, and warns before the node's certificate or a CA's expires.
/// </summary>
internal sealed class CertificateMonitor : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan WarningPause = TimeSpan.FromDays(1);

    private readonly NodeId _node;
    private readonly ClusterCertificates _certificates;
    private readonly ILogger _log;
    private readonly TimeProvider _time;
    private readonly ITimer _timer;
    private string? _problem;
    private long? _warnedAt;

    public CertificateMonitor(NodeId node, ClusterCertificates certificates, ILogger log, TimeProvider time)
    {
        (_node, _certificates, _log, _time) = (node, certificates, log, time);
        WarnOfExpiry();
        _timer = time.CreateTimer(_ => Refresh(), null, Interval, Interval);
    }

    public void Dispose() => _timer.Dispose();

    internal void Refresh()
    {
        try
        {
            if (_certificates.Refresh())
            {
                _warnedAt = null;
                Log.CertificateChanged(_log, _node, _certificates.Expires);
            }
            _problem = null;
        }
        catch (IOException e)
        {
            if (e.Message != _problem) Log.CertificateRejected(_log, _node, _problem = e.Message);
        }
        WarnOfExpiry();
    }

    private void WarnOfExpiry()
    {
        var now = _time.GetUtcNow();
        var expiry = _certificates.Current.Expiry;
        if (expiry.Time - now > CertificateExpiry.Notice) return;
        if (_warnedAt is { } last && _time.GetElapsedTime(last) < WarningPause) return;
        _warnedAt = _time.GetTimestamp();
        var advice = expiry.Authority is { } authority
            ? $"its CA '{authority}' ends then, so replace the CA as in docs/certificates.md"
            : $"'./kv certs renew {_node}' creates a new one";
        Log.CertificateExpires(_log, _node, expiry.Time, advice);
    }
}
