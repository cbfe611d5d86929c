using System.Collections;
using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace OrleansKv;

/// <summary>
/// Finds a member of an object that would be lost in a round trip through JSON. For most types, the serializer's
/// contract proves that there is none. Objects of other types are read back and compared, because a constructor or a
/// setter may restore the members.
/// </summary>
[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "A trimmed member is not checked.")]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "A trimmed member is not checked.")]
internal sealed class LostMembers
{
    /// <summary>The depth at which a comparison stops and assumes equality, because objects may form cycles.</summary>
    private const int ComparedDepth = 5;

    private readonly JsonTypeInfo _contract;

    /// <summary>The fields that the serializer does not set, other than those that are deliberately ignored.</summary>
    private readonly FieldInfo[] _unset;

    private readonly JsonPropertyInfo[] _onlyWritten;
    private readonly HashSet<string> _named;
    private readonly ConcurrentDictionary<Type, string?> _ofDerived = [];
    private readonly bool _needsComparison;

    public LostMembers(JsonTypeInfo contract)
    {
        _contract = contract;
        // With references to its parent, each object of a graph would be read back with the whole graph.
        _onlyWritten = contract.Options.ReferenceHandler is null ? [.. contract.Properties.Where(IsOnlyWritten)] : [];
        _named = contract.Properties.Select(NameOf).ToHashSet(StringComparer.OrdinalIgnoreCase);
        var readable = contract.Properties.Except(_onlyWritten).Select(NameOf)
            .ToHashSet(StringComparer.OrdinalIgnoreCase);
        _unset = [.. FieldsOf(contract.Type).Where(field => !readable.Contains(NameOf(field)) && !IsIgnored(field))];
        _needsComparison = _unset.Any(field => field.IsPublic || _onlyWritten.Length > 0 || _named.Count == 0);
    }

    /// <returns>What would be lost, and what to do about it; null if nothing would.</returns>
    public string? Find(object value) =>
        (value.GetType() == _contract.Type ? null : _ofDerived.GetOrAdd(value.GetType(), FindDerived))
        ?? (_needsComparison ? Compare(value) : null);

    private bool IsOnlyWritten(JsonPropertyInfo property)
    {
        var creation = property.ObjectCreationHandling ?? _contract.PreferredPropertyObjectCreationHandling
            ?? _contract.Options.PreferredObjectCreationHandling;
        var isPopulated = creation == JsonObjectCreationHandling.Populate
            && property.PropertyType is { IsValueType: false, IsArray: false } type && type != typeof(string);
        return property is { Get: not null, Set: null, AssociatedParameter: null } && !isPopulated;
    }

    /// <summary>
    /// Describes a member of a derived type that would be lost because the serializer writes only the declared type;
    /// null if there is none.
    /// </summary>
    private string? FindDerived(Type actual)
    {
        var declared = _contract.Type;
        // A generated proxy adds only its own machinery.
        if (_contract.PolymorphismOptions is not null || actual.Assembly.IsDynamic) return null;
        var visible = actual.GetProperties().Concat<MemberInfo>(actual.GetFields())
            .Where(member => !member.DeclaringType!.IsAssignableFrom(declared) && !IsIgnored(member))
            .Select(member => member.Name).Where(name => !_named.Contains(name))
            .ToHashSet(StringComparer.OrdinalIgnoreCase);
        return FieldsOf(actual).FirstOrDefault(field => visible.Contains(NameOf(field))) is { } lost
            ? $"A {actual.Name} that is written as a {declared.Name} loses {NameOf(lost)}: pass it as its own type, or "
                + $"add [JsonDerivedType] with a discriminator to {declared.Name}."
            : null;
    }

    private string? Compare(object value)
    {
        var (copy, type) = (ReadBack(value, _contract), _contract.Type.Name);
        var changed = Array.FindAll(
            _unset, field => !AreEqual(field.GetValue(value), copy is null ? null : field.GetValue(copy)));
        if (changed.Length == 0) return null;
        if (changed.FirstOrDefault(field => field.IsPublic && !_named.Contains(NameOf(field))) is { } dropped)
            return $"JSON drops the field {type}.{dropped.Name}: make it a property, mark it [JsonInclude] or "
                + "[JsonIgnore], or set IncludeFields in the JSON options.";
        if (_named.Count == 0) return $"{type} has no public properties: add some, or a JsonConverter.";
        // If the type cannot be read back at all, nothing is lost silently: reading it fails with an error, and another
        // type can still read the whole JSON.
        return copy is not null && _onlyWritten.FirstOrDefault(p => Differs(p.Get!, value, copy)) is { } lost
            ? $"{type}.{NameOf(lost)} would not be read back: give it a public setter, a constructor parameter or "
                + $"[JsonInclude], or add a JsonConverter for {type}. If it is only written, pass "
                + "JsonSerializer.SerializeToElement(value, store.Json)."
            : null;
    }

    /// <summary>
    /// Whether a property differs between an object and its deserialized copy. A property that changes between two
    /// reads, such as an age, is ignored.
    /// </summary>
    private static bool Differs(Func<object, object?> get, object value, object copy)
    {
        var first = get(value);
        return !AreEqual(first, get(copy)) && AreEqual(first, get(value));
    }

    /// <returns>Null if the type cannot be read.</returns>
    public static object? ReadBack(object value, JsonTypeInfo contract)
    {
        try
        {
            return JsonSerializer.Deserialize(JsonSerializer.SerializeToUtf8Bytes(value, contract), contract);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null;
        }
    }

    public static bool AreEqual(object? one, object? other, int depth = ComparedDepth)
    {
        if (depth == 0 || Equals(one, other) || other is JsonElement) return true; // how an "object" comes back
        if (one is null or string || other is null || one.GetType().IsPrimitive) return false;
        if (one is IEnumerable items && other is IEnumerable others)
            return items.Cast<object?>().SequenceEqual(
                others.Cast<object?>(), EqualityComparer<object?>.Create((a, b) => AreEqual(a, b, depth - 1)));
        return one.GetType() == other.GetType()
            && FieldsOf(one.GetType()).All(field => AreEqual(field.GetValue(one), field.GetValue(other), depth - 1));
    }

    public static IEnumerable<FieldInfo> FieldsOf(Type? type) => type is null
        ? []
        : type.GetFields(
                BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly)
            .Concat(FieldsOf(type.BaseType));

    public static bool IsIgnored(MemberInfo member) =>
        member.GetCustomAttribute<JsonIgnoreAttribute>() is { Condition: JsonIgnoreCondition.Always };

    private static string NameOf(JsonPropertyInfo property) =>
        ((property.AttributeProvider as MemberInfo)?.Name ?? property.Name).TrimStart('_');

    /// <summary>The name of the property that a field backs, whether the compiler or a person has named it.</summary>
    public static string NameOf(FieldInfo field) => field.Name.Split('>')[0].TrimStart('<', '_');
}
