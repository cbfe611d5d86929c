using System.Text.Unicode;

namespace OrleansKv.Load;

/// <summary>
/// Transactions in place of single keys: a put compares two keys and writes both, and a get reads 16 at one instant.
/// </summary>
/// <param name="count">The keys that exist. The comparison is that they do, so it costs what any other does.</param>
/// <param name="sharesKey">Every put writes key 0, as it would a total or an index.</param>
internal sealed class TransactionKeys(long count, bool sharesKey)
{
    private const int Read = 16;

    /// <summary>The key of the generator, and another.</summary>
    public long[] Written(long key) =>
        sharesKey ? [Math.Max(key, 1), 0] : [key, (key + Random.Shared.NextInt64(1, count)) % count];

    /// <summary>The key of the generator, and others from all over the range.</summary>
    public IEnumerable<long> Reads(long key) =>
        Enumerable.Range(0, Read).Select(i => (key + (i * (count / Read))) % count);
}

/// <summary>POST /_/txn of the store.</summary>
internal sealed class HttpTransactions(TransactionKeys keys) : HttpConnection
{
    protected override int WritePut(Span<byte> request, long key, ReadOnlySpan<byte> value)
    {
        var names = Array.ConvertAll(keys.Written(key), Protocol.KeyName);
        var content = $$"""
            "value":"{{Convert.ToBase64String(value)}}","contentType":"application/octet-stream","encoding":"base64"
            """;
        var comparisons = string.Join(',', names.Select(name => $$"""{"key":"{{name}}","ifMatch":"*"}"""));
        var puts = string.Join(',', names.Select(name => $$"""{"op":"put","key":"{{name}}",{{content}}}"""));
        return Post(request, $$"""{"if":[{{comparisons}}],"then":[{{puts}}]}""");
    }

    protected override int WriteGet(Span<byte> request, long key)
    {
        var gets = keys.Reads(key).Select(one => $$"""{"op":"get","key":"{{Protocol.KeyName(one)}}"}""");
        return Post(request, $$"""{"then":[{{string.Join(',', gets)}}]}""");
    }

    protected override Outcome? Read(ReadOnlySpan<byte> answer) => base.Read(answer) switch
    {
        Outcome.Success when answer.IndexOf("\"succeeded\":true"u8) < 0 => Outcome.Failure,
        Outcome.Success when answer.IndexOf("\"status\":404"u8) >= 0 => Outcome.Absent,
        var outcome => outcome,
    };

    private static int Post(Span<byte> request, string json)
    {
        Utf8.TryWrite(
            request,
            $"POST /_/txn HTTP/1.1\r\nHost: 127.0.0.1\r\n"
            + $"Content-Type: application/json\r\nContent-Length: {json.Length}\r\n\r\n{json}",
            out var length);
        return length;
    }
}
