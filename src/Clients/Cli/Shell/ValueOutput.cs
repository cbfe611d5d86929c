using System.Text;
using System.Text.Unicode;

namespace OrleansKv.Cli.Shell;

/// <summary>Prints a whole value: safely on a screen, and byte for byte into a pipe or a file.</summary>
internal static class ValueOutput
{
    /// <summary>
    /// Prints a value. A pipe or a file gets exactly its bytes, except from the prompt, whose results are lines.
    /// </summary>
    /// <param name="advice">
    /// Tells the user how to get the bytes of a binary value. The default also works for a deleted value, which cannot
    /// be read again.
    /// </param>
    public static void Write(
        Terminal terminal, ReadOnlyMemory<byte> bytes, string? type, bool isPrompt = false, string? advice = null)
    {
        if (!terminal.OutputIsTerminal && !isPrompt)
        {
            if (Utf8.IsValid(bytes.Span)) terminal.Out.Write(Encoding.UTF8.GetString(bytes.Span));
            else if (!terminal.IsOutputClosed) WriteRaw(terminal, bytes);
            return;
        }
        if (Utf8.IsValid(bytes.Span))
        {
            WriteText(terminal, Encoding.UTF8.GetString(bytes.Span));
            return;
        }
        terminal.Out.WriteLine(Convert.ToBase64String(bytes.Span));
        terminal.Error.WriteLine(Print.Visible(
            $"({bytes.Length} bytes of {type ?? Value.Binary} as base64; {advice ?? "'base64 -d' decodes them"})"));
    }

    public static void WriteRaw(Terminal terminal, ReadOnlyMemory<byte> bytes)
    {
        using var stream = terminal.OpenOut();
        stream.Write(bytes.Span);
    }

    /// <summary>A pipe receives the text unchanged; on a screen it must not move the cursor or set the title.</summary>
    public static void WriteText(Terminal terminal, string text) =>
        terminal.Out.WriteLine(terminal.OutputIsTerminal ? Print.Visible(text, lines: true) : text);
}
