using System.Net;
using System.Net.Sockets;

namespace OrleansKv.Embedded;

internal static class FreePort
{
    /// <summary>Finds a free loopback port. It is not reserved, so another socket may take it first.</summary>
    public static int Find()
    {
        using var probe = new TcpListener(IPAddress.Loopback, 0);
        probe.Start();
        return ((IPEndPoint)probe.LocalEndpoint).Port;
    }
}
