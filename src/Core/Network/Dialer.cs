using System.Net;
using System.Net.Sockets;

namespace OrleansKv;

/// <summary>
/// Opens the TCP connections of nodes and clients. The lookup of a name has a time limit of its own, and the addresses
/// race each other ("Happy Eyeballs"). .NET alone would wait minutes for a first address that drops packets.
/// </summary>
/// <param name="maxConnect">The longest wait for a connection once the addresses are known.</param>
internal sealed class Dialer(TimeSpan maxConnect)
{
    /// <summary>How long an address is tried alone before the next one is tried as well.</summary>
    private static readonly TimeSpan HeadStart = TimeSpan.FromMilliseconds(200);

#pragma warning disable RS0030 // real sockets
    private static readonly TimeProvider Time = TimeProvider.System;
#pragma warning restore RS0030

    public HostNames Names { get; init; } = HostNames.System;

    /// <summary>The longest wait for the addresses of a name.</summary>
    public TimeSpan MaxLookup { get; init; } = HostNames.MaxLookup;

    /// <summary>Opens a TCP connection, as the ConnectCallback of a SocketsHttpHandler.</summary>
    public async ValueTask<Stream> OpenAsync(SocketsHttpConnectionContext target, CancellationToken cancellation)
    {
        var to = target.DnsEndPoint;
        var socket = await ConnectAsync(to.Host, to.Port, cancellation).ConfigureAwait(false);
        return new NetworkStream(socket, ownsSocket: true);
    }

    /// <exception cref="SocketException">The name was not resolved, or no address accepted in time.</exception>
    public async Task<Socket> ConnectAsync(string host, int port, CancellationToken cancellation)
    {
        var addresses = await Names.ResolveAsync(host, MaxLookup, cancellation).ConfigureAwait(false);
        using var timeout = new CancellationTokenSource(maxConnect, Time);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellation);
        try
        {
            return addresses is [var only]
                ? await ConnectAsync(new(only, port), limit.Token).ConfigureAwait(false)
                : await RaceAsync(addresses, port, limit).ConfigureAwait(false);
        }
        catch (SocketException) when (cancellation.IsCancellationRequested)
        {
            throw new OperationCanceledException(cancellation);
        }
    }

    private async Task<Socket> RaceAsync(IPAddress[] addresses, int port, CancellationTokenSource limit)
    {
        // However many addresses there are, the last one still gets half of the time.
        var headStart = TimeSpan.FromTicks(Math.Min(HeadStart.Ticks, maxConnect.Ticks / 2 / addresses.Length));
        var attempts = Staggered.RunAsync(addresses, TryAddressAsync, _ => headStart, Time);
        Socket? winner = null;
        SocketException? failure = null;
        // The loop also awaits the losers, because one may have connected before it was canceled.
        await foreach (var attempt in attempts.ConfigureAwait(false))
        {
            try
            {
                var socket = await attempt.ConfigureAwait(false);
                if (winner is null) winner = socket;
                else socket.Dispose();
                await limit.CancelAsync().ConfigureAwait(false);
            }
            catch (SocketException e)
            {
                // A refusal comes from the host itself, so it says more than the failure of another address.
                if (failure?.SocketErrorCode != SocketError.ConnectionRefused) failure = e;
            }
        }
        return winner ?? throw failure!;

        async Task<Socket> TryAddressAsync(IPAddress address)
        {
            try
            {
                return await ConnectAsync(new(address, port), limit.Token).ConfigureAwait(false);
            }
            catch (SocketException e) when (
                e.SocketErrorCode == SocketError.ConnectionRefused && address.Equals(addresses[^1]))
            {
                // The node is probably down. An earlier address that drops packets must not hide that for long.
#pragma warning disable RS0030 // real sockets
                limit.CancelAfter(2 * HeadStart);
#pragma warning restore RS0030
                throw;
            }
        }
    }

    private static async Task<Socket> ConnectAsync(IPEndPoint address, CancellationToken limit)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(address, limit).ConfigureAwait(false);
            return socket;
        }
        catch (Exception e)
        {
            socket.Dispose();
            if (e is OperationCanceledException) throw new SocketException((int)SocketError.TimedOut);
            // A machine without IPv6 rejects such an address before it sends anything.
            if (e is NotSupportedException) throw new SocketException((int)SocketError.AddressFamilyNotSupported);
            throw;
        }
    }
}
