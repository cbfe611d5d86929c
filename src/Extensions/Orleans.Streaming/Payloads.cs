using System.Text.RegularExpressions;
using Orleans.Serialization;
using Orleans.Serialization.Utilities;

namespace OrleansKv.Streaming;

/// <summary>
/// Reads what a producer has serialized. If a type is unknown, the error names it, which Orleans' own error does not.
/// </summary>
internal static partial class Payloads
{
    public static T Read<T>(Serializer serializer, byte[] bytes)
    {
        try
        {
            return serializer.Deserialize<T>(bytes)!;
        }
        catch (Exception e) when (e is not OutOfMemoryException && UnknownType(serializer, bytes) is { } name)
        {
            // The name of a generic type contains those of its arguments, and any of them may be the unknown one.
            var alias = name.Contains('`', StringComparison.Ordinal) ? "its former full name" : name.Split(',', '[')[0];
            throw new OrleansException(
                $"A stream event has the type '{name}', which this program does not know. If the class was renamed or "
                + $"moved, add [Alias(\"{alias}\")] to it. Otherwise deploy the assembly that has it.");
        }
    }

    private static string? UnknownType(Serializer serializer, byte[] bytes)
    {
        using var session = serializer.SessionPool.GetSession();
        return Unresolved().Match(BitStreamFormatter.Format(bytes, session)) is { Success: true } field
            ? field.Groups[1].Value
            : null;
    }

    /// <summary>
    /// Matches a field whose type name could not be resolved, in the output of Orleans' BitStreamFormatter.
    /// </summary>
    [GeneratedRegex("""RuntimeType:  \(name: [^\n]*?TypeName "(.+?)" \(hash""")]
    private static partial Regex Unresolved();
}
