using System.Net;
using System.Text;
using System.Text.Json.Serialization;

namespace OrleansKv.Streaming;

/// <summary>A subscriber that is behind its queue, as the checkpoint stores it and 'kv doctor' reads it.</summary>
/// <param name="Subscription">Null: all subscribers of the stream, which have not been looked up yet.</param>
/// <param name="Sequence">With the index, the first event that it may not have received.</param>
internal sealed record Lag(string Stream, Guid? Subscription, long Sequence, int Index)
{
    /// <summary>Since when that event has been waiting, in Unix milliseconds; 0 if unknown.</summary>
    public long Since { get; init; }

    public string? Subscriber { get; init; }

    public EventFailure? Failure { get; init; }

    [JsonIgnore]
    public long Position => Sequence / EventBatch.PerEntry;

    /// <summary>Unlike ToString, it can be reversed for any bytes.</summary>
    public static string NameOf(StreamId stream) => $"{Encode(stream.Namespace)}/{Encode(stream.Key)}";

    /// <returns>Null if the text is not a name.</returns>
    public static StreamId? StreamOf(string? name) =>
        name?.Split('/') is [var space, { Length: > 0 } key] ? StreamId.Create(Decode(space), Decode(key)) : null;

    /// <summary>A copy without the texts that are only for people.</summary>
    public Lag Brief() =>
        this with { Subscriber = null, Failure = Failure is null ? null : Failure with { Error = null } };

    private static string Encode(ReadOnlyMemory<byte> part) =>
        Encoding.ASCII.GetString(WebUtility.UrlEncodeToBytes(part.ToArray(), 0, part.Length));

    private static byte[] Decode(string part) =>
        WebUtility.UrlDecodeToBytes(Encoding.ASCII.GetBytes(part), 0, part.Length);
}

/// <summary>The event with a sequence number has been failing since a time, in Unix milliseconds.</summary>
internal sealed record EventFailure(long Sequence, long Since, string? Error)
{
    private const int ErrorLength = 500;

    public static string Describe(Exception error) =>
        string.Concat($"{error.GetType().Name}: {error.Message}".EnumerateRunes().Take(ErrorLength));
}
