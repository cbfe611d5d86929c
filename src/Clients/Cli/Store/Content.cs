using System.Buffers;
using System.Globalization;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;

namespace OrleansKv.Cli.Store;

/// <summary>A value given by the user, and its media type.</summary>
internal sealed record Content(ReadOnlyMemory<byte> Bytes, string Type)
{
    /// <exception cref="CliException">The text contains an unpaired surrogate.</exception>
    public static Content Text(string text) => new(Utf8Text.Encode(text, "The value"), Value.PlainText);

    /// <summary>
    /// Wraps a file's bytes with a guessed media type: plain text if they are valid UTF-8, otherwise binary.
    /// </summary>
    public static Content Guess(byte[] bytes) =>
        new(bytes, Utf8.IsValid(bytes) ? Value.PlainText : Value.Binary) { IsFile = true };

    /// <summary>
    /// The argument of set and upd: text, @file, @- for standard input, @@text for text that begins with @.
    /// </summary>
    public static async Task<Content> FromArgumentAsync(
        string argument, string? type, Terminal terminal, CancellationToken cancellation)
    {
        var content = argument switch
        {
            ['@', '@', ..] => Text(argument[1..]),
            "@-" => Guess(await ReadInputAsync(terminal, cancellation)),
            ['@', .. var path] => Guess(FileValue.Read(path)),
            _ => Text(argument),
        };
        // An empty pipe usually means that the command before it has failed.
        if (content.Bytes.IsEmpty && argument is ['@', .. var source] && source != "/dev/null"
            && (source == "-" || Devices.Has(source)))
            throw CliException.Usage(
                $"{(source == "-" ? "Standard input" : $"'{source}'")} is empty or was already read. If you mean an "
                + $"empty value, write '' instead of {argument}.");
        return type is null ? content : content.As(type);
    }

    public bool IsJson => ValueJson.IsJson(Type);

    /// <summary>The word for this content in error messages.</summary>
    public string Noun { get; init; } = "value";

    /// <summary>Whether the bytes come from a file or a pipe.</summary>
    public bool IsFile { get; private init; }

    /// <exception cref="CliException">It is longer than any value may be.</exception>
    public Content Fitting() => Bytes.Length <= Limits.ValueBytes ? this : throw TooLong();

    public static CliException TooLong() => CliException.Usage(string.Create(
        CultureInfo.InvariantCulture, $"The value is too long: the limit is {Limits.ValueBytes:N0} bytes."));

    /// <exception cref="CliException">The content or its media type is too long for a value.</exception>
    public Value ToValue() => Encoding.UTF8.GetByteCount(Type) <= Limits.ContentTypeBytes
        ? new(Fitting().Bytes, Type)
        : throw TypeTooLong();

    /// <exception cref="CliException">It is too long. Parsing it could take a hundred times its length.</exception>
    public static bool IsMediaType(string type) =>
        type.Length <= Limits.ContentTypeBytes ? MediaTypeHeaderValue.TryParse(type, out _) : throw TypeTooLong();

    /// <summary>
    /// Returns this content with another media type. JSON from a file is converted to UTF-8 without comments or
    /// trailing commas.
    /// </summary>
    /// <exception cref="CliException">
    /// The type is not a media type, or it is JSON and the bytes are not.
    /// </exception>
    public Content As(string type)
    {
        if (!IsMediaType(type))
            throw CliException.Usage($"'{type}' is not a media type, such as text/html or application/json.");
        return this with { Type = type, Bytes = ValueJson.IsJson(type) ? AsJson(type) : Bytes };
    }

    private static CliException TypeTooLong() =>
        CliException.Usage($"The media type is longer than {Limits.ContentTypeBytes} bytes.");

    private ReadOnlyMemory<byte> AsJson(string type)
    {
        var bytes = Bytes;
        try
        {
            if (IsFile) bytes = Encoding.UTF8.GetBytes(SavedText.Decode(bytes.Span, type));
            // The parser accepts any bytes inside a string.
            return Utf8.IsValid(bytes.Span) ? ParseJson(bytes) : throw new FormatException("it is not UTF-8");
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or FormatException)
        {
            throw CliException.Usage(
                $"The {Noun} is not JSON: {JsonErrors.ReasonAndPlace(e, Encoding.UTF8.GetString(bytes.Span))}.");
        }
    }

    /// <returns>The bytes unchanged, unless they are a file with comments or trailing commas.</returns>
    private ReadOnlyMemory<byte> ParseJson(ReadOnlyMemory<byte> bytes)
    {
        try
        {
            JsonDocument.Parse(bytes, ValueJson.Deep).Dispose();
            return bytes;
        }
        catch (JsonException) when (IsFile)
        {
            using var document = JsonDocument.Parse(bytes, SavedText.Json);
            var standard = new ArrayBufferWriter<byte>();
            using (var json = new Utf8JsonWriter(
                standard, new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }))
                document.WriteTo(json);
            return standard.WrittenMemory;
        }
    }

    public static async Task<byte[]> ReadInputAsync(
        Terminal terminal, CancellationToken cancellation, int? longest = null)
    {
        await using var input = terminal.OpenIn();
        // Input that is typed may take any time; an interrupt does not wait for it.
        return await Task.Run(() => FileValue.Read(input, longest), CancellationToken.None).WaitAsync(cancellation);
    }
}
