using System.Globalization;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

namespace OrleansKv.Api.Http;

/// <summary>Reads and writes the HTTP headers by which a client's retry is recognized.</summary>
internal static class IdempotencyHeaders
{
    public const string Header = "Idempotency-Key";
    public const string AgeHeader = "Idempotency-Age";
    public const string ReceivedHeader = "Idempotency-Received";
    public const string ReceiptHeader = "Idempotency-Receipt";

    /// <summary>Reads a request's idempotency key and retry headers.</summary>
    /// <returns>Null if neither a header nor the query has an idempotency key.</returns>
    public static Parsed<Idempotency?> Of(IHeaderDictionary headers, QueryText query)
    {
        var (parameter, age, received) =
            (query.Find("idempotencyKey"), AgeOf(headers[AgeHeader]), ReceivedOf(headers[ReceivedHeader]));
        var keepsReceipt = KeepsReceipt(headers);
        if ((parameter.Problem ?? age.Problem ?? received.Problem ?? keepsReceipt.Problem) is { } problem)
            return problem;
        var header = headers[Header];
        if (header.Count > 1 || (header is [var sent] && parameter.Value is { } other && other != sent))
            return Malformed();
        return Of(parameter.Value ?? (string?)header, keepsReceipt.Value, age.Value, received.Value);
    }

    /// <summary>
    /// Parses Idempotency-Receipt. A receipt costs a transaction (rule R180), so a client that sends the age with every
    /// retry may decline it.
    /// </summary>
    public static Parsed<bool> KeepsReceipt(IHeaderDictionary headers) => headers[ReceiptHeader] switch
    {
        [] => true,
        ["none"] => false,
        _ => Problems.BadRequest($"The {ReceiptHeader} must be 'none', given once, or be left out."),
    };

    /// <summary>
    /// Sets Idempotency-Received on the response to a first attempt whose outcome is unknown. The client sends it back
    /// with its retries.
    /// </summary>
    /// <param name="received">When the attempt was received, in Unix milliseconds by the store's clock.</param>
    public static void SayReceived(HttpResponse response, long received) =>
        response.Headers[ReceivedHeader] = received.ToString(CultureInfo.InvariantCulture);

    /// <summary>Validates an idempotency key.</summary>
    /// <param name="text">The key; null if the client sent none.</param>
    public static Parsed<Idempotency?> Of(string? text, bool keepsReceipt, TimeSpan age, UnixTime received = default) =>
        text is null ? (Idempotency?)null
        : IdempotencyKeys.IsValid(text) ? new Idempotency(text, age, received) { KeepsReceipt = keepsReceipt }
        : Malformed();

    /// <summary>
    /// Parses Idempotency-Age: how long ago the first attempt of a retry was sent. With it, a retry is not applied a
    /// second time even if the key has forgotten its id (rule R60 of docs/internals/protocol/retries.md).
    /// </summary>
    /// <returns>Zero without the header.</returns>
    public static Parsed<TimeSpan> AgeOf(StringValues header) => header switch
    {
        [] => TimeSpan.Zero,
        [{ } text] when double.TryParse(
            text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var seconds)
            && seconds >= 0 && seconds <= ApiLimits.TtlSeconds => Durations.FromSeconds(seconds),
        _ => Problems.BadRequest(
            $"The {AgeHeader} must be the seconds since the request was first sent, such as 2.5, given once."),
    };

    /// <summary>
    /// Parses Idempotency-Received: when a node received the first attempt, as that node reported it. With it, the
    /// age needs a smaller margin for delays.
    /// </summary>
    /// <returns>The time by the store's clock; none if the header is absent.</returns>
    private static Parsed<UnixTime> ReceivedOf(StringValues header) => header switch
    {
        [] => UnixTime.None,
        [{ } text] when long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var time)
            && time <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds() => new UnixTime(time),
        _ => Problems.BadRequest(
            $"The {ReceivedHeader} must be given once: copy it from the answer to the first attempt."),
    };

    private static Problem Malformed() => Problems.BadRequest(
        $"The {Header} must be 1 to {IdempotencyKeys.MaxLength} printable ASCII characters, given once.");
}
