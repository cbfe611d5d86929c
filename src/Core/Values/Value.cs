using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using System.Text.Unicode;

namespace OrleansKv;

/// <summary>What a key holds: bytes and the media type they were stored with.</summary>
/// <remarks>
/// The bytes are not copied: do not modify them while a call that uses the value is in progress.
/// </remarks>
/// <param name="Bytes">At most <see cref="Limits.ValueBytes"/>.</param>
/// <param name="ContentType">
/// The media type, at most <see cref="Limits.ContentTypeBytes"/> bytes of UTF-8; stored unchanged.
/// </param>
/// <exception cref="ArgumentException">The bytes or the media type exceed their limit.</exception>
public sealed record Value(ReadOnlyMemory<byte> Bytes, string ContentType)
{
    /// <summary>The media type of JSON.</summary>
    public const string Json = "application/json";

    /// <summary>The media type of bytes of unknown meaning.</summary>
    public const string Binary = "application/octet-stream";

    /// <summary>The media type of text, as <see cref="FromText"/> sets it.</summary>
    public const string PlainText = "text/plain; charset=utf-8";

    private const string NeedsReflection = "Uses reflection: pass a JsonTypeInfo instead.";

    private static readonly UTF8Encoding Strict = new(false, throwOnInvalidBytes: true);

    /// <summary>The stored bytes.</summary>
    public ReadOnlyMemory<byte> Bytes { get; private init; } =
        Bytes.Length <= Limits.ValueBytes
            ? Bytes
            : throw new ArgumentException(
                $"The value is longer than {Limits.ValueBytes} bytes.", nameof(Bytes));

    /// <summary>The media type.</summary>
    public string ContentType { get; } =
        ProblemOf(ContentType ?? throw new ArgumentNullException(nameof(ContentType))) is { } problem
            ? throw new ArgumentException(problem, nameof(ContentType))
            : ContentType;

    /// <summary>A value of UTF-8 text with the media type <see cref="PlainText"/>.</summary>
    /// <param name="paramName">The parameter name to report in an exception.</param>
    /// <exception cref="ArgumentNullException">The text is null.</exception>
    /// <exception cref="ArgumentException">
    /// The text is too long, or contains an unpaired surrogate, which UTF-8 cannot encode.
    /// </exception>
    public static Value FromText(string text, string paramName = "text")
    {
        ArgumentNullException.ThrowIfNull(text, paramName);
        try
        {
            var bytes = Strict.GetBytes(text);
            return bytes.Length <= Limits.ValueBytes
                ? new(bytes, PlainText)
                : throw new ArgumentException(
                    $"The value is longer than {Limits.ValueBytes} bytes of UTF-8.", paramName);
        }
        catch (EncoderFallbackException e)
        {
            throw new ArgumentException(
                $"The value is not valid Unicode: an unpaired surrogate at index {e.Index}.",
                paramName, e);
        }
    }

