using System.Net;
using System.Net.Sockets;

namespace OrleansKv.Providers.Membership;

/// <summary>What an attempt to connect says about a process.</summary>
internal enum PortState
{
    /// <summary>
    /// The process may be running, though perhaps hung. Also used when a local error prevents the probe.
    /// </summary>
    Open,

    /// <summary>The machine of the process answers that nothing listens at the port.</summary>
    Refused,

    /// <summary>The machine of the process is down, or the network is.</summary>
    Unreachable,
}

internal static class Ports
{
    /// <summary>The connect timeout. It allows for one lost packet, which TCP sends again after a second.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(2);

    private static readonly Dialer Dialer = new(MaxWait) { MaxLookup = MaxWait };

    public static async Task<PortState> ProbeAsync(EndPoint address, CancellationToken cancellation)
    {
        try
        {
            using var socket = await (address switch
            {
                DnsEndPoint named => Dialer.ConnectAsync(named.Host, named.Port, cancellation),
                IPEndPoint ip => Dialer.ConnectAsync($"{ip.Address}", ip.Port, cancellation),
                _ => throw new ArgumentException($"{address} is not a TCP address.", nameof(address)),
            });
            return PortState.Open;
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode switch
            {
                SocketError.ConnectionRefused => PortState.Refused,
                SocketError.TimedOut or SocketError.HostUnreachable or SocketError.HostDown
                    or SocketError.NetworkUnreachable or SocketError.HostNotFound or SocketError.NoData
                    or SocketError.TryAgain => PortState.Unreachable,
                _ => PortState.Open,
            };
        }
    }
}
