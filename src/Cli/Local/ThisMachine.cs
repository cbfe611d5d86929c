using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace OrleansKv.Cli.Local;

internal static class ThisMachine
{
    /// <returns>True also if the name cannot be resolved: that is for the node to report.</returns>
    public static async Task<bool> IsAtAsync(string host, CancellationToken cancellation)
    {
        try
        {
            var addresses = await Dns.GetHostAddressesAsync(host, cancellation);
            return addresses.Length == 0 || addresses.Any(IsOwn);
        }
        catch (SocketException)
        {
            return true;
        }
    }

    /// <summary>Whether a node could listen on this port of 127.0.0.1.</summary>
    public static bool IsFree(int port)
    {
        try
        {
            using var probe = new TcpListener(IPAddress.Loopback, port);
            probe.Start();
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private static bool IsOwn(IPAddress address) =>
        IPAddress.IsLoopback(address) || address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any)
        || NetworkInterface.GetAllNetworkInterfaces()
            .SelectMany(card => card.GetIPProperties().UnicastAddresses).Any(own => own.Address.Equals(address));
}