    /// <summary>
    /// The value serialized as JSON, as the typed calls of a client store it. A string becomes a JSON string, and a
    /// <see cref="Value"/> is returned unchanged.
    /// </summary>
    /// <param name="options">The client's Json options; null for the web defaults, which clients also use.</param>
    /// <exception cref="ArgumentException">
    /// The JSON is too long, the value is not valid Unicode, or its content would be lost in serialization.
    /// </exception>
    /// <exception cref="JsonException">The value cannot be written as JSON.</exception>
    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode(NeedsReflection)]
    [OverloadResolutionPriority(1)] // new() means options
    public static Value FromJson<T>(T value, JsonSerializerOptions? options = null)
    {
        options ??= JsonSerializerOptions.Web;
        options.MakeReadOnly(populateMissingResolver: true);
        return value as Value ?? FromJson(value, JsonContracts.Of<T>(options));
    }

    /// <inheritdoc cref="FromJson{T}(T, JsonSerializerOptions?)"/>
    /// <param name="type">The JSON metadata of the type.</param>
    public static Value FromJson<T>(T value, JsonTypeInfo<T> type)
    {
        ArgumentNullException.ThrowIfNull(type);
        if (value is null && typeof(T) == typeof(Value))
            throw new ArgumentNullException(
                nameof(value), "The Value is null, as that of a deleted key is. To delete a key, use DeleteAsync.");
        if (value is Value given) return given;
        var json = value is not null && Discriminators.Of(type) is { } derived
            ? derived.Serialize(value)
            : CheckedJson.Serialize(value, type);
        return OfJson(value, json);
    }

    /// <summary>
    /// Reads the value as JSON, as the typed calls of a client do. Use it for the values that batches, transactions
    /// and queues return. Member names are matched without regard to case.
    /// </summary>
    /// <param name="options">The client's Json options; null for the web defaults, which clients also use.</param>
    /// <exception cref="JsonException">The value is not JSON of this type.</exception>
    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode(NeedsReflection)]
    [OverloadResolutionPriority(1)] // new() means options
    public T? ToObject<T>(JsonSerializerOptions? options = null)
    {
        options ??= JsonSerializerOptions.Web;
        options.MakeReadOnly(populateMissingResolver: true);
        return ToObject(JsonContracts.Of<T>(options));
    }

    /// <inheritdoc cref="ToObject{T}(JsonSerializerOptions?)"/>
    /// <param name="type">The JSON metadata of the type.</param>
    public T? ToObject<T>(JsonTypeInfo<T> type)
    {
        ArgumentNullException.ThrowIfNull(type);
        if (typeof(T) == typeof(Value)) return (T)(object)this;
        try
        {
            return (T?)(Discriminators.Of(type) is { } derived
                ? derived.Deserialize(Bytes.Span)
                : MemberNames.Deserialize(Bytes, type));
        }
        catch (JsonException e) when (AdviceFor(typeof(T)) is { } advice)
        {
            throw new JsonException($"{advice} {e.Message}", e.Path, e.LineNumber, e.BytePositionInLine, e);
        }
    }

    /// <summary>Whether both have equal bytes and the same media type.</summary>
    public bool Equals(Value? other) =>
        other is not null && ContentType == other.ContentType && Bytes.Span.SequenceEqual(other.Bytes.Span);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(ContentType, Bytes.Length);

    /// <summary>
    /// Reads the bytes as UTF-8 text, whatever the media type. JSON is returned as stored, so a JSON string keeps its
    /// quotes.
    /// </summary>
    /// <exception cref="InvalidDataException">The bytes are not UTF-8.</exception>
    public string ToText() => Utf8.IsValid(Bytes.Span)
        ? Strict.GetString(Bytes.Span)
        : throw new InvalidDataException($"The value ({ContentType}) is not UTF-8 text: read its bytes instead.");

    /// <summary>
    /// Wraps the commit record of a transaction, which may exceed the usual limit on a value's length.
    /// </summary>
    internal static Value OfRecord(ReadOnlyMemory<byte> bytes) => new(default, Binary) { Bytes = bytes };

    private static Value OfJson<T>(T value, byte[] json)
    {
        try
        {
            // The serializer has written U+FFFD in place of an unpaired surrogate.
            if (value is string text) Strict.GetByteCount(text);
        }
        catch (EncoderFallbackException e)
        {
            throw new ArgumentException(
                $"The value is not valid Unicode: at index {e.Index} is an unpaired surrogate.", nameof(value), e);
        }
        return json.Length <= Limits.ValueBytes
            ? new(json, Json)
            : throw new ArgumentException(
                $"The value is longer than {Limits.ValueBytes} bytes as JSON.", nameof(value));
    }

    /// <summary>Names the call that reads this value, after a typed read has failed.</summary>
    /// <returns>Null if the value is JSON that merely has the wrong shape.</returns>
    private string? AdviceFor(Type wanted)
    {
        var isString = Bytes.Span is [(byte)'"', ..] && wanted != typeof(string);
        if (ValueJson.IsJson(ContentType))
            return isString ? "It is a JSON string, as SetAsync stores a string: GetAsync<string> reads it." : null;
        if (wanted != typeof(string) && wanted != typeof(byte[]) && ValueJson.IsWellFormed(Bytes.Span)) return null;
        return ContentType.StartsWith("text/", StringComparison.OrdinalIgnoreCase)
            ? "It is text, as SetStringAsync and the grains' SetAsync store it: read it with GetStringAsync, or store "
                + "JSON with the client's SetAsync."
            : "It was not stored as JSON: read it with GetBytesAsync, or store JSON with the client's SetAsync.";
    }

    private static string? ProblemOf(string mediaType)
    {
        try
        {
            return Strict.GetByteCount(mediaType) <= Limits.ContentTypeBytes
                ? null
                : $"The media type is longer than {Limits.ContentTypeBytes} bytes of UTF-8.";
        }
        catch (EncoderFallbackException)
        {
            return "The media type is not valid Unicode: it contains an unpaired surrogate.";
        }
    }
}
