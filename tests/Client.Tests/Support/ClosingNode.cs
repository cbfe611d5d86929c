using System.Net;
using System.Net.Sockets;
using System.Text;

namespace OrleansKv.Client.Tests.Support;

/// <summary>Reads each request and closes its connection without an answer, as a killed process does.</summary>
internal sealed class ClosingNode : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly Task _running;
    private int _requests;

    public ClosingNode()
    {
        _listener.Start();
        _running = RunAsync();
    }

    public string Address => $"{_listener.LocalEndpoint}";

    public int Requests => Volatile.Read(ref _requests);

    public async ValueTask DisposeAsync()
    {
        _listener.Dispose();
        await _running;
    }

    private async Task RunAsync()
    {
        try
        {
            while (true) await ReadAsync();
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException or InvalidOperationException)
        {
            // The test has ended.
        }
    }

    private async Task ReadAsync()
    {
        using var connection = await _listener.AcceptSocketAsync();
        var (text, buffer) = ("", new byte[4096]);
        while (!text.Contains("\r\n\r\n", StringComparison.Ordinal))
        {
            var read = await connection.ReceiveAsync(buffer);
            if (read == 0) return;
            text += Encoding.ASCII.GetString(buffer, 0, read);
            if (!text.Contains(" HTTP/", StringComparison.Ordinal)) return; // the client's check of the port
        }
        Interlocked.Increment(ref _requests);
        connection.Shutdown(SocketShutdown.Both);
    }
}
