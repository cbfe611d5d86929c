using System.Buffers;
using System.Text.Json;
using System.Text.Unicode;
using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api.Http;

/// <summary>
/// One JSON answer, buffered whole so that its length is known before the first byte is sent. Each thread reuses
/// one buffer: an answer with a small value allocates nothing here.
/// </summary>
internal sealed class JsonBody
{
    public const string MediaType = "application/json";

    internal static readonly JsonWriterOptions Options = new()
    {
        Encoder = PlainEncoder.Instance,
        MaxDepth = ValueJson.Depth + 10,
        SkipValidation = true,
    };

    /// <summary>The length of a JSON escape such as \u0000.</summary>
    private const long Escape = 6;

    /// <summary>The control characters that need a six-byte escape in JSON.</summary>
    private static readonly SearchValues<byte> Escaped = SearchValues.Create(
        [.. Enumerable.Range(0, 32).Select(i => (byte)i).Except("\b\t\n\f\r"u8.ToArray()), 127]);

    [ThreadStatic]
    private static JsonBody? _spare;

    private readonly AnswerBuffer _bytes = new();

    private JsonBody() => Writer = new(_bytes, Options);

    public Utf8JsonWriter Writer { get; }

    public static JsonBody Rent()
    {
        var body = _spare ?? new();
        _spare = null;
        return body;
    }

    /// <summary>
    /// Returns the bytes to reserve for sending a value as JSON, in which a control character takes six bytes.
    /// </summary>
    public static long BytesOf(Value value)
    {
        var bytes = value.Bytes.Span;
        if (!bytes.ContainsAny(Escaped) || !Utf8.IsValid(bytes)) return bytes.Length;
        var escaped = 0L;
        foreach (var one in bytes)
            if (Escaped.Contains(one))
                escaped++;
        return bytes.Length + (escaped * (Escape - 1) / Reservation.Copies);
    }

    /// <summary>Sends one JSON object as the response, and forbids caches to reuse it.</summary>
    /// <returns>Always null, which a route handler returns to say that it has responded.</returns>
    public static async ValueTask<Problem?> SendObjectAsync(HttpContext context, Action<Utf8JsonWriter> members)
    {
        var body = Rent();
        body.Writer.WriteStartObject();
        members(body.Writer);
        body.Writer.WriteEndObject();
        context.Response.Headers.CacheControl = "no-cache";
        await body.SendAsync(context);
        return null;
    }

    /// <summary>Sends what was written, or only its length for a HEAD, and releases the buffer for reuse.</summary>
    public async ValueTask SendAsync(HttpContext context, string mediaType = MediaType)
    {
        Writer.Flush();
        var response = context.Response;
        response.ContentType = mediaType;
        response.Headers.XContentTypeOptions = "nosniff";
        response.ContentLength = _bytes.Length;
        if (context.Request.Method != "HEAD")
        {
            for (var i = 0; i < _bytes.Earlier.Count; i++) await SlowClients.SendAsync(context, _bytes.Earlier[i]);
            await SlowClients.SendAsync(context, _bytes.Last);
        }
        Return();
    }

    private void Return()
    {
        if (!_bytes.TryReset()) return;
        Writer.Reset();
        _spare = this;
    }
}
