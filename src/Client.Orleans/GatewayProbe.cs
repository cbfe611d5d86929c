using System.Net;
using System.Net.Sockets;

namespace OrleansKv.Client;

/// <summary>Finds out whether the process behind a gateway runs.</summary>
internal static class GatewayProbe
{
    /// <summary>
    /// Probes a gateway by connecting, closing the sending side, and waiting for the gateway to close its side.
    /// Connecting alone proves nothing, because the operating system accepts connections for a process that hangs.
    /// </summary>
    /// <param name="limit">When it is canceled, the gateway counts as silent.</param>
    public static async Task<ProbeResult> RunAsync(EndPoint gateway, CancellationToken limit)
    {
        try
        {
            using var socket = new Socket(gateway.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(gateway, limit).ConfigureAwait(false);
            socket.Shutdown(SocketShutdown.Send);
            await socket.ReceiveAsync(new byte[1], limit).ConfigureAwait(false);
            return ProbeResult.Answers;
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode switch
            {
                SocketError.ConnectionReset => ProbeResult.Answers,
                SocketError.ConnectionRefused => ProbeResult.Refuses,
                _ => ProbeResult.Silent,
            };
        }
        catch (OperationCanceledException)
        {
            return ProbeResult.Silent;
        }
    }

    public static async Task<ProbeResult> RunAsync(EndPoint gateway, TimeSpan maxWait, TimeProvider time)
    {
        using var limit = new CancellationTokenSource(maxWait, time);
        return await RunAsync(gateway, limit.Token).ConfigureAwait(false);
    }

    /// <summary>Returns true as soon as any probe is answered, without waiting for silent gateways.</summary>
    public static async Task<bool> AnyAnswersAsync(Task<ProbeResult>[] probes)
    {
        await foreach (var probe in Task.WhenEach(probes).ConfigureAwait(false))
            if (await probe.ConfigureAwait(false) == ProbeResult.Answers)
                return true;
        return false;
    }
}

internal enum ProbeResult
{
    Answers,

    /// <summary>
    /// The connection was refused because nothing listens, so calls fail immediately instead of hanging.
    /// </summary>
    Refuses,

    /// <summary>The process hangs, or its machine is gone.</summary>
    Silent,
}
