using Microsoft.Extensions.Logging;
using OrleansKv.Hosting.Options;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Diagnostics;

namespace OrleansKv.Hosting;

/// <summary>
/// Delays the start of a node whose certificate seems to be invalid only because of the clock. A machine with a dead
/// battery gets the time a moment after its boot, and a node that had exited by then would not be started again.
/// </summary>
internal sealed class CertificateWait(string dataFolder, ILogger log, TimeProvider time)
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>The apparent downtime beyond which an expired certificate is blamed on a wrong clock.</summary>
    private static readonly TimeSpan LongDowntime = TimeSpan.FromDays(1);

    /// <summary>The time since a certificate's expiry beyond which the expiry is blamed on a wrong clock.</summary>
    private static readonly TimeSpan LongExpired = TimeSpan.FromDays(365);

    private readonly LogThrottle _warnings = new(time);

    /// <summary>Reads the node's options, and retries while the clock seems to be wrong.</summary>
    /// <param name="read">
    /// Reads the options and certificates. It is called for each attempt, so renewing the certificate also ends the
    /// wait.
    /// </param>
    /// <exception cref="StartException">Something other than the clock is wrong.</exception>
    public async Task<NodeOptions> ReadAsync(Func<NodeOptions> read, CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                return read();
            }
            catch (StartException e)
                when (e.GetBaseException() is CertificateDatesException dates && IsTransient(dates))
            {
                if (_warnings.IsDue(nameof(CertificateWait)))
                    Network.Log.WaitingForClock(log, time.GetUtcNow(), dates.ValidFrom, dates.ValidUntil);
            }
            await Task.Delay(Pause, time, cancellation);
        }
    }

    /// <summary>
    /// Whether correcting the clock is likely to make the certificate valid. If it has really expired, waiting would
    /// only hide that.
    /// </summary>
    private bool IsTransient(CertificateDatesException dates)
    {
        var now = time.GetUtcNow();
        if (now < dates.ValidUntil || now - dates.ValidUntil > LongExpired) return true;
        var lastRun = new ClockFile(dataFolder).Load()?.Time;
        return now.ToUnixTimeMilliseconds() - lastRun > LongDowntime.TotalMilliseconds;
    }
}
