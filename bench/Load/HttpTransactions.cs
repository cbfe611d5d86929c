namespace OrleansKv.Load;

/// <summary>POST /_/txn of the store.</summary>
internal sealed class HttpTransactions(TransactionKeys keys) : HttpConnection
{
    protected override int WritePut(Span<byte> request, long key, ReadOnlySpan<byte> value)
    {
        var (compared, written) = keys.Of(key);
        var content = $$"""
            "value":"{{Convert.ToBase64String(value)}}","contentType":"application/octet-stream","encoding":"base64"
            """;
        var tests = compared.Select(one => $$"""{"key":"{{Protocol.KeyName(one)}}","ifMatch":"*"}""");
        var puts = written.Select(one => $$"""{"op":"put","key":"{{Protocol.KeyName(one)}}",{{content}}}""");
        return Post(request, $$"""{"if":[{{string.Join(',', tests)}}],"then":[{{string.Join(',', puts)}}]}""");
    }

    protected override int WriteGet(Span<byte> request, long key)
    {
        var gets = keys.Reads(key).Select(one => $$"""{"op":"get","key":"{{Protocol.KeyName(one)}}"}""");
        return Post(request, $$"""{"then":[{{string.Join(',', gets)}}]}""");
    }

    protected override Ending? Read(ReadOnlySpan<byte> answer) => base.Read(answer) switch
    {
        Ending.Success when answer.IndexOf("\"succeeded\":true"u8) < 0 => Ending.Failure,
        Ending.Success when answer.IndexOf("\"status\":404"u8) >= 0 => Ending.Absent,
        var outcome => outcome,
    };

    private static int Post(Span<byte> request, string json) => Post(request, "/_/txn", json);
}

/// <summary>Transactions through etcd's JSON gateway.</summary>
internal sealed class EtcdGatewayTransactions(TransactionKeys keys) : HttpConnection
{
    protected override int WritePut(Span<byte> request, long key, ReadOnlySpan<byte> value)
    {
        var ((compared, written), content) = (keys.Of(key), Convert.ToBase64String(value));
        var tests = compared.Select(one => $$"""{"key":"{{EtcdGateway.Base64(one)}}","result":1,"version":0}""");
        var puts = written.Select(one =>
            $$$"""{"requestPut":{"key":"{{{EtcdGateway.Base64(one)}}}","value":"{{{content}}}"}}""");
        return Post(request, $$"""{"compare":[{{string.Join(',', tests)}}],"success":[{{string.Join(',', puts)}}]}""");
    }

    protected override int WriteGet(Span<byte> request, long key)
    {
        var gets = keys.Reads(key).Select(one => $$$"""{"requestRange":{"key":"{{{EtcdGateway.Base64(one)}}}"}}""");
        return Post(request, $$"""{"success":[{{string.Join(',', gets)}}]}""");
    }

    protected override Ending? Read(ReadOnlySpan<byte> answer) => base.Read(answer) switch
    {
        Ending.Success when answer.IndexOf("\"succeeded\":true"u8) < 0 => Ending.Failure,
        var outcome => outcome,
    };

    private static int Post(Span<byte> request, string json) => Post(request, "/v3/kv/txn", json);
}
