using System.Text.Unicode;

namespace OrleansKv.Cli.Shell;

/// <summary>
/// Marks binary values in lines of output, where their base64 or their length could be mistaken for a text value.
/// </summary>
internal static class BinaryMark
{
    /// <summary>Formats a value as <see cref="Print.Value"/> does, and marks it if it is binary.</summary>
    public static string Value(Terminal terminal, string key, Value value) =>
        Print.Value(value) + For(terminal, key, value, "as base64");

    /// <summary>
    /// Returns the mark to append to a binary value on a terminal. Scripts parse redirected output, so there the mark
    /// is empty, and a note goes to standard error instead.
    /// </summary>
    /// <param name="form">How the line shows the value, which completes the word "shown".</param>
    public static string For(Terminal terminal, string key, Value? value, string form)
    {
        if (value is null || Utf8.IsValid(value.Bytes.Span)) return "";
        var mark = $"binary, {Print.Count(value.Bytes.Length, "byte")}, shown {form}";
        if (terminal.OutputIsTerminal) return $"  ({mark})";
        terminal.Error.WriteLine(Print.Visible($"(the value of '{key}' is {mark})"));
        return "";
    }
}
