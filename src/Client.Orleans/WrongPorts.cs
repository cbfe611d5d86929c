using System.Net.Sockets;
using System.Text;

namespace OrleansKv.Client;

/// <summary>
/// Recognizes the ports that are mistaken for a gateway, by their answer to the line "PING". An HTTP server and a Redis
/// port both answer it, while a gateway closes the connection.
/// </summary>
internal static class WrongPorts
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(1);

    /// <returns>A description of the protocol at each address, or null if any of them may be a gateway.</returns>
    public static async Task<string?> DescribeAsync(
        IEnumerable<(string Host, int Port)> addresses, TimeProvider time, CancellationToken cancellation)
    {
        List<string> found = [];
        foreach (var (host, port) in addresses)
        {
            using var timeout = new CancellationTokenSource(MaxWait, time);
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellation);
            if (await ProtocolAsync(host, port, limit.Token).ConfigureAwait(false) is not { } protocol) return null;
            found.Add($"{host}:{port} speaks {protocol}");
        }
        return string.Join(", ", found);
    }

    private static async Task<string?> ProtocolAsync(string host, int port, CancellationToken cancellation)
    {
        var start = new byte["HTTP/".Length];
        try
        {
            using var socket = await new Dialer(MaxWait).ConnectAsync(host, port, cancellation).ConfigureAwait(false);
            using var stream = new NetworkStream(socket);
            await stream.WriteAsync("PING\r\n"u8.ToArray(), cancellation).ConfigureAwait(false);
            await stream.ReadExactlyAsync(start, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (e is SocketException or IOException or OperationCanceledException)
        {
            return null;
        }
        return Encoding.ASCII.GetString(start) switch
        {
            "HTTP/" => "HTTP",
            "+PONG" => "the Redis protocol",
            _ => null,
        };
    }
}
