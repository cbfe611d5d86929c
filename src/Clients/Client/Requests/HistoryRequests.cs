using System.Text.Json;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Client;

/// <summary>The request and the answer of GET /_/history, for the client and the command line.</summary>
internal static class HistoryRequests
{
    public static KvRequest Get(Key key) => new(HttpMethod.Get, $"/_/history?name={Uri.EscapeDataString(key.Text)}");

    public static KvRequest Get(Key key, long revision, bool raw)
    {
        var request = KeyRequests.Get(key, raw);
        return request with { PathAndQuery = KeyAddress.With(request.PathAndQuery, $"rev={revision}") };
    }

    /// <inheritdoc cref="ReplyMap.Body" path="/exception"/>
    public static KeyHistory Read(RetryResult<KvReply> ended)
    {
        var reply = ended is RetryResult<KvReply>.Answered(var answer, _) ? answer : null;
        return Read(ReplyMap.Body(ended)) with { StoreTime = reply?.StoreTime };
    }

    public static KeyHistory Read(ReadOnlyMemory<byte> body)
    {
        using var answer = JsonDocument.Parse(body, ValueJson.Deep);
        return HistoryJson.ReadHistory(answer.RootElement);
    }
}
