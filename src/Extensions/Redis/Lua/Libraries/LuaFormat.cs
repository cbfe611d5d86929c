using System.Globalization;
using System.Text.RegularExpressions;

namespace OrleansKv.Redis.Lua;

/// <summary>A directive of string.format, which follows printf of C.</summary>
internal readonly partial record struct LuaFormat(string Flags, int Width, int? Precision, char Kind)
{
    /// <summary>
    /// The length from which %s without a precision copies a string unchanged, including zero bytes, as Lua does.
    /// </summary>
    private const int LongText = 100;

    private bool IsAlternate => Flags.Contains('#');

    public static LuaValue Format(LuaCall call)
    {
        var (index, length) = (0, 0L);
        return Directive().Replace(call.Text(0), match =>
        {
            var text = match.ValueSpan is "%%" ? "%"
                : ++index < call.Count ? Parse(call, match.Groups).Print(call, index)
                : throw call.Bad(index, "no value");
            call.Budget.Reserve(length += text.Length);
            return text;
        });
    }

    private static LuaFormat Parse(LuaCall call, GroupCollection parts)
    {
        if (parts[1].Length > 5) throw call.Error("invalid format (repeated flags)");
        var kind = parts[4].Value.FirstOrDefault();
        if (char.IsAsciiDigit(kind)) throw call.Error("invalid format (width or precision too long)");
        return new(parts[1].Value, Number(parts[2]), parts[3].Success ? Number(parts[3]) : null, kind);

        static int Number(Group digits) => int.Parse("0" + digits.Value, CultureInfo.InvariantCulture);
    }

    private static string Quoted(LuaCall call, string text)
    {
        call.Budget.Reserve(4L * text.Length);
        return '"' + text.Replace("\\", "\\\\").Replace("\"", "\\\"").Replace("\n", "\\\n").Replace("\r", "\\r")
            .Replace("\0", "\\000") + '"';
    }

    [GeneratedRegex(@"%([-+ #0]*)([0-9]{0,2})(?:\.([0-9]{0,2}))?(.?)", RegexOptions.Singleline)]
    private static partial Regex Directive();

    private string Print(LuaCall call, int index) => Kind switch
    {
        's' => Text(call.Text(index)),
        'q' => Quoted(call, call.Text(index)),
        'c' => Character(call.Long(index)),
        'd' or 'i' => Signed(call.Long(index)),
        'o' or 'u' or 'x' or 'X' => Unsigned(call.Number(index)),
        'e' or 'E' or 'f' or 'g' or 'G' => Float(call.Number(index)),
        _ => throw call.Error($"invalid option '{LuaValue.UpToZero($"%{Kind}")}' to 'format'"),
    };

    private string Text(string text) => Precision is null && text.Length >= LongText
        ? text
        : Padded(LuaValue.UpToZero(text[..int.Min(text.Length, Precision ?? LongText)]));

    private string Character(long code) => LuaValue.UpToZero(Padded($"{(char)(code == (int)code ? (byte)code : 0)}"));

    private string Signed(long number) => Numeral(
        Sign(number < 0), Digits(number.ToString(CultureInfo.InvariantCulture).TrimStart('-')), Precision is null);

    private string Unsigned(double number)
    {
        var bits = number >= long.MaxValue
            ? LuaNumbers.Truncate(number + long.MinValue) ^ long.MinValue
            : LuaNumbers.Truncate(number);
        var digits = Digits(Kind == 'u' ? $"{(ulong)bits}" : Convert.ToString(bits, Kind == 'o' ? 8 : 16));
        var prefix = Kind switch
        {
            'o' when IsAlternate && digits is not ['0', ..] => "0",
            'x' or 'X' when IsAlternate && bits != 0 => "0x",
            _ => "",
        };
        return Numeral(prefix, digits, Precision is null);
    }

    private string Float(double number) => Numeral(
        Sign(double.IsNegative(number)),
        LuaNumbers.Print(double.Abs(number), char.ToLowerInvariant(Kind), Precision ?? 6, IsAlternate),
        double.IsFinite(number));

    private string Sign(bool isMinus) => isMinus ? "-" : Flags.Contains('+') ? "+" : Flags.Contains(' ') ? " " : "";

    private string Digits(string digits) => digits.TrimStart('0').PadLeft(Precision ?? 1, '0');

    private string Numeral(string prefix, string digits, bool takesZeros)
    {
        if (takesZeros && Flags.Contains('0') && !Flags.Contains('-'))
            digits = digits.PadLeft(int.Max(Width - prefix.Length, 0), '0');
        return Padded(char.IsAsciiLetterUpper(Kind) ? (prefix + digits).ToUpperInvariant() : prefix + digits);
    }

    private string Padded(string text) => Flags.Contains('-') ? text.PadRight(Width) : text.PadLeft(Width);
}
