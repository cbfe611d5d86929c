using System.Net;
using System.Net.Sockets;

namespace OrleansKv.Silo;

/// <summary>
/// Detects that a silo has joined under an IP address to which its host name no longer resolves: DNS may still give the
/// old address of a node that has just moved. The machine's own addresses cannot reveal this, because it may be behind
/// NAT.
/// </summary>
internal sealed class AddressWatch(IPAddress joined, Func<CancellationToken, Task<IPAddress[]>> resolve)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    /// <summary>Polls DNS until the silo's host name resolves to another address.</summary>
    /// <returns>Why the silo must be replaced.</returns>
    public async Task<string> UntilMovedAsync(TimeProvider time, CancellationToken cancellation)
    {
        do await Task.Delay(Interval, time, cancellation);
        while (!await HasMovedAsync(cancellation));
        return $"its name no longer resolves to {joined}";
    }

    public async Task<bool> HasMovedAsync(CancellationToken cancellation)
    {
        try
        {
            var found = await resolve(cancellation);
            // While DNS is down, a machine may resolve its own name to a loopback address.
            return !found.Contains(joined) && found.Any(other =>
                other.AddressFamily == joined.AddressFamily
                && (IPAddress.IsLoopback(joined) || !IPAddress.IsLoopback(other)));
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
