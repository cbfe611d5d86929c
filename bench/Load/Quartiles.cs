namespace OrleansKv.Load;

/// <summary>The median of some measurements, and the range that holds the middle half of them.</summary>
public readonly record struct Quartiles(double Lower, double Median, double Upper)
{
    /// <summary>Interpolates linearly between neighboring values. Ignores values that are not finite.</summary>
    /// <returns>Null if no value remains.</returns>
    public static Quartiles? Of(IEnumerable<double> values)
    {
        double[] sorted = [.. values.Where(double.IsFinite).Order()];
        return sorted.Length == 0 ? null : new(At(sorted, 0.25), At(sorted, 0.5), At(sorted, 0.75));
    }

    /// <summary>
    /// Divides the two measurements of each round first. A change in the machine's speed between rounds affects both
    /// of them, and so cancels out. A round with a missing measurement (NaN) or a divisor of zero is ignored.
    /// </summary>
    /// <exception cref="ArgumentException">The series have different numbers of rounds.</exception>
    public static Quartiles? OfRatios(IReadOnlyList<double> dividends, IReadOnlyList<double> divisors) =>
        dividends.Count == divisors.Count
            ? Of(dividends.Zip(divisors, (dividend, divisor) => dividend / divisor))
            : throw new ArgumentException("Both series need one measurement for each round.", nameof(divisors));

    private static double At(double[] sorted, double fraction)
    {
        var position = fraction * (sorted.Length - 1);
        var below = (int)position;
        return double.Lerp(sorted[below], sorted[(int)Math.Ceiling(position)], position - below);
    }
}
