using System.Buffers;
using System.Buffers.Text;

namespace OrleansKv.Redis.Wire;

/// <summary>
/// Encodes replies as RESP2 or RESP3: a header, then either the payload and its CRLF, or the nested items.
/// </summary>
internal static class RespWriter
{
    /// <summary>The most bytes in a header: the type character, a 64-bit number and CRLF.</summary>
    private const int LongestHead = 23;

    public static void Write(IBufferWriter<byte> to, RespReply reply, bool isResp3)
    {
        WriteHead(to, reply, isResp3);
        to.Write(reply.Bytes.Span);
        WriteEnd(to, reply);
        foreach (var item in reply.Items) Write(to, item, isResp3);
    }

    public static void WriteHead(IBufferWriter<byte> to, RespReply reply, bool isResp3)
    {
        var count = reply.Items.Length;
        switch (reply.Type)
        {
            case RespType.Status: to.Write("+"u8); break;
            case RespType.Error: to.Write("-"u8); break;
            case RespType.Boolean when isResp3: to.Write(reply.Number == 0 ? "#f\r\n"u8 : "#t\r\n"u8); break;
            case RespType.Double when isResp3: to.Write(","u8); break;
            case RespType.Integer or RespType.Boolean: Line(to, ':', reply.Number); break;
            case RespType.Verbatim when isResp3:
                Line(to, '=', reply.Bytes.Length + "txt:"u8.Length);
                to.Write("txt:"u8);
                break;
            case RespType.Bulk or RespType.Verbatim or RespType.Double: Line(to, '$', reply.Bytes.Length); break;
            case RespType.Null or RespType.NullArray when isResp3: to.Write("_\r\n"u8); break;
            case RespType.Null: Line(to, '$', -1); break;
            case RespType.NullArray: Line(to, '*', -1); break;
            case RespType.Map when isResp3: Line(to, '%', count / 2); break;
            case RespType.Set when isResp3: Line(to, '~', count); break;
            case RespType.Push when isResp3: Line(to, '>', count); break;
            case RespType.Series: break;
            default: Line(to, '*', count); break;
        }
    }

    public static void WriteEnd(IBufferWriter<byte> to, RespReply reply)
    {
        if (reply.Type is RespType.Status or RespType.Error or RespType.Bulk or RespType.Verbatim or RespType.Double)
            to.Write("\r\n"u8);
    }

    private static void Line(IBufferWriter<byte> to, char type, long number)
    {
        var line = to.GetSpan(LongestHead);
        line[0] = (byte)type;
        Utf8Formatter.TryFormat(number, line[1..], out var digits);
        "\r\n"u8.CopyTo(line[(1 + digits)..]);
        to.Advance(digits + 3);
    }
}
