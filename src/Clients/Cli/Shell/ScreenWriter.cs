using System.Text;

namespace OrleansKv.Cli.Shell;

/// <summary>
/// Wraps text output to a terminal, and escapes DEL and the C1 controls, such as U+009B, which a terminal takes for
/// ESC [. JSON allows them only inside strings, so its meaning is unchanged. Controls below U+0020 pass through,
/// because kv draws with them; in data they are escaped by JSON itself or by <see cref="Print.Visible(string)"/>.
/// </summary>
internal sealed class ScreenWriter(TextWriter screen) : TextWriter
{
    private const char First = '\u007f', Last = '\u009f';

    public override Encoding Encoding => screen.Encoding;

    /// <summary>Escapes control characters in UTF-8 that goes to a terminal as bytes.</summary>
    public static byte[] Escape(ReadOnlySpan<byte> text) =>
        Encoding.UTF8.GetBytes(Escape(Encoding.UTF8.GetString(text)));

    /// <summary>Whether a device, such as /dev/tty or /dev/stderr, is a terminal.</summary>
    public static bool IsScreen(string device) =>
        (File.ResolveLinkTarget(device, returnFinalTarget: true)?.FullName ?? Path.GetFullPath(device)) is var path
        && (path.StartsWith("/dev/tty", StringComparison.Ordinal)
            || path.StartsWith("/dev/pts/", StringComparison.Ordinal));

    public override void Write(char value) => Write(value.ToString());

    public override void Write(char[] buffer, int index, int count) => Write(new string(buffer, index, count));

    public override void Write(string? value) => screen.Write(Escape(value ?? ""));

    public override void WriteLine(string? value) => Write(value + NewLine);

    public override void Flush() => screen.Flush();

    private static string Escape(string text) => text.AsSpan().ContainsAnyInRange(First, Last)
        ? Print.Escape(text, at => text[at] is >= First and <= Last)
        : text;
}
