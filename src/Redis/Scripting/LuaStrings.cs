using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Lua;
using static OrleansKv.Redis.Scripting.LuaCall;

namespace OrleansKv.Redis.Scripting;

/// <summary>
/// The library string. That of the interpreter knows no bound on time or memory, and treats bytes as Unicode.
/// </summary>
internal static partial class LuaStrings
{
    /// <summary>The operator "..", with all operands of a chain.</summary>
    public static readonly LuaFunction Concat = Function("concat", call =>
    {
        var operands = call.Context.Arguments.ToArray();
        var texts = Array.ConvertAll(operands, TextOf);
        Budget.Reserve(texts.Sum(text => (long)(text?.Length ?? 0)));
        return texts.Contains(null) ? Ended(call.Context.State.ConcatAsync(operands)) : string.Concat(texts);
    });

    public static readonly LuaFunction[] All =
    [
        Function("len", call => call.Text(0).Length),
        Function("sub", call => Part(call.Text(0), call.Integer(1), call.Integer(2, -1))),
        Function("upper", call => Map(call.Text(0), c => char.IsAsciiLetter(c) ? char.ToUpperInvariant(c) : c)),
        Function("lower", call => Map(call.Text(0), c => char.IsAsciiLetter(c) ? char.ToLowerInvariant(c) : c)),
        Function("reverse", call => string.Concat(call.Text(0).Reverse())),
        Function("rep", Repeat),
        Function("char", call => string.Concat(Enumerable.Range(0, call.Count).Select(i =>
            call.Integer(i) is >= 0 and <= byte.MaxValue and var code
                ? (char)code
                : throw call.Bad(i, "invalid value")))),
        Returning("byte", call =>
            Part(call.Text(0), call.Integer(1, 1), call.Integer(2, call.Integer(1, 1))) is
            { Length: < LuaBasics.MostResults } part
                ? call.Context.Return([.. part.Select(c => (LuaValue)(double)c)])
                : throw call.Error("string slice too long")),
        Function("format", Format),
        Returning("find", call => Find(call, withPlace: true)),
        Returning("match", call => Find(call, withPlace: false)),
        Function("gmatch", Matches),
        Returning("gsub", Substitute),
    ];

    private static string Part(string text, long start, long end)
    {
        var first = long.Max(start < 0 ? text.Length + start + 1 : start, 1);
        var last = long.Min(end < 0 ? text.Length + end + 1 : end, text.Length);
        return first > last ? "" : text[(int)(first - 1)..(int)last];
    }

    private static string Map(string text, Func<char, char> map) => string.Concat(text.Select(map));

    private static LuaValue Repeat(LuaCall call)
    {
        var (text, count) = (call.Text(0), int.Max(call.Integer(1), 0));
        Budget.Reserve((long)text.Length * count);
        return string.Create(text.Length * count, text, (all, one) =>
        {
            for (var at = 0; at < all.Length; at += one.Length) one.CopyTo(all[at..]);
        });
    }

    private static int Find(LuaCall call, bool withPlace)
    {
        var (text, start) = (call.Text(0), call.Integer(2, 1));
        var pattern = new LuaPattern(call, text, call.Text(1), isPlain: withPlace && call[3].ToBoolean());
        if (!pattern.Find((int)long.Clamp(start < 0 ? (long)text.Length + start : start - 1L, 0, text.Length)))
            return call.Context.Return(LuaValue.Nil);
        return call.Context.Return(
            withPlace ? [pattern.Start + 1, pattern.End, .. pattern.Captures(orWhole: false)] : pattern.Captures());
    }

    private static LuaValue Matches(LuaCall call)
    {
        var (pattern, from) = (new LuaPattern(call, call.Text(0), call.Text(1)), 0);
        return Returning("gmatch", next =>
        {
            if (!pattern.Find(from)) return next.Context.Return(LuaValue.Nil);
            from = int.Max(pattern.End, pattern.Start + 1);
            return next.Context.Return(pattern.Captures());
        });
    }

