using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using OrleansKv.Replication.Cluster;

namespace OrleansKv.Hosting.Network;

/// <summary>
/// An address on which this node listens. An IP address is bound exactly. "localhost" binds both loopback addresses,
/// since some clients try only the one that it resolves to first. Any other name binds all addresses of the machine,
/// because a name may move, and may not resolve before the node is up.
/// </summary>
/// <param name="What">The purpose of the address, for messages: "HTTP" or "peer".</param>
internal sealed record ListenAddress(string What, string Text)
{
    private const string Localhost = "localhost";

    /// <summary>The endpoint to bind: 127.0.0.1 for localhost, and the wildcard address for any other name.</summary>
    /// <exception cref="StartException">The text is not a host and a port.</exception>
    public IPEndPoint EndPoint
    {
        get
        {
            var (host, port) = HostAndPort;
            if (IsLocalhost) return new(IPAddress.Loopback, port);
            // IPv6Any listens on the IPv4 addresses, too.
            var all = Socket.OSSupportsIPv6 ? IPAddress.IPv6Any : IPAddress.Any;
            return new(IPAddress.TryParse(host, out var address) ? address : all, port);
        }
    }

    public int Port => HostAndPort.Port;

    private bool IsLocalhost => HostAndPort.Host.Equals(Localhost, StringComparison.OrdinalIgnoreCase);

    private (string Host, int Port) HostAndPort => TryParse(Text, out var host, out var port)
        ? (host, port)
        : throw new StartException($"the {What} address '{Text}' is not a host and a port");

    /// <summary>Whether the host is an IP address or localhost, and so needs no DNS lookup.</summary>
    public bool IsFixed => IsLocalhost || IPAddress.TryParse(Host, out _);

    /// <summary>The address without its port.</summary>
    public string Host => HostAndPort.Host;

    /// <exception cref="StartException">The text is not an address.</exception>
    public void Listen(KestrelServerOptions kestrel) => Listen(kestrel, _ => { });

    /// <inheritdoc cref="Listen(KestrelServerOptions)"/>
    public void Listen(KestrelServerOptions kestrel, Action<ListenOptions> configure)
    {
        if (IsLocalhost) kestrel.ListenLocalhost(Port, configure);
        else if (IsFixed) kestrel.Listen(EndPoint, configure);
        else kestrel.ListenAnyIP(Port, configure);
    }

    /// <summary>
    /// Checks that the address is free by binding it briefly. Called before the disk is opened, so that a node that
    /// cannot listen does not modify the disk.
    /// </summary>
    /// <exception cref="StartException">The address is in use, or does not belong to this machine.</exception>
    public void EnsureFree()
    {
        Probe(EndPoint);
        if (!IsLocalhost || !Socket.OSSupportsIPv6) return;
        try
        {
            Probe(new(IPAddress.IPv6Loopback, EndPoint.Port));
        }
        catch (StartException e) when (
            e.InnerException is SocketException { SocketErrorCode: SocketError.AddressNotAvailable })
        {
            // Without ::1, as in many containers, localhost is only 127.0.0.1.
        }
    }

    private void Probe(IPEndPoint point)
    {
        using var probe = new TcpListener(point);
        try
        {
            probe.Start();
        }
        catch (SocketException e)
        {
            throw Unusable(e);
        }
    }

    /// <param name="host">The host, with its brackets if it is an IPv6 address.</param>
    /// <returns>False if the text is not a host and a port.</returns>
    public static bool TryParse(string text, out string host, out int port)
    {
        var colon = text.LastIndexOf(':');
        host = text[..Math.Max(0, colon)];
        var isPort = ushort.TryParse(text.AsSpan(colon + 1), NumberStyles.None, null, out var number) && number > 0;
        port = number;
        return isPort && Uri.CheckHostName(host) switch
        {
            UriHostNameType.IPv4 => true,
            UriHostNameType.IPv6 => host[0] == '[',
            // No host name has a numeric last label, so that would be a mistyped IP address.
            UriHostNameType.Dns => !host[(host.LastIndexOf('.') + 1)..].All(char.IsAsciiDigit),
            _ => false,
        };
    }

    public StartException Unusable(Exception why) => new(
        $"cannot listen on the {What} address {Text} ({why.Message});"
        + " free it, or configure another address"
        + (OutgoingPorts.Include(Port) && IsTaken(why) ? $". {OutgoingPorts.Warning(Port)}" : ""),
        why)
    {
        IsTransient = true,
    };

    /// <summary>Whether an exception means that the address is in use.</summary>
    /// <param name="why">The exception of a socket, or of Kestrel, which wraps it.</param>
    private static bool IsTaken(Exception? why) => why switch
    {
        null => false,
        SocketException socket => socket.SocketErrorCode == SocketError.AddressAlreadyInUse,
        _ => IsTaken(why.InnerException),
    };
}

/// <summary>
/// The ephemeral port range, from which the system assigns ports to outgoing connections. While a node is down, any
/// program's connection may take the node's port if it is in this range.
/// </summary>
internal static class OutgoingPorts
{
    private const string LinuxFile = "/proc/sys/net/ipv4/ip_local_port_range";

    private static readonly (int First, int Last) Range = Read();

    public static bool Include(int port) => port >= Range.First && port <= Range.Last;

    /// <returns>A message that explains what may have taken the port, and what to do.</returns>
    public static string Warning(int port) =>
        $"Port {port} is one of those that the system gives to outgoing connections, {Range.First} to {Range.Last}: a"
        + " connection of any program may use it for now. Try again, or choose a port outside this range";

    private static (int First, int Last) Read()
    {
        var usual = (49152, 65535); // of Windows and macOS
        try
        {
            if (!File.Exists(LinuxFile)) return usual;
            var bounds = File.ReadAllText(LinuxFile).Split('\t').Select(text => int.Parse(text, null)).ToArray();
            return (bounds[0], bounds[1]);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return usual;
        }
    }
}
