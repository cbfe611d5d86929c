using System.Buffers.Binary;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;

namespace OrleansKv.Client;

/// <summary>What a port has turned out to be.</summary>
internal enum PortKind
{
    /// <summary>The port could not be reached, or its answer was late or not recognized.</summary>
    Unknown,

    /// <summary>The port accepts connections, and closes them without an answer.</summary>
    Closing,
    Http,
    Redis,

    /// <summary>A gateway, or the port at which silos talk to each other.</summary>
    Orleans,
}

/// <summary>Finds out which protocol a port speaks, to explain why a client cannot use it.</summary>
internal static class WrongPorts
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(1);

    /// <summary>An HTTP server and a Redis port both answer this line, while a gateway closes the connection.</summary>
    private static readonly byte[] Ping = [.. "PING\r\n"u8];

    /// <summary>
    /// The preamble with which an Orleans client "port-check" connects to the cluster "orleanskv", after its length. A
    /// gateway answers with its own preamble. After an invalid one, it may close the connection without that answer.
    /// </summary>
    private static readonly byte[] ClientPreamble =
    [
        45, 0, 0, 0, 0x20, 0x21, 0x20, 0x20, 0x41, 0x15, .. "sys.client"u8, 0xE0, 0xE0,
        0x21, 0x41, 0x15, .. "port-check"u8, 0xE0, 0xE0, 0x42, 0x13, .. "orleanskv"u8, 0xE0,
    ];

    /// <summary>A silo port refuses clients, but sends its own preamble while it waits for the rest of this.</summary>
    private static readonly byte[] PartialPreamble = ClientPreamble[..5];

    /// <returns>A description of the protocol at each address, or null if any of them may be a gateway.</returns>
    public static async Task<string?> DescribeAsync(
        IEnumerable<(string Host, int Port)> addresses, CancellationToken cancellation)
    {
        List<string> found = [];
        foreach (var (host, port) in addresses)
        {
            var kind = await AskAsync(new(MaxWait), host, port, Ping, null, cancellation).ConfigureAwait(false);
            if (kind is not (PortKind.Http or PortKind.Redis)) return null;
            found.Add($"{host}:{port} speaks {(kind == PortKind.Http ? "HTTP" : "the Redis protocol")}");
        }
        return string.Join(", ", found);
    }

    /// <param name="tls">The options for a TLS handshake, or null for none.</param>
    public static async Task<PortKind> IdentifyAsync(Uri address, HostNames names, SslClientAuthenticationOptions? tls)
    {
        var dialer = new Dialer(MaxWait) { Names = names };
        foreach (var question in new[] { Ping, ClientPreamble, PartialPreamble })
        {
            var kind = await AskAsync(dialer, address.IdnHost, address.Port, question, tls, CancellationToken.None)
                .ConfigureAwait(false);
            if (question == Ping ? kind != PortKind.Closing : kind == PortKind.Orleans) return kind;
        }
        return PortKind.Closing;
    }

    private static async Task<PortKind> AskAsync(
        Dialer dialer, string host, int port, byte[] question, SslClientAuthenticationOptions? tls,
        CancellationToken cancellation)
    {
        using var timeout = new CancellationTokenSource(MaxWait, RealClock.Time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellation);
        var start = new byte["HTTP/".Length];
        try
        {
            using var socket = await dialer.ConnectAsync(host, port, limit.Token).ConfigureAwait(false);
            using Stream stream = tls is null ? new NetworkStream(socket) : new SslStream(new NetworkStream(socket));
            if (stream is SslStream secure)
                await secure.AuthenticateAsClientAsync(tls!, limit.Token).ConfigureAwait(false);
            await stream.WriteAsync(question, limit.Token).ConfigureAwait(false);
            await stream.ReadExactlyAsync(start, limit.Token).ConfigureAwait(false);
        }
        catch (IOException)
        {
            return PortKind.Closing;
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException or AuthenticationException)
        {
            return PortKind.Unknown;
        }
        return KindOf(start);
    }

    private static PortKind KindOf(ReadOnlySpan<byte> start)
    {
        if (start.SequenceEqual("HTTP/"u8)) return PortKind.Http;
        if (start.SequenceEqual("+PONG"u8) || "-NOAUTH"u8.StartsWith(start)) return PortKind.Redis;
        var isPreamble = BinaryPrimitives.ReadInt32LittleEndian(start) is > 0 and <= 1024 && start[^1] == 0x20;
        return isPreamble ? PortKind.Orleans : PortKind.Unknown;
    }
}
