using System.Buffers.Text;
using System.Text.Unicode;

namespace OrleansKv.Load;

/// <summary>
/// RESP with several commands in one packet, on keys that are spread evenly. To the generator they are one operation,
/// which fails if any of them does.
/// </summary>
/// <param name="waitsForReplica">One WAIT follows the SETs of a packet.</param>
/// <param name="first">A plain line that precedes the first SETs of a connection.</param>
/// <param name="read">The plain lines that are sent in place of GET, with % for the key.</param>
internal sealed class RedisPipeline(int depth, long keys, bool waitsForReplica, string? first, string? read)
    : TcpConnection
{
    private string? _first = first;
    private int _replies;

    protected override int WritePut(Span<byte> request, long key, ReadOnlySpan<byte> value)
    {
        var length = 0;
        _replies = depth + (waitsForReplica ? 1 : 0) + (_first is null ? 0 : 1);
        if (_first is not null) Utf8.TryWrite(request, $"{_first}\r\n", out length);
        _first = null;
        for (var i = 0; i < depth; i++)
        {
            var name = NameOf(key, i);
            Utf8.TryWrite(
                request[length..], $"*3\r\n$3\r\nSET\r\n${name.Length}\r\n{name}\r\n${value.Length}\r\n",
                out var written);
            value.CopyTo(request[(length + written)..]);
            length += written + value.Length + 2;
            "\r\n"u8.CopyTo(request[(length - 2)..]);
        }
        if (!waitsForReplica) return length;
        RedisConnection.Wait.CopyTo(request[length..]);
        return length + RedisConnection.Wait.Length;
    }

    protected override int WriteGet(Span<byte> request, long key)
    {
        var length = 0;
        for (var i = 0; i < depth; i++)
        {
            var name = NameOf(key, i);
            int written;
            if (read is not null) Utf8.TryWrite(request[length..], $"{read.Replace("%", name)}\r\n", out written);
            else Utf8.TryWrite(request[length..], $"*2\r\n$3\r\nGET\r\n${name.Length}\r\n{name}\r\n", out written);
            length += written;
        }
        _replies = depth * (1 + read.AsSpan().Count('\n'));
        return length;
    }

    protected override Ending? Read(ReadOnlySpan<byte> answer)
    {
        var outcome = Ending.Success;
        for (var left = _replies; left > 0; left--)
        {
            if (answer.IndexOf("\r\n"u8) is not (>= 0 and var end)) return null;
            var line = answer[..end];
            if (line[0] == '-' || line.SequenceEqual("$-1"u8) || line.SequenceEqual(":0"u8)) outcome = Ending.Failure;
            else if (line[0] == '$' && Utf8Parser.TryParse(line[1..], out int bulk, out _)) end += bulk + 2;
            else if (line[0] == '*' && Utf8Parser.TryParse(line[1..], out int items, out _)) left += items;
            if (answer.Length < end + 2) return null;
            answer = answer[(end + 2)..];
        }
        return outcome;
    }

    private string NameOf(long key, int place) => Protocol.KeyName((key + (place * keys / depth)) % keys);
}
