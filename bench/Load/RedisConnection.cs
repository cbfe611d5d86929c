using System.Buffers.Text;
using System.Text;
using System.Text.Unicode;

namespace OrleansKv.Load;

/// <summary>RESP, version 2: SET, GET and WAIT.</summary>
internal sealed class RedisConnection(bool waitsForReplica) : TcpConnection
{
    /// <summary>One replica, for a second at most; in the same packet as the SET.</summary>
    public static ReadOnlySpan<byte> Wait => "*3\r\n$4\r\nWAIT\r\n$1\r\n1\r\n$4\r\n1000\r\n"u8;

    protected override int WritePut(Span<byte> request, long key, ReadOnlySpan<byte> value)
    {
        var name = Protocol.KeyName(key);
        Utf8.TryWrite(request, $"*3\r\n$3\r\nSET\r\n${name.Length}\r\n{name}\r\n${value.Length}\r\n", out var length);
        value.CopyTo(request[length..]);
        length += value.Length;
        "\r\n"u8.CopyTo(request[length..]);
        length += 2;
        if (!waitsForReplica) return length;
        Wait.CopyTo(request[length..]);
        return length + Wait.Length;
    }

    protected override int WriteGet(Span<byte> request, long key)
    {
        var name = Protocol.KeyName(key);
        Utf8.TryWrite(request, $"*2\r\n$3\r\nGET\r\n${name.Length}\r\n{name}\r\n", out var length);
        return length;
    }

    protected override Ending? Read(ReadOnlySpan<byte> answer)
    {
        var end = answer.IndexOf("\r\n"u8);
        if (end < 0) return null;
        var line = answer[..end];
        var rest = answer[(end + 2)..];
        if (line.SequenceEqual("+OK"u8)) return waitsForReplica ? ReadWait(rest) : Ending.Success;
        if (line.SequenceEqual("$-1"u8)) return Ending.Absent;
        if (line[0] != '$' || !Utf8Parser.TryParse(line[1..], out int length, out _))
            throw new IOException($"Redis answered {Encoding.ASCII.GetString(line)}");
        return rest.Length < length + 2 ? null : Ending.Success;
    }

    private static Ending? ReadWait(ReadOnlySpan<byte> answer)
    {
        if (!answer.EndsWith("\r\n"u8)) return null;
        return answer.SequenceEqual(":0\r\n"u8) ? Ending.Failure : Ending.Success;
    }
}
