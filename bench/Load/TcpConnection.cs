using System.Net;
using System.Net.Sockets;

namespace OrleansKv.Load;

/// <summary>
/// Writes a request into a buffer, and reads the answer no further than needed. On a machine that also runs the
/// servers, every microsecond of the client is taken from them.
/// </summary>
internal abstract class TcpConnection : IConnection
{
    private const int BufferBytes = 32 * 1024;

    private readonly Socket _socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)
    {
        NoDelay = true,
    };

    private readonly byte[] _request = new byte[BufferBytes];
    private readonly byte[] _answer = new byte[BufferBytes];

    public async ValueTask OpenAsync(IPEndPoint server, CancellationToken cancellation)
    {
        await _socket.ConnectAsync(server, cancellation);
        var greeting = WriteGreeting(_request);
        if (greeting > 0) await AskAsync(greeting, cancellation);
    }

    public ValueTask<Ending> PutAsync(
        long key, ReadOnlyMemory<byte> value, CancellationToken cancellation) =>
        AskAsync(WritePut(_request, key, value.Span), cancellation);

    public ValueTask<Ending> GetAsync(long key, CancellationToken cancellation) =>
        AskAsync(WriteGet(_request, key), cancellation);

    public void Dispose() => _socket.Dispose();

    /// <summary>The first request of a connection.</summary>
    /// <returns>Its length; 0 when the protocol has none.</returns>
    protected virtual int WriteGreeting(Span<byte> request) => 0;

    /// <returns>The length of the request.</returns>
    protected abstract int WritePut(Span<byte> request, long key, ReadOnlySpan<byte> value);

    /// <returns>The length of the request.</returns>
    protected abstract int WriteGet(Span<byte> request, long key);

    /// <returns>Null while the answer is incomplete.</returns>
    /// <exception cref="IOException">It is not an answer of this protocol.</exception>
    protected abstract Ending? Read(ReadOnlySpan<byte> answer);

    private async ValueTask<Ending> AskAsync(int length, CancellationToken cancellation)
    {
        for (var sent = 0; sent < length;)
            sent += await _socket.SendAsync(_request.AsMemory(sent, length - sent), SocketFlags.None, cancellation);
        var filled = 0;
        while (true)
        {
            var read = await _socket.ReceiveAsync(_answer.AsMemory(filled), SocketFlags.None, cancellation);
            if (read == 0) throw new IOException("The connection was closed.");
            filled += read;
            if (Read(_answer.AsSpan(0, filled)) is { } outcome) return outcome;
            if (filled == _answer.Length) throw new IOException("The answer is too long.");
        }
    }
}
