using System.Text.Json;
using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api.Keys;

/// <summary>Reads the value and the time to live of a PUT, or of another change that takes a value.</summary>
internal static class PutRequest
{
    public static async ValueTask<Parsed<PutBody>> ReadAsync(
        HttpContext context, QueryText query, int maxValueBytes)
    {
        var request = context.Request;
        if (Unsupported(request.Headers) is { } unsupported) return unsupported;
        if (request.Method == "POST" && request.ContentType is null && !RequestBudget.HasBody(context))
            return Problems.BadRequest("This operation needs a value: send it as the body.");
        var type = MediaTypes.OfBody(request.ContentType);
        if (type.Problem is { } noType) return noType;
        var ttl = Ttl.Of(request.Headers, query);
        if (ttl.Problem is { } noTtl) return noTtl;
        var raw = query.Flag("raw");
        if (raw.Problem is { } noFlag) return noFlag;

        var isJson = type.Value == Value.Json;
        var isEnvelope = isJson && !raw.Value;
        var limit = isEnvelope ? maxValueBytes + ApiLimits.EnvelopeBytes : maxValueBytes;
        var read = await RequestBody.ReadAsync(context, limit, () => Problems.ValueTooLong(maxValueBytes));
        if (read.Problem is { } noBody) return noBody;
        using var body = read.Value!;
        if (isJson && JsonCharset.ProblemOf(request.ContentType, body.Bytes) is { } notUtf8) return notUtf8;
        if (isJson && raw.Value && JsonText.ProblemOfValue(body.Bytes) is { } notJson) return notJson;
        if (!isEnvelope) return new PutBody(new(body.Bytes.ToArray(), type.Value!), ttl.Value);
        var put = Envelope.Parse(JsonText.WithoutMark(body.Bytes), maxValueBytes);
        if (put.Problem is not null || ttl.Value is not { } outside) return put;
        return put.Value.Ttl is null or 0 ? put.Value with { Ttl = outside } : Ttl.GivenTwice;
    }

    /// <summary>
    /// Rejects headers that would be ignored or would mean a partial write: the body is stored as sent.
    /// </summary>
    private static Problem? Unsupported(IHeaderDictionary headers)
    {
        if (headers.ContentRange.Count != 0)
            return Problems.BadRequest("Content-Range is not supported: send the whole value.");
        return headers.ContentEncoding.Count == 0 || headers.ContentEncoding is ["identity"]
            ? null
            : Problems.UnsupportedType(
                "Content-Encoding is not supported, because it would not be stored: send the body without it.");
    }
}

/// <summary>The value and time to live that a write request carries.</summary>
/// <param name="Ttl">The time to live in milliseconds; 0 for no expiry, and null if not given.</param>
internal readonly record struct PutBody(Value? Value, long? Ttl);

/// <summary>The JSON body of a PUT: {"value": any JSON}, and optionally "ttl": seconds or null.</summary>
internal static class Envelope
{
    private const string Shape = "Send {\"value\": <any JSON>}.";

    private static readonly JsonReaderOptions Options = new() { MaxDepth = ValueJson.Depth + 1 };

    /// <summary>
    /// Parses the body. The value is kept as its exact JSON text: numbers and white space are preserved.
    /// </summary>
    public static Parsed<PutBody> Parse(ReadOnlySpan<byte> body, int maxValueBytes)
    {
        if (JsonText.ProblemOf(body) is { } problem) return problem;
        var reader = new Utf8JsonReader(body, Options);
        try
        {
            return Read(ref reader, body, maxValueBytes);
        }
        catch (JsonException error)
        {
            return JsonText.ProblemOf(error, body, Shape);
        }
    }

    private static Parsed<PutBody> Read(ref Utf8JsonReader reader, ReadOnlySpan<byte> body, int maxValueBytes)
    {
        reader.Read();
        if (reader.TokenType != JsonTokenType.StartObject)
            return Problems.BadRequest("The JSON body is not an object. " + Shape);
        Range? value = null;
        Parsed<long>? ttl = null;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var member = Member(ref reader);
            reader.Read();
            if (member == "value" && value is null) value = Skip(ref reader);
            else if (member == "ttl" && ttl is null) ttl = ReadTtl(ref reader);
            else return Unexpected(member);
        }
        reader.Read(); // Detects text after the object, which is an error.
        if (ttl?.Problem is { } noTtl) return noTtl;
        if (value is not { } range) return Problems.BadRequest("The JSON body has no \"value\". " + Shape);
        var bytes = body[range];
        if (bytes.Length > maxValueBytes) return Problems.ValueTooLong(maxValueBytes);
        return new PutBody(new(bytes.ToArray(), Value.Json), ttl?.Value);
    }

    private static Parsed<long> ReadTtl(ref Utf8JsonReader reader)
    {
        if (reader.TokenType == JsonTokenType.Null) return 0;
        if (reader.TokenType == JsonTokenType.Number && reader.TryGetDouble(out var seconds))
            return Ttl.OfSeconds(seconds);
        reader.Skip();
        return Problems.BadRequest("\"ttl\" must be a number of seconds, or null for never.");
    }

    private static string Member(ref Utf8JsonReader reader)
    {
        try
        {
            return reader.ValueTextEquals("value"u8) ? "value" : reader.GetString()!;
        }
        catch (InvalidOperationException)
        {
            // Half of a surrogate pair, which JSON allows and a string cannot represent.
            return "(an escape that is not Unicode)";
        }
    }

    private static Range Skip(ref Utf8JsonReader reader)
    {
        var start = (int)reader.TokenStartIndex;
        reader.Skip();
        return start..(int)reader.BytesConsumed;
    }

    private static Problem Unexpected(string member) => Problems.BadRequest(member switch
    {
        "value" or "ttl" => $"The JSON body has \"{member}\" twice.",
        _ => $"The JSON body has an unknown member \"{Quoted.Short(member)}\". {Shape}",
    });
}
