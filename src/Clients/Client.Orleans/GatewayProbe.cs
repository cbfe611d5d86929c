using System.Net;
using System.Net.Sockets;

namespace OrleansKv.Client;

/// <summary>Finds out whether the process behind a gateway runs.</summary>
internal static class GatewayProbe
{
    /// <summary>The timeout of a probe. It allows for a lost first packet, which TCP repeats after a second.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(2);

    /// <summary>How long a probe may stay unanswered after another gateway has answered.</summary>
    private static readonly TimeSpan MaxLag = TimeSpan.FromMilliseconds(550);

    /// <summary>Creates the failure detector for the gateways of one client.</summary>
    public static NodeHealth<EndPoint> NewHealth() => new(RunAsync, MaxLag, RealClock.Time);

    /// <summary>
    /// Probes a gateway by connecting, closing the sending side, and waiting for the gateway to close its side.
    /// Connecting alone proves nothing, because the operating system accepts connections for a process that hangs.
    /// </summary>
    private static async Task<ProbeResult> RunAsync(EndPoint gateway)
    {
        using var limit = new CancellationTokenSource(MaxWait, RealClock.Time);
        try
        {
            using var socket = new Socket(gateway.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(gateway, limit.Token).ConfigureAwait(false);
            socket.Shutdown(SocketShutdown.Send);
            await socket.ReceiveAsync(new byte[1], limit.Token).ConfigureAwait(false);
            return ProbeResult.Serves;
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode switch
            {
                SocketError.ConnectionReset => ProbeResult.Serves,
                SocketError.ConnectionRefused => ProbeResult.Refuses,
                _ => ProbeResult.Silent,
            };
        }
        catch (OperationCanceledException)
        {
            return ProbeResult.Silent;
        }
    }
}
