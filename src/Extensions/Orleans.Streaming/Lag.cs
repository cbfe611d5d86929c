using System.Net;
using System.Text;
using System.Text.Json.Serialization;

namespace OrleansKv.Streaming;

/// <summary>A subscriber that is behind its queue, as the checkpoint stores it and 'kv doctor' reads it.</summary>
/// <param name="Subscription">
/// The subscription's id; null stands for all subscribers of a stream that have not been looked up yet.
/// </param>
/// <param name="Sequence">
/// The sequence number of the first batch that the subscriber may not have fully received.
/// </param>
internal sealed record Lag(string Stream, Guid? Subscription, long Sequence, int Index)
{
    /// <summary>When the first undelivered event began to wait, in Unix milliseconds; 0 if unknown.</summary>
    public long Since { get; init; }

    public string? Subscriber { get; init; }

    public EventFailure? Failure { get; init; }

    [JsonIgnore]
    public long Position => Sequence / EventBatch.PerEntry;

    /// <summary>
    /// Encodes a stream id as text. Unlike StreamId.ToString, the encoding is reversible for any bytes.
    /// </summary>
    public static string NameOf(StreamId stream) => $"{Encode(stream.Namespace)}/{Encode(stream.Key)}";

    /// <returns>The stream id that <see cref="NameOf"/> encoded; null if the text has another form.</returns>
    public static StreamId? StreamOf(string? name) =>
        name?.Split('/') is [var space, { Length: > 0 } key] ? StreamId.Create(Decode(space), Decode(key)) : null;

    /// <summary>
    /// A smaller copy without the subscriber's name and the error text, which are only for diagnosis.
    /// </summary>
    public Lag Brief() =>
        this with { Subscriber = null, Failure = Failure is null ? null : Failure with { Error = null } };

    private static string Encode(ReadOnlyMemory<byte> part) =>
        Encoding.ASCII.GetString(WebUtility.UrlEncodeToBytes(part.ToArray(), 0, part.Length));

    private static byte[] Decode(string part) =>
        WebUtility.UrlDecodeToBytes(Encoding.ASCII.GetBytes(part), 0, part.Length);
}

/// <summary>
/// An event whose delivery keeps failing: its sequence number, since when (Unix milliseconds), and the last error.
/// </summary>
internal sealed record EventFailure(long Sequence, long Since, string? Error)
{
    private const int ErrorLength = 500;

    public static string Describe(Exception error) =>
        string.Concat($"{error.GetType().Name}: {error.Message}".EnumerateRunes().Take(ErrorLength));
}
