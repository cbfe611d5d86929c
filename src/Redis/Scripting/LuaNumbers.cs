using System.Globalization;
using System.Numerics;
using Lua;
using Lua.Standard;
using static OrleansKv.Redis.Scripting.LuaCall;

namespace OrleansKv.Redis.Scripting;

/// <summary>Numbers as text, as C prints and reads them, and the libraries math and bit.</summary>
internal static class LuaNumbers
{
    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

    private static readonly LuaFunction[] Math =
    [
        .. MathematicsLibrary.Instance.Functions.Where(one => !one.Name.StartsWith("random", StringComparison.Ordinal))
            .Select(one => one.Func),
        Function("log10", call => double.Log10(call.Number(0))),
        Function("mod", call => call.Number(0) % call.Number(1)),
    ];

    public static readonly LuaFunction[] Bit =
    [
        Function("tobit", call => Bits(call, 0)),
        Function("bnot", call => ~Bits(call, 0)),
        Fold("band", (one, other) => one & other),
        Fold("bor", (one, other) => one | other),
        Fold("bxor", (one, other) => one ^ other),
        Fold("lshift", (one, by) => one << by),
        Fold("rshift", (one, by) => one >>> by),
        Fold("arshift", (one, by) => one >> by),
        Fold("rol", (one, by) => (int)BitOperations.RotateLeft((uint)one, by)),
        Fold("ror", (one, by) => (int)BitOperations.RotateRight((uint)one, by)),
        Function("tohex", call => Bits(call, 0).ToString(call.Integer(1, 8) < 0 ? "X8" : "x8", Invariant)
            [^int.Abs(int.Clamp(call.Integer(1, 8), -8, 8))..]),
    ];

    public static string Print(double number) => double.IsInteger(number) && double.Abs(number) is > 0 and < 1e14
        ? ((long)number).ToString(Invariant)
        : Print(number, 'g', 14);

    /// <param name="format">e, f or g, as of printf.</param>
    public static string Print(double number, char format, int precision)
    {
        if (!double.IsFinite(number)) return Scores.Format(number);
        if (format == 'f') return number.ToString($"F{precision}", Invariant);
        var places = format == 'e' ? precision : int.Max(precision - 1, 0);
        var parts = number.ToString($"e{places}", Invariant).Split('e');
        var exponent = int.Parse(parts[1], Invariant);
        var isPlain = format == 'g' && exponent >= -4 && exponent <= places;
        var digits = isPlain ? Print(number, 'f', places - exponent) : parts[0];
        if (format == 'g' && digits.Contains('.', StringComparison.Ordinal)) digits = digits.TrimEnd('0').TrimEnd('.');
        return isPlain ? digits : $"{digits}e{exponent.ToString("+00;-00", Invariant)}";
    }

    public static double? Parse(string text, int radix = 10)
    {
        text = text.Trim(' ', '\t', '\n', '\v', '\f', '\r');
        var (sign, digits) = text is ['-' or '+', .. var rest] ? (text[0] == '-' ? -1 : 1, rest) : (1, text);
        if (radix is 10 or 16 && digits is ['0', 'x' or 'X', .. var hex]) (radix, digits) = (16, hex);
        if (radix == 10) return Scores.TryParse(text, out var number) ? number : null;
        var sum = 0.0;
        foreach (var digit in digits.ToUpperInvariant())
            if ("0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ".IndexOf(digit, 0, radix) is >= 0 and var value)
                sum = (sum * radix) + value;
            else return null;
        return digits.Length > 0 ? sign * sum : null;
    }

    /// <summary>Each run has its own sequence, which the script may seed.</summary>
    public static LuaTable NewMath(Random random)
    {
        var math = TableOf(Math.Append(Function("random", Draw)).Append(Function("randomseed", Seed)));
        (math["pi"], math["huge"]) = (double.Pi, double.PositiveInfinity);
        return math;

        LuaValue Seed(LuaCall call)
        {
            random = new(call.Integer(0));
            return default;
        }

        LuaValue Draw(LuaCall call)
        {
            if (call.Count == 0) return random.NextDouble();
            var (low, high) = (call.Count > 1 ? call.Integer(0) : 1, call.Integer(call.Count - 1));
            return low <= high ? random.NextInt64(low, high + 1L) : throw call.Bad(call.Count - 1, "interval is empty");
        }
    }

    private static int Bits(LuaCall call, int index) => unchecked((int)(long)double.Round(call.Number(index)));

    private static LuaFunction Fold(string name, Func<int, int, int> step) => Function(name, call =>
        Enumerable.Range(1, int.Max(call.Count - 1, 0)).Select(i => Bits(call, i)).Aggregate(Bits(call, 0), step));
}
