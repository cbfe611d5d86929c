using System.Globalization;

namespace OrleansKv.Engine;

/// <summary>Parses and formats the scores of sorted sets, as digits that round-trip exactly or as "inf".</summary>
internal static class Scores
{
    private const NumberStyles Float =
        NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent;

    /// <returns>False if the text is not a number, is NaN, or overflows a double.</returns>
    public static bool TryParse(string text, out double score)
    {
        if (text is [.., >= '0' and <= '9' or '.'])
            return double.TryParse(text, Float, CultureInfo.InvariantCulture, out score) && double.IsFinite(score);
        score = text.StartsWith('-') ? double.NegativeInfinity : double.PositiveInfinity;
        return (text is ['+' or '-', .. var rest] ? rest : text).ToUpperInvariant() is "INF" or "INFINITY";
    }

    /// <summary>Formats a score as Redis does, with an exponent in the same cases.</summary>
    public static string Format(double score)
    {
        var (invariant, sign) = (CultureInfo.InvariantCulture, double.IsNegative(score) ? "-" : "");
        if (!double.IsFinite(score)) return double.IsNaN(score) ? "nan" : sign + "inf";
        if (double.IsInteger(score) && Math.Abs(score) <= long.MaxValue / 2)
            return sign + ((long)Math.Abs(score)).ToString(invariant);
        var (significand, last) = Grisu.Of(Math.Abs(score));
        var digits = significand.ToString(invariant);
        var first = last + digits.Length - 1; // the powers of ten of the first digit and of the last
        return sign + (last is >= 0 and <= 7 ? digits + new string('0', last)
            : last >= 0 || (last <= -7 && Math.Abs(first) >= 4)
                ? $"{digits[0]}{(digits.Length > 1 ? "." : "")}{digits[1..]}e{(first < 0 ? '-' : '+')}{Math.Abs(first)}"
            : first < 0 ? $"0.{new string('0', -first - 1)}{digits}"
            : digits.Insert(first + 1, "."));
    }
}