    private static int Substitute(LuaCall call)
    {
        var (text, with, most) = (call.Text(0), call[2], call.Integer(3, int.MaxValue));
        var (pattern, result, copied, count) = (new LuaPattern(call, text, call.Text(1)), new StringBuilder(), 0, 0);
        if (pattern.IsAnchored) most = int.Min(most, 1);
        for (var from = 0; count < most && pattern.Find(from); count++)
        {
            Append(result, text[copied..pattern.Start]);
            var (whole, captures) = (text[pattern.Start..pattern.End], pattern.Captures());
            if (TextOf(with) is { } template) Expand(call, result, template, [whole, .. captures]);
            else
            {
                var value = with.TryRead<LuaTable>(out _)
                    ? Ended(call.Context.State.GetTableAsync(with, captures[0]))
                    : call.Invoke(with, captures).FirstOrDefault();
                Append(result, !value.ToBoolean()
                    ? whole
                    : TextOf(value) ?? throw call.Error($"invalid replacement value (a {value.TypeToString()})"));
            }
            (copied, from) = (pattern.End, int.Max(pattern.End, pattern.Start + 1));
        }
        Append(result, text[copied..]);
        return call.Context.Return(result.ToString(), count);
    }

    private static void Expand(LuaCall call, StringBuilder result, string template, LuaValue[] captures)
    {
        Budget.Spend(template.Length);
        for (var i = 0; i < template.Length; i++)
            if (template[i] != '%' || i + 1 == template.Length || !char.IsAsciiDigit(template[++i]))
                result.Append(template[i]);
            else
                Append(result, TextOf(captures.ElementAtOrDefault(template[i] - '0'))
                    ?? throw call.Error("invalid capture index"));
    }

    private static void Append(StringBuilder result, string part)
    {
        Budget.Reserve((long)result.Length + part.Length);
        result.Append(part);
    }

    private static LuaValue Format(LuaCall call)
    {
        var (index, length) = (0, 0L);
        return Directive().Replace(call.Text(0), directive =>
        {
            if (directive.Value == "%%") return "%";
            var (flags, width, precision) = (directive.Groups[1].Value, Digits(directive, 2), Digits(directive, 3));
            var text = Convert(call, ++index, directive.Groups[4].Value, flags, precision, width ?? 0);
            Budget.Reserve(length += text.Length);
            return flags.Contains('-') ? text.PadRight(width ?? 0) : text.PadLeft(width ?? 0);
        });

        static int? Digits(Match directive, int group) => directive.Groups[group] is { Success: true } digits
            ? int.Parse("0" + digits.Value, CultureInfo.InvariantCulture)
            : null;
    }

    private static string Convert(LuaCall call, int index, string format, string flags, int? precision, int width)
    {
        if (format == "s") return Part(call.Text(index), 1, precision ?? -1);
        if (format == "c") return $"{(char)(byte)call.Integer(index)}";
        if (format == "q")
            return '"' + call.Text(index).Replace("\\", "\\\\").Replace("\"", "\\\"").Replace("\n", "\\\n")
                .Replace("\r", "\\r").Replace("\0", "\\000") + '"';
        var text = format.ToLowerInvariant() switch
        {
            "d" or "i" or "u" => ((long)call.Number(index)).ToString($"D{precision}", CultureInfo.InvariantCulture),
            "x" => (flags.Contains('#') ? "0x" : "")
                + ((long)call.Number(index)).ToString($"x{precision}", CultureInfo.InvariantCulture),
            "o" => System.Convert.ToString((long)call.Number(index), 8),
            ("e" or "f" or "g") and [var kind] => LuaNumbers.Print(call.Number(index), kind, precision ?? 6),
            _ => throw call.Error($"invalid option '%{format}' to 'format'"),
        };
        var sign = text[0] == '-' ? "-" : flags.Contains('+') ? "+" : flags.Contains(' ') ? " " : "";
        var zeros = flags.Contains('0') && !flags.Contains('-') ? int.Max(width - sign.Length, 0) : 0;
        return sign + (char.IsUpper(format[0]) ? text.ToUpperInvariant() : text).TrimStart('-').PadLeft(zeros, '0');
    }

    [GeneratedRegex(@"%([-+ #0]{0,5})([0-9]{0,2})(?:\.([0-9]{0,2}))?(.?)", RegexOptions.Singleline)]
    private static partial Regex Directive();
}
