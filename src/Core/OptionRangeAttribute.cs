using System.ComponentModel.DataAnnotations;
using System.Globalization;

namespace OrleansKv;

/// <summary>Declares the allowed range of a numeric option, both ends included, and its unit.</summary>
/// <remarks>A TimeSpan is compared, and shown, in seconds.</remarks>
[AttributeUsage(AttributeTargets.Property)]
internal sealed class OptionRangeAttribute(double minimum, double maximum, string unit) : ValidationAttribute
{
    private const string Format = "#,0.###";

    /// <summary>The smallest allowed value.</summary>
    public double Minimum => minimum;

    /// <summary>The largest allowed value.</summary>
    public double Maximum => maximum;

    /// <summary>The unit of the option, in the plural: "seconds", "bytes".</summary>
    public string Unit => unit;

    /// <summary>What 0 means, if it is allowed below the range, such as "no limit".</summary>
    public string? Zero { get; set; }

    /// <summary>The allowed range as text, for messages.</summary>
    internal string Allowed =>
        $"{Text(Minimum)} to {Text(Maximum)} {unit}" + (Zero is null ? "" : $", or 0 for {Zero}");

    internal bool Allows(double number) =>
        (number >= Minimum && number <= Maximum) || (number == 0 && Zero is not null);

    /// <inheritdoc/>
    protected override ValidationResult? IsValid(object? value, ValidationContext validationContext)
    {
        ArgumentNullException.ThrowIfNull(validationContext);
        var number = value is TimeSpan span
            ? span.TotalSeconds
            : Convert.ToDouble(value, CultureInfo.InvariantCulture);
        return Allows(number)
            ? null
            : new($"{validationContext.DisplayName} is {Text(number)}: set it to a value from {Allowed}.");
    }

    internal static string Text(double number) => number.ToString(Format, CultureInfo.InvariantCulture);
}
