using System.Buffers;
using System.Globalization;

namespace OrleansKv.Redis.Lua;

/// <summary>Prints, reads and truncates numbers as C does on x86-64, where Redis usually runs.</summary>
internal static class LuaNumbers
{
    public const string Spaces = " \t\n\v\f\r";

    private const StringComparison AnyCase = StringComparison.OrdinalIgnoreCase;

    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;
    private static readonly SearchValues<char> Digits = SearchValues.Create("0123456789");
    private static readonly SearchValues<char> HexDigits = SearchValues.Create("0123456789abcdefABCDEF");

    /// <summary>
    /// Converts to an integer as a C cast does on x86-64: a number out of range becomes long.MinValue.
    /// </summary>
    public static long Truncate(double number) => double.Abs(number) < long.MaxValue ? (long)number : long.MinValue;

    public static string Print(double number) => double.IsInteger(number) && double.Abs(number) is > 0 and < 1e14
        ? ((long)number).ToString(Invariant)
        : Print(number, 'g', 14);

    /// <param name="format">e, f or g, as in printf.</param>
    /// <param name="keepsPoint">The flag # of printf.</param>
    public static string Print(double number, char format, int precision, bool keepsPoint = false)
    {
        if (!double.IsFinite(number))
            return (double.IsNegative(number) ? "-" : "") + (double.IsNaN(number) ? "nan" : "inf");
        var places = format == 'g' ? int.Max(precision - 1, 0) : precision;
        var parts = number.ToString($"{(format == 'f' ? 'f' : 'e')}{places}", Invariant).Split('e');
        var (digits, exponent) = (parts[0], parts.Length > 1 ? int.Parse(parts[1], Invariant) : (int?)null);
        if (format == 'g' && exponent >= -4 && exponent <= places)
            (digits, exponent) = (number.ToString($"f{places - exponent}", Invariant), null);
        if (!digits.Contains('.')) digits += keepsPoint ? "." : "";
        else if (format == 'g' && !keepsPoint) digits = digits.TrimEnd('0').TrimEnd('.');
        return exponent is { } power ? $"{digits}e{power.ToString("+00;-00", Invariant)}" : digits;
    }

    public static double? Parse(string text)
    {
        var rest = LuaValue.UpToZero(text).AsSpan().Trim(Spaces);
        return Read(ref rest) is { } number && rest.IsEmpty ? number : null;
    }

    /// <summary>
    /// Parses an unsigned 64-bit integer in the given base, like strtoul in C; null if the text is invalid.
    /// </summary>
    public static double? Parse(string text, int radix)
    {
        var rest = LuaValue.UpToZero(text).AsSpan().Trim(Spaces);
        var (sign, sum) = (ReadSign(ref rest), UInt128.Zero);
        if (radix == 16) Skip(ref rest, "0x");
        foreach (var digit in rest)
            if (ValueOf(digit) >= radix) return null;
            else if (sum <= ulong.MaxValue) sum = (sum * (uint)radix) + ValueOf(digit);
        return rest.IsEmpty ? null : sum > ulong.MaxValue ? ulong.MaxValue : sign < 0 ? 0 - (ulong)sum : (ulong)sum;
    }

    /// <summary>Like strtod: consumes the longest prefix that is a number.</summary>
    public static double? Read(ref ReadOnlySpan<char> rest)
    {
        var sign = ReadSign(ref rest);
        if (Skip(ref rest, "infinity") || Skip(ref rest, "inf")) return sign * double.PositiveInfinity;
        if (Skip(ref rest, "nan")) return double.CopySign(double.NaN, sign);
        var isHex = rest.StartsWith("0x", AnyCase) && Mantissa(rest[2..], HexDigits) > 0;
        var text = isHex ? rest[2..] : rest;
        var length = Mantissa(text, isHex ? HexDigits : Digits);
        if (length == 0) return null;
        var exponent = rest = text[length..];
        var power = 0.0;
        if (Skip(ref exponent, isHex ? "p" : "e") && ReadSign(ref exponent) is var direction
            && Count(exponent, Digits) is > 0 and var digits)
        {
            power = direction * double.Parse(exponent[..digits], Invariant);
            rest = exponent[digits..];
        }
        return sign * (isHex ? Hex(text[..length], power) : double.Parse(text[..^rest.Length], Invariant));
    }

    private static double Hex(ReadOnlySpan<char> mantissa, double power)
    {
        var bits = 0L;
        if (mantissa.IndexOf('.') is >= 0 and var point) power -= 4.0 * (mantissa.Length - point - 1);
        foreach (var digit in mantissa)
            if (digit == '.') continue;
            else if (bits < 1L << 59) bits = (bits * 16) + ValueOf(digit);
            else (bits, power) = (bits | (digit == '0' ? 0L : 1L), power + 4); // it only decides the rounding
        return double.ScaleB(bits, (int)power);
    }

    private static uint ValueOf(char digit) =>
        (uint)(char.IsAsciiDigit(digit) ? digit - '0' : char.IsAsciiLetter(digit) ? (digit | 32) - 'a' + 10 : 36);

    /// <returns>The length of the leading digits with their point; zero if there is no digit.</returns>
    private static int Mantissa(ReadOnlySpan<char> text, SearchValues<char> digits)
    {
        var whole = Count(text, digits);
        if (text[whole..] is not ['.', .. var fraction]) return whole;
        return whole + Count(fraction, digits) is > 0 and var all ? all + 1 : 0;
    }

    private static int Count(ReadOnlySpan<char> text, SearchValues<char> digits) =>
        text.IndexOfAnyExcept(digits) is >= 0 and var end ? end : text.Length;

    private static int ReadSign(ref ReadOnlySpan<char> rest) => !Skip(ref rest, "+") && Skip(ref rest, "-") ? -1 : 1;

    private static bool Skip(ref ReadOnlySpan<char> rest, string prefix)
    {
        if (!rest.StartsWith(prefix, AnyCase)) return false;
        rest = rest[prefix.Length..];
        return true;
    }
}
