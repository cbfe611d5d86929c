using System.Net;
using System.Net.Sockets;

namespace OrleansKv.TestKit;

/// <summary>The port of a server that has ended: connections are refused, and no other test gets it.</summary>
public static class HeldPort
{
    /// <returns>Null if an outgoing connection of another test has the port: it refuses as well.</returns>
    public static async Task<Socket?> TakeAsync(int port)
    {
        // A process that another test is starting has a copy of the listening socket until its program is loaded.
        Socket? held = null;
        await Poll.UntilAsync($"port {port} refuses connections", async () =>
            (held = TryBind(port)) is not null || await RefusesAsync(port));
        return held;
    }

    private static async Task<bool> RefusesAsync(int port)
    {
        using var probe = new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await probe.ConnectAsync(IPAddress.Loopback, port);
            return false;
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode == SocketError.ConnectionRefused;
        }
    }

    private static Socket? TryBind(int port)
    {
        var held = new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            held.Bind(new IPEndPoint(IPAddress.Loopback, port));
            return held;
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.AddressAlreadyInUse)
        {
            held.Dispose();
            return null;
        }
    }
}
