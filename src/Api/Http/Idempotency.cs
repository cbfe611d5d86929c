using System.Globalization;
using Microsoft.Extensions.Primitives;

namespace OrleansKv.Api.Http;

/// <summary>The header by which a client's retry is recognized.</summary>
internal static class Idempotency
{
    public const string Header = "Idempotency-Key";
    public const string AgeHeader = "Idempotency-Age";
    public const string ReceivedHeader = "Idempotency-Received";

    /// <returns>The id, always the same for this key and header; null without a header.</returns>
    public static Parsed<OperationId?> IdOf(Key key, StringValues header) => header.Count switch
    {
        0 => (OperationId?)null,
        1 => IdOf(key, header[0]!),
        _ => Malformed(),
    };

    public static Parsed<OperationId?> IdOf(Key key, string text) =>
        IdempotencyKeys.IsValid(text) ? IdempotencyKeys.ToOperationId(key, text) : Malformed();

    /// <summary>
    /// How long ago the first attempt of a repeat was sent. With it, a repeat is not applied a second time although the
    /// key has forgotten its id (rule R60 of docs/protocol.md).
    /// </summary>
    /// <returns>Milliseconds; 0 without the header.</returns>
    public static Parsed<long> AgeOf(StringValues header) => header switch
    {
        [] => 0,
        [{ } text] when double.TryParse(
            text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var seconds)
            && seconds <= ApiLimits.TtlSeconds => Math.Max(1, (long)Math.Ceiling(seconds * 1000)),
        _ => Problems.BadRequest(
            $"The {AgeHeader} must be the seconds since the request was first sent, such as 2.5, given once."),
    };

    /// <summary>When a node received the first attempt, as its answer said: more exact than the age.</summary>
    /// <returns>Unix milliseconds by the clocks of the store; 0 without the header.</returns>
    public static Parsed<long> ReceivedOf(StringValues header) => header switch
    {
        [] => 0,
        [{ } text] when long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var time)
            && time <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds() => time,
        _ => Problems.BadRequest($"The {ReceivedHeader} must be that of the answer to the first attempt, given once."),
    };

    /// <summary>The change as this node passes it to the store.</summary>
    /// <param name="fromClient">The id from the client's Idempotency-Key; null if there is none.</param>
    /// <param name="age">From the headers of a retry, as is <paramref name="received"/>.</param>
    public static Change Identify(
        Change change, OperationId? fromClient, OperationIdAllocator ids, int maxValueBytes, long age = 0,
        long received = 0) => change with
        {
            Id = fromClient ?? ids.Next(),
            Fingerprint = fromClient is null ? 0 : change.HashOfRequest(),
            By = change.Operation.Grows ? maxValueBytes : change.By,
            Age = fromClient is null ? 0 : age,
            SentAfter = fromClient is null || age == 0 ? 0 : received,
        };

    private static Problem Malformed() => Problems.BadRequest(
        $"The {Header} must be 1 to {IdempotencyKeys.MaxLength} printable ASCII characters, given once.");
}
