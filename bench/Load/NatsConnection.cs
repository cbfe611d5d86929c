using System.Buffers.Text;
using System.Text;
using System.Text.Unicode;

namespace OrleansKv.Load;

/// <summary>
/// A bucket of NATS JetStream, as its client libraries use it: a put is a message that the stream acknowledges, a get
/// asks any replica for the last message of a subject.
/// </summary>
/// <remarks>
/// Does not answer the server's pings: two may stay unanswered, two minutes apart, and no connection lives that long.
/// </remarks>
internal sealed class NatsConnection : TcpConnection
{
    private readonly string _inbox = $"_INBOX.{Guid.NewGuid():N}";

    protected override int WriteGreeting(Span<byte> request)
    {
        Utf8.TryWrite(
            request,
            $"CONNECT {{\"verbose\":false,\"headers\":true,\"no_responders\":true}}\r\nSUB {_inbox} 1\r\nPING\r\n",
            out var length);
        return length;
    }

    protected override int WritePut(Span<byte> request, long key, ReadOnlySpan<byte> value)
    {
        Utf8.TryWrite(request, $"PUB {Subject(key)} {_inbox} {value.Length}\r\n", out var length);
        value.CopyTo(request[length..]);
        length += value.Length;
        "\r\n"u8.CopyTo(request[length..]);
        return length + 2;
    }

    protected override int WriteGet(Span<byte> request, long key)
    {
        Utf8.TryWrite(
            request,
            $"PUB $JS.API.DIRECT.GET.KV_{Protocol.NatsBucket}.{Subject(key)} {_inbox} 0\r\n\r\n",
            out var length);
        return length;
    }

    protected override Ending? Read(ReadOnlySpan<byte> answer)
    {
        for (var rest = answer; rest.IndexOf("\r\n"u8) is >= 0 and var end;)
        {
            var line = rest[..end];
            rest = rest[(end + 2)..];
            if (line.SequenceEqual("PONG"u8)) return Ending.Success;
            if (line.StartsWith("MSG "u8) || line.StartsWith("HMSG "u8)) return ReadMessage(line, rest);
            if (line.StartsWith("-ERR"u8)) throw new IOException($"NATS answered {Encoding.ASCII.GetString(line)}");
        }
        return null; // INFO and PING may come before the answer
    }

    private static string Subject(long key) => $"$KV.{Protocol.NatsBucket}.{Protocol.KeyName(key)}";

    /// <param name="line">Its last number is the length of headers and payload.</param>
    private static Ending? ReadMessage(ReadOnlySpan<byte> line, ReadOnlySpan<byte> body)
    {
        if (!Utf8Parser.TryParse(line[(line.LastIndexOf((byte)' ') + 1)..], out int length, out _))
            throw new IOException($"NATS answered {Encoding.ASCII.GetString(line)}");
        if (body.Length < length + 2) return null;
        if (body.StartsWith("NATS/1.0 404"u8)) return Ending.Absent;
        var isFailure = body.StartsWith("NATS/1.0 5"u8) || body.StartsWith("{\"error\""u8);
        return isFailure ? Ending.Failure : Ending.Success;
    }
}
