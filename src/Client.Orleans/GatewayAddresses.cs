using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Orleans.Messaging;

namespace OrleansKv.Client;

/// <summary>
/// The gateways of nodes whose membership is in the store itself, where a client cannot read it. Orleans distributes
/// calls over all gateways of the list and removes only those that refuse a connection, so the list omits those that do
/// not answer.
/// </summary>
internal sealed class GatewayAddresses(IReadOnlyList<(string Host, int Port)> addresses) : IGatewayListProvider
{
    private const int HighestPort = 65_535;

    /// <summary>The first packet of a connection may be lost, and is sent again after a second.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(2);

    /// <summary>Names are resolved and gateways are probed this often, and whenever no gateway is left.</summary>
    public static TimeSpan RefreshPeriod => TimeSpan.FromSeconds(10);

    public TimeSpan MaxStaleness => RefreshPeriod;

    public bool IsUpdatable => true;

    /// <exception cref="ArgumentException">An address is not host:port, or there is none.</exception>
    public static GatewayAddresses Parse(IReadOnlyList<string> addresses)
    {
        if (addresses.Count == 0) throw new ArgumentException("Name at least one gateway.", nameof(addresses));
        return new([.. addresses.Select(Parse)]);
    }

    public Task InitializeGatewayListProvider() => Task.CompletedTask;

    /// <returns>Those that answer; if none does, all.</returns>
    /// <exception cref="SocketException">No name can be resolved.</exception>
    public async Task<IList<Uri>> GetGateways()
    {
        var resolved = await Task.WhenAll(addresses.Select(address => ResolveAsync(address.Host)));
        var gateways = addresses.Zip(resolved).SelectMany(found => (found.Second ?? []).Select(ip =>
            new IPEndPoint(ip, found.First.Port))).Distinct().ToArray();
        if (gateways.Length == 0) throw new SocketException((int)SocketError.HostNotFound);
        var answers = await Task.WhenAll(gateways.Select(AnswersAsync));
        var isAnyLeft = answers.Contains(true);
        return [.. gateways.Where((_, i) => answers[i] || !isAnyLeft).Select(ip => new Uri($"gwy.tcp://{ip}/0"))];
    }

    /// <summary>
    /// The system accepts connections for a process that hangs. So the probe ends its side of the connection, and waits
    /// until the gateway closes the other side.
    /// </summary>
    private static async Task<bool> AnswersAsync(IPEndPoint gateway)
    {
#pragma warning disable RS0030 // a real socket
        using var limit = new CancellationTokenSource(MaxWait, TimeProvider.System);
#pragma warning restore RS0030
        using var socket = new Socket(gateway.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(gateway, limit.Token);
            socket.Shutdown(SocketShutdown.Send);
            await socket.ReceiveAsync(new byte[1], limit.Token);
            return true;
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            return e is SocketException { SocketErrorCode: SocketError.ConnectionReset };
        }
    }

    /// <returns>Null if the name cannot be resolved now.</returns>
    private static async Task<IPAddress[]?> ResolveAsync(string host)
    {
        try
        {
            return IPAddress.TryParse(host, out var ip) ? [ip] : await Dns.GetHostAddressesAsync(host);
        }
        catch (SocketException)
        {
            return null;
        }
    }

    private static (string Host, int Port) Parse(string address)
    {
        var colon = address.LastIndexOf(':');
        var host = address[..Math.Max(0, colon)];
        var isPort = int.TryParse(
            address.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port);
        return isPort && port is >= 1 and <= HighestPort && Uri.CheckHostName(host) != UriHostNameType.Unknown
            ? (host, port)
            : throw new ArgumentException(
                $"'{address}' is not the address of a gateway: use host:port, as \"gateway\" in the cluster file.",
                nameof(address));
    }
}
