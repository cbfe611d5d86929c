using System.Numerics;

namespace OrleansKv.Engine;

/// <summary>
/// The decimal digits of a number by Florian Loitsch's algorithm Grisu2, as Redis prints them. They always parse back
/// to the same number, but for about one number in a thousand they are not the shortest, which .NET would print.
/// </summary>
internal static class Grisu
{
    private const int LowestPower = -348;
    private const int PowerStep = 8;
    private const ulong HiddenBit = 1UL << 52;

    /// <summary>Every eighth power of ten, rounded to 64 bits, with its binary exponent.</summary>
    private static readonly (ulong Bits, int Exponent)[] Powers =
        [.. Enumerable.Range(0, 87).Select(i => PowerOfTen(LowestPower + (i * PowerStep)))];

    /// <summary>Converts a number to decimal digits and an exponent.</summary>
    /// <param name="number">A positive, finite number.</param>
    /// <returns>The number is Digits times ten to the Power.</returns>
    public static (ulong Digits, int Power) Of(double number)
    {
        var exponent = int.Max(double.ILogB(number) - 52, -1074);
        var bits = (ulong)double.ScaleB(number, -exponent);
        var shift = BitOperations.LeadingZeroCount(bits);
        // Anything between the midpoints to its neighbors is read as this number.
        var (exact, above) = (bits << shift, 1UL << (shift - 1));
        var below = bits == HiddenBit ? above / 2 : above;
        var index = ((int)((shift - exponent - 87) * double.Log10(2)) - LowestPower) / PowerStep;
        while (FractionBits() is < 32 or > 60) index += FractionBits() > 60 ? 1 : -1;
        var (highest, lowest) = (Scaled(exact + above) - 1, Scaled(exact - below) + 1);
        var (digits, power) = Shortest(highest, highest - lowest, highest - Scaled(exact), FractionBits());
        return (digits, power - LowestPower - (index * PowerStep));

        int FractionBits() => shift - exponent - Powers[index].Exponent - 64;

        ulong Scaled(ulong value) => Math.BigMul(value, Powers[index].Bits, out var low) + (low >> 63);
    }

    /// <summary>
    /// Finds the fewest digits within the rounding interval, by truncating its upper end at the first decimal place
    /// where the result stays inside.
    /// </summary>
    /// <param name="toExact">The distance from the upper end down to the number itself.</param>
    private static (ulong Digits, int Power) Shortest(UInt128 highest, UInt128 width, UInt128 toExact, int fractionBits)
    {
        var (unit, power) = ((UInt128)1_000_000_000 << fractionBits, 9);
        while (power >= 0 ? highest % unit > width : highest % unit >= width)
            if (power-- > 0) unit /= 10;
            else (highest, width, toExact) = (highest * 10, width * 10, toExact * 10);
        var (digits, cut) = UInt128.DivRem(highest, unit);
        for (; cut + unit <= width && (2 * cut) + unit < 2 * toExact; cut += unit) digits--;
        return ((ulong)digits, power);
    }

    private static (ulong, int) PowerOfTen(int power)
    {
        const int scale = 1300; // leaves more than 64 bits of the smallest
        var exact = (BigInteger.Pow(10, int.Max(power, 0)) << scale) / BigInteger.Pow(10, int.Max(-power, 0));
        var excess = (int)exact.GetBitLength() - 64;
        return ((ulong)(((exact >> (excess - 1)) + 1) >> 1), excess - scale);
    }
}
