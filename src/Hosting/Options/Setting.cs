using System.Text.Json;
using System.Text.Json.Nodes;

namespace OrleansKv.Hosting.Options;

/// <summary>A value that was given for an option.</summary>
/// <param name="Source">The flag, the variable or the cluster file that has it.</param>
public sealed record Setting(NodeOption Option, JsonNode Value, string Source)
{
    /// <summary>True: the source is the cluster file.</summary>
    public bool IsFromFile { get; init; }

    /// <summary>For messages: what has the value.</summary>
    public string Where => IsFromFile ? $"{Option.Name} in {Source}" : Source;

    /// <summary>The value as people read it; never a secret.</summary>
    public string Shown => Option.IsSecret ? "(secret)" : Value.GetValueKind() switch
    {
        JsonValueKind.String => Value.GetValue<string>(),
        JsonValueKind.Array when Option.Kind == OptionKind.List => string.Join(", ", Value.AsArray()),
        _ => Value.ToJsonString(),
    };

    /// <returns>Null if the option allows the value.</returns>
    public string? Problem()
    {
        if (Option.Allows(Value)) return null;
        if (Option.Kind != OptionKind.Number) return $"{Where} is '{Shown}': use {Option.Allowed}";
        var isWhole = Value.GetValueKind() == JsonValueKind.Number && Value.AsValue().TryGetValue(out long _);
        return $"{Where} is {(isWhole ? Shown : $"'{Shown}', which is not a whole number in digits")}:"
            + $" set it to a value from {Option.Allowed}";
    }
}
