using System.Net;
using System.Net.Sockets;
using System.Text;

namespace OrleansKv.Api.Tests.Support;

/// <summary>A client that stops in the middle: of its request, or of the answer.</summary>
internal sealed class SlowClient : IDisposable
{
    private readonly Socket _socket = new(SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = 4096 };

    private SlowClient()
    {
    }

    /// <param name="request">All that it sends, unless it is told to continue.</param>
    public static async Task<SlowClient> SendAsync(ApiNode node, string request)
    {
        var client = new SlowClient();
        await client._socket.ConnectAsync(IPAddress.Loopback, node.Address.Port).Soon();
        for (var rest = Encoding.ASCII.GetBytes(request).AsMemory(); !rest.IsEmpty;)
            rest = rest[await client._socket.SendAsync(rest).AsTask().Soon()..];
        return client;
    }

    /// <returns>When the answer has begun. The client reads no more of it.</returns>
    public static async Task<SlowClient> ReadAsync(ApiNode node, string request)
    {
        var client = await SendAsync(node, request);
        Assert.Equal("HTTP/1.1 200 OK", await client.BeginningOfAnswerAsync());
        return client;
    }

    public async Task<string> BeginningOfAnswerAsync()
    {
        var begin = new byte[15];
        await _socket.ReceiveAsync(begin).Soon();
        return Encoding.ASCII.GetString(begin);
    }

    /// <summary>Reads a further part of the answer, and fails if the node has closed the connection.</summary>
    public async Task SkipAsync(int bytes)
    {
        await using var stream = new NetworkStream(_socket);
        await stream.ReadExactlyAsync(new byte[bytes]).AsTask().Soon();
    }

    public Task ContinueAsync(string rest) => _socket.SendAsync(Encoding.ASCII.GetBytes(rest)).Soon();

    public void Dispose() => _socket.Dispose();
}
