using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace OrleansKv.Cli.Store;

/// <summary>Explains why a stored value cannot be incremented, although it may look like an integer.</summary>
internal static partial class IntegerHint
{
    /// <returns>A sentence; null if the value does not resemble a number.</returns>
    public static string? Of(ReadOnlySpan<byte> stored)
    {
        if (stored.IsEmpty) return "The value is empty: store 0, or delete the key.";
        if (UnicodeText.WideEncodingOf(stored) is not null || stored.Contains((byte)0))
            return "The value is binary, or has an encoding other than UTF-8.";
        var text = Encoding.UTF8.GetString(stored).TrimStart('\uFEFF');
        var flaws = new List<string>();
        if (stored.StartsWith("\uFEFF"u8)) flaws.Add("a byte order mark");
        Remove(text.TrimEnd('\r', '\n'), "a trailing newline");
        Remove(text.Trim(), "white space around it");
        if (text is ['"', .., '"'] or ['\'', .., '\'']) Remove(text[1..^1].Trim(), "quotes");
        if (!Digits().IsMatch(text))
            return Decimal().IsMatch(text) ? "The value has a decimal point, an exponent or a separator." : null;
        if (!long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number))
            return "The value does not fit in 64 bits.";
        Remove(text.TrimStart('+'), "a plus sign");
        if (text.TrimStart('-') is ['0', _, ..]) flaws.Add("leading zeros");
        if (text == "-0") flaws.Add("a minus sign before 0");
        return flaws.Count == 0
            ? null
            : string.Create(
                CultureInfo.InvariantCulture, $"The value has {string.Join(" and ", flaws)}: store it as {number}.");

        void Remove(string rest, string flaw)
        {
            if (rest != text) flaws.Add(flaw);
            text = rest;
        }
    }

    [GeneratedRegex(@"\A[+-]?[0-9]+\z")]
    private static partial Regex Digits();

    [GeneratedRegex(@"\A[+-]?[.,]?[0-9][0-9.,_' ]*([eE][+-]?[0-9]+)?\z", RegexOptions.ExplicitCapture)]
    private static partial Regex Decimal();
}
