using System.Text;
using System.Text.Unicode;

namespace OrleansKv.Load;

/// <summary>HTTP/1.1; what is in the requests depends on the system.</summary>
internal abstract class HttpConnection : TcpConnection
{
    protected static int Post(Span<byte> request, string path, string json)
    {
        Utf8.TryWrite(
            request,
            $"POST {path} HTTP/1.1\r\nHost: 127.0.0.1\r\n"
            + $"Content-Type: application/json\r\nContent-Length: {json.Length}\r\n\r\n{json}",
            out var length);
        return length;
    }

    protected override Ending? Read(ReadOnlySpan<byte> answer)
    {
        if (!Answer.TryRead(answer, out var status)) return null;
        return status switch
        {
            >= 200 and < 300 => Ending.Success,
            404 => Ending.Absent,
            _ => Ending.Failure,
        };
    }
}

/// <summary>The key is the path, the body is the value.</summary>
internal sealed class PlainHttp : HttpConnection
{
    protected override int WritePut(Span<byte> request, long key, ReadOnlySpan<byte> value)
    {
        Utf8.TryWrite(
            request,
            $"PUT /{Protocol.KeyName(key)} HTTP/1.1\r\nHost: 127.0.0.1\r\n"
            + $"Content-Type: application/octet-stream\r\nContent-Length: {value.Length}\r\n\r\n",
            out var head);
        value.CopyTo(request[head..]);
        return head + value.Length;
    }

    protected override int WriteGet(Span<byte> request, long key)
    {
        Utf8.TryWrite(
            request,
            $"GET /{Protocol.KeyName(key)} HTTP/1.1\r\nHost: 127.0.0.1\r\nAccept: application/octet-stream\r\n\r\n",
            out var length);
        return length;
    }
}

internal sealed class EtcdGateway : HttpConnection
{
    protected override int WritePut(Span<byte> request, long key, ReadOnlySpan<byte> value) => Post(
        request, "/v3/kv/put", $$"""{"key":"{{Base64(key)}}","value":"{{Convert.ToBase64String(value)}}"}""");

    protected override int WriteGet(Span<byte> request, long key) =>
        Post(request, "/v3/kv/range", $$"""{"key":"{{Base64(key)}}"}""");

    public static string Base64(long key) =>
        Convert.ToBase64String(Encoding.ASCII.GetBytes(Protocol.KeyName(key)));
}
