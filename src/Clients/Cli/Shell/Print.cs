using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;

namespace OrleansKv.Cli.Shell;

/// <summary>Prints lines for people and JSON for scripts, one object per line.</summary>
internal static class Print
{
    private const int Red = 31, Yellow = 33;

    // The output is not HTML: only what JSON requires is escaped.
    public static readonly JsonWriterOptions Relaxed =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static void Set(TextWriter output, string key, long? revision, bool created) => Json(output, w =>
    {
        w.WriteString("key", key);
        if (revision is { } known) w.WriteNumber("revision", known);
        w.WriteBoolean("created", created);
    });

    public static void Deleted(TextWriter output, string key) => Json(output, w =>
    {
        w.WriteString("key", key);
        w.WriteBoolean("deleted", true);
    });

    public static void Saved(TextWriter output, string key, string file, int bytes) => Json(output, w =>
    {
        w.WriteString("key", key);
        w.WriteString("file", file);
        w.WriteNumber("bytes", bytes);
    });

    public static void Saved(TextWriter output, string file, long keys) => Json(output, w =>
    {
        w.WriteString("file", file);
        w.WriteNumber("keys", keys);
    });

    public static void TimeToLive(TextWriter output, string key, double? seconds, DateTimeOffset? expires) =>
        Json(output, w =>
        {
            w.WriteString("key", key);
            if (seconds is { } left) w.WriteNumber("ttl", left);
            else w.WriteNull("ttl");
            if (expires is { } at) w.WriteString("expiresAt", at.UtcDateTime);
        });

    /// <summary>Prints the JSON result for one failed key of a multi-key command, with null as its value.</summary>
    public static void Failed(TextWriter output, string key, int status, int code, string why) =>
        Json(output, w =>
        {
            w.WriteNumber("status", status);
            w.WriteString("key", key);
            w.WriteNull("value");
            w.WriteString("error", ExitCode.Name(code));
            w.WriteString("detail", why);
        });

    /// <summary>Formats a count with its noun: "1 key", "1,000 keys".</summary>
    public static string Count(long count, string noun) => $"{count:N0} {noun}{(count == 1 ? "" : "s")}";

    public static string Size(long? bytes) => bytes switch
    {
        null => "-",
        < 1024 => $"{bytes} B",
        < 1024 * 1024 => $"{bytes / 1024.0:0} KiB",
        < 1024L * 1024 * 1024 => $"{bytes / 1024.0 / 1024:0.0} MiB",
        _ => $"{bytes / 1024.0 / 1024 / 1024:0.0} GiB",
    };

    /// <summary>Prints JSON from a node's response on one line, otherwise unchanged.</summary>
    public static void Element(TextWriter output, JsonElement element) =>
        output.WriteLine(OneLine(element.GetRawText()));

    /// <summary>
    /// Puts JSON on one line by replacing its line breaks, which can occur only between tokens. It is not parsed, since
    /// a stored value may be nested too deeply for a writer, or be invalid Unicode.
    /// </summary>
    public static string OneLine(string json) => json.Replace('\r', ' ').Replace('\n', ' ');

    public static void Key(Terminal terminal, JsonElement entry, bool json)
    {
        var key = entry.GetProperty("key").GetString()!;
        if (json) Element(terminal.Out, entry);
        else terminal.Out.WriteLine(terminal.OutputIsTerminal ? Name(key) : key);
    }

    /// <summary>A value on one line: text and JSON unchanged, other bytes as base64.</summary>
    public static string Value(Value value)
    {
        if (!Utf8.IsValid(value.Bytes.Span)) return Convert.ToBase64String(value.Bytes.Span);
        var text = Encoding.UTF8.GetString(value.Bytes.Span);
        return Visible(ValueJson.IsJson(value.ContentType) ? OneLine(text) : text);
    }

    public static void NodeState(Terminal terminal, string node, string state, string? problem) =>
        Json(terminal.Out, w =>
        {
            w.WriteString("time", terminal.Time.GetUtcNow().UtcDateTime);
            w.WriteString("node", node);
            w.WriteString("state", state);
            if (problem is not null) w.WriteString("problem", problem);
        });

    public static void Error(Terminal terminal, CliException e, bool json)
    {
        // Without a message: each failure has already been reported.
        if (e.Message.Length == 0) return;
        var message = e.Line is null ? WithLine(terminal, e.Message) : e.Message;
        if (!json)
        {
            terminal.Error.WriteLine(terminal.Paint(Visible(message, lines: true), Red, error: true));
            return;
        }
        Json(terminal.Error, w =>
        {
            w.WriteString("error", ExitCode.Name(e.Code));
            w.WriteString("detail", message);
            if (e.Revision is { } revision) w.WriteNumber("revision", revision);
            if ((e.Line ?? terminal.ScriptLine()) is { } line) w.WriteNumber("line", line);
        });
    }

    /// <summary>Prints a warning on standard error. The command continues, and its exit code is not affected.</summary>
    public static void Warning(Terminal terminal, string text, bool json)
    {
        text = WithLine(terminal, text);
        if (json) Json(terminal.Error, w => w.WriteString("warning", text));
        else terminal.Error.WriteLine(terminal.Paint($"Warning: {Visible(text)}", Yellow, error: true));
    }

    /// <summary>Escapes control characters, which could otherwise redraw the screen.</summary>
    /// <param name="lines">Keep line ends and tabs.</param>
    public static string Visible(string text, bool lines) =>
        Escape(text, at => char.IsControl(text[at]) && !(lines && text[at] is '\n' or '\t'));

    public static string Visible(string text) => Visible(text, lines: false);

    /// <summary>
    /// Escapes a key for display, so that it cannot be mistaken for another key. This covers control characters,
    /// leading, trailing and unusual spaces, and invisible characters except the joiners that emoji and some scripts
    /// need.
    /// </summary>
    public static string Name(string key) => Escape(key, at => key[at] switch
    {
        ' ' => at == 0 || at == key.Length - 1,
        '\u200c' or '\u200d' => false,
        var c => char.IsControl(c) || char.IsWhiteSpace(c) || char.GetUnicodeCategory(c) == UnicodeCategory.Format,
    });

    /// <summary>
    /// Replaces selected characters with escapes such as \u001b, which both JSON and the prompt read.
    /// </summary>
    /// <param name="isHidden">Whether to escape the character at an index.</param>
    public static string Escape(string text, Func<int, bool> isHidden)
    {
        var shown = new StringBuilder(text.Length);
        for (var at = 0; at < text.Length; at++)
        {
            if (isHidden(at)) shown.Append(CultureInfo.InvariantCulture, $"\\u{(int)text[at]:x4}");
            else shown.Append(text[at]);
        }
        return shown.ToString();
    }

    public static void Json(TextWriter output, Action<Utf8JsonWriter> properties)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(buffer, Relaxed))
        {
            writer.WriteStartObject();
            properties(writer);
            writer.WriteEndObject();
        }
        output.WriteLine(OneLine(Encoding.UTF8.GetString(buffer.WrittenSpan)));
    }

    private static string WithLine(Terminal terminal, string message) =>
        terminal.ScriptLine() is { } line ? $"Line {line}: {message}" : message;
}
