using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api.Http;

/// <summary>An error answer (RFC 9457). The type is stable: clients may rely on it.</summary>
internal sealed record Problem(int Status, string Name, string Title, string Detail)
{
    public const string MediaType = "application/problem+json";

    public string Type => "urn:orleanskv:" + Name;

    /// <summary>The methods that the target allows, for a 405.</summary>
    public string? Allow { get; init; }

    /// <summary>The WWW-Authenticate header, for a 401 or 403.</summary>
    public string? Challenge { get; init; }

    /// <summary>The current revision, for a 412.</summary>
    public long? Revision { get; init; }

    /// <summary>
    /// Whether nothing was applied and the same request may succeed soon. If so, the response has a Retry-After header.
    /// </summary>
    public bool IsTransient { get; init; }

    /// <summary>Writes additional JSON members into the error response.</summary>
    public Action<System.Text.Json.Utf8JsonWriter>? Extension { get; init; }

    public ValueTask WriteAsync(HttpContext context)
    {
        var response = context.Response;
        response.StatusCode = Status;
        if (Allow is not null) response.Headers.Allow = Allow;
        if (Challenge is not null) response.Headers.WWWAuthenticate = Challenge;
        if (Revision is { } revision) response.Headers.ETag = EntityTag.Of(revision);
        if (IsTransient) response.Headers.RetryAfter = ApiLimits.RetryAfter;
        var body = JsonBody.Rent();
        var json = body.Writer;
        json.WriteStartObject();
        json.WriteString("type"u8, Type);
        json.WriteString("title"u8, Title);
        json.WriteNumber("status"u8, Status);
        json.WriteString("detail"u8, Detail);
        Extension?.Invoke(json);
        json.WriteEndObject();
        return body.SendAsync(context, MediaType);
    }
}

/// <summary>A value parsed from a request, or the error response if it is invalid.</summary>
internal readonly struct Parsed<T>
{
    private Parsed(T? value, Problem? problem) => (Value, Problem) = (value, problem);

    /// <summary>The parsed value. Valid only if there is no problem.</summary>
    public T? Value { get; }

    public Problem? Problem { get; }

    public static implicit operator Parsed<T>(T value) => new(value, null);

    public static implicit operator Parsed<T>(Problem problem) => new(default, problem);
}
