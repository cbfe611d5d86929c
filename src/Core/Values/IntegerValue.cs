using System.Buffers.Text;
using System.Globalization;
using System.Text;

namespace OrleansKv;

/// <summary>
/// Converts between stored values and 64-bit integers, which are written as in JSON, without fraction or exponent.
/// </summary>
internal static class IntegerValue
{
    private const int LongestText = 20; // -9223372036854775808

    public static bool TryRead(Value value, out long number)
    {
        var text = ValueJson.IsJson(value.ContentType) ? value.Bytes.Span.Trim(ValueJson.Space) : value.Bytes.Span;
        number = 0;
        if (text.Length is 0 or > LongestText) return false;
        if (text.SequenceEqual("-0"u8) && !ValueJson.IsJson(value.ContentType)) return false; // only JSON spells 0 so
        var digits = text[0] == '-' ? text[1..] : text;
        var isPlain = digits is [>= (byte)'1' and <= (byte)'9', ..] or [(byte)'0'];
        return isPlain && Utf8Parser.TryParse(text, out number, out var read) && read == text.Length;
    }

    public static Value Of(long number, string contentType) =>
        new(Encoding.ASCII.GetBytes(number.ToString(CultureInfo.InvariantCulture)), contentType);
}
