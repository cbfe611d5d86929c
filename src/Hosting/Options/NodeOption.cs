using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Globalization;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace OrleansKv.Hosting.Options;

/// <summary>The type of an option's value.</summary>
internal enum OptionKind
{
    Text,
    Number,
    Switch,

    /// <summary>A list of strings, separated by commas in an environment variable.</summary>
    List,

    /// <summary>
    /// The "nodes" option: a list of hosts, or named nodes with addresses. An environment variable holds hosts
    /// separated by commas.
    /// </summary>
    Nodes,

    /// <summary>A JSON object whose members are validated elsewhere.</summary>
    Section,
}

/// <summary>The definition of one configuration option of a node: its name, type and allowed values.</summary>
/// <param name="Name">Its name in the cluster file, such as "disk.quotaMiB".</param>
/// <param name="Allowed">The allowed values, in words.</param>
/// <param name="Default">The default, in words.</param>
internal sealed record NodeOption(string Name, OptionKind Kind, string Allowed, string Default)
{
    /// <summary>The prefix of all environment variables that set options.</summary>
    public const string Prefix = "ORLEANSKV_";

    /// <summary>The command-line flag, such as "--log-level"; null if the option has none.</summary>
    public string? Flag { get; init; }

    /// <summary>
    /// Whether the option may be set in the cluster file, and not only by a flag or an environment variable.
    /// </summary>
    public bool IsInFile { get; init; } = true;

    /// <summary>
    /// Whether the value is a secret. It is then never shown, and may be read from a file that a _FILE variable names.
    /// </summary>
    public bool IsSecret { get; init; }

    /// <summary>The allowed values of a text option; empty if any text is allowed.</summary>
    public IReadOnlyList<string> Words { get; init; } = [];

    /// <summary>The allowed range, if the option is a number.</summary>
    public OptionRangeAttribute? Range { get; init; }

    /// <summary>The option's documented environment variable.</summary>
    public string Variable => Flag is null ? VariableOfName : Prefix + Flag[2..].Replace('-', '_').ToUpperInvariant();

    /// <summary>
    /// The environment variable derived from the option's name. A section and a name are separated by two underscores,
    /// as usual in .NET.
    /// </summary>
    public string VariableOfName => Prefix + Name.Replace(".", "__", StringComparison.Ordinal).ToUpperInvariant();

    /// <summary>Creates the option for a property of an options class, from the property's attributes.</summary>
    /// <param name="defaults">An instance of the options class with its default values.</param>
    public static NodeOption Of(string section, PropertyInfo property, object defaults)
    {
        var range = property.GetCustomAttribute<OptionRangeAttribute>();
        var words = property.GetCustomAttribute<AllowedValuesAttribute>()?.Values.OfType<string>().ToArray() ?? [];
        var absent = property.GetCustomAttribute<DisplayFormatAttribute>()?.NullDisplayText;
        var byDefault = property.GetValue(defaults) switch
        {
            null => absent ?? "",
            0 when range?.Zero is { } zero => zero,
            string text => text,
            var number => InUnits(Convert.ToDouble(number, CultureInfo.InvariantCulture), range!),
        };
        var name = $"{section}.{JsonNamingPolicy.CamelCase.ConvertName(property.Name)}";
        var allowed = range?.Allowed ?? property.GetCustomAttribute<DescriptionAttribute>()?.Description
            ?? string.Join(", ", words);
        return new(name, range is null ? OptionKind.Text : OptionKind.Number, allowed, byDefault)
        {
            Range = range,
            Words = words,
            IsSecret = property.GetCustomAttribute<PasswordPropertyTextAttribute>() is { Password: true },
        };
    }

    /// <summary>A number with its unit, as people read it.</summary>
    public static string InUnits(double number, OptionRangeAttribute range) =>
        $"{OptionRangeAttribute.Text(number)} {range.Unit}";

    /// <summary>
    /// Converts the text of an environment variable or argument to the JSON that the cluster file would have.
    /// </summary>
    public JsonNode Parse(string text) => Kind switch
    {
        OptionKind.Number when long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) =>
            JsonValue.Create(number),
        OptionKind.Switch when bool.TryParse(text, out var isOn) => JsonValue.Create(isOn),
        OptionKind.List or OptionKind.Nodes => new JsonArray(
            [.. text.Split(',', StringSplitOptions.TrimEntries).Select(part => (JsonNode)JsonValue.Create(part))]),
        _ => JsonValue.Create(text),
    };

    public bool Allows(JsonNode value) => (Kind, value.GetValueKind()) switch
    {
        (OptionKind.Nodes or OptionKind.Section, _) => true,
        (OptionKind.Number, JsonValueKind.Number) =>
            value.AsValue().TryGetValue(out long number) && Range!.Allows(number),
        (OptionKind.Switch, JsonValueKind.True or JsonValueKind.False) => true,
        (OptionKind.List, JsonValueKind.Array) =>
            value.AsArray().All(part => part?.GetValueKind() == JsonValueKind.String),
        (OptionKind.Text, JsonValueKind.String) =>
            Words.Count == 0 || Words.Contains(value.GetValue<string>(), StringComparer.OrdinalIgnoreCase),
        _ => false,
    };
}
