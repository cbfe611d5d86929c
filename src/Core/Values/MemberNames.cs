using System.Buffers;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace OrleansKv;

/// <summary>
/// Reads JSON whose member names may differ in case or word separators from those of the contract. The clients write
/// camelCase, a plain JsonSerializerContext expects the names of the C# properties, and other programs write
/// snake_case. The serializer alone would silently leave such members at their defaults.
/// </summary>
/// <remarks>
/// The names are corrected in a copy of the JSON. PropertyNameCaseInsensitive alone is not enough: it cannot be applied
/// to a contract that was built by hand, rejects a type with both Id and ID, and does not cover discriminators.
/// </remarks>
internal sealed class MemberNames
{
    private static readonly ConditionalWeakTable<JsonTypeInfo, StrongBox<bool>> BeyondCase = [];
    private static readonly ConditionalWeakTable<JsonTypeInfo, ILookup<string, JsonPropertyInfo>> Members = [];
    private static readonly ConditionalWeakTable<JsonTypeInfo, ILookup<string, JsonPropertyInfo>> JoinedMembers = [];
    private static readonly ConditionalWeakTable<JsonTypeInfo, JsonTypeInfo> CaseInsensitive = [];

    private readonly ReadOnlyMemory<byte> _json;

    /// <summary>The JSON up to the last corrected name; null if no name has been corrected.</summary>
    private ArrayBufferWriter<byte>? _corrected;
    private int _copiedBytes;

    /// <summary>Whether part of the JSON is read by a custom converter, whose member names are unknown.</summary>
    private bool _hasConverter;

    /// <summary>Whether ignoring case everywhere would mix up names: in a JsonNode, or twins in one object.</summary>
    private bool _needsCase;

    private MemberNames(ReadOnlyMemory<byte> json) => _json = json;

    /// <exception cref="JsonException">The bytes are not JSON of this type.</exception>
    public static object? Deserialize(ReadOnlyMemory<byte> json, JsonTypeInfo type)
    {
        var ignoresCase = type.Options.PropertyNameCaseInsensitive;
        if (ignoresCase && !BeyondCase.GetValue(type, root => new(NeedsMoreThanCase(root, []))).Value
            && (type.Kind == JsonTypeInfoKind.None || !HasSeparatedName(json.Span, type.Options)))
            return JsonSerializer.Deserialize(json.Span, type);

        var names = new MemberNames(json);
        using (var document = JsonDocument.Parse(json, DocumentOptions(type.Options)))
            names.Visit(document.RootElement, type);
        var corrected = names.Finish();
        if (!names._hasConverter || names._needsCase || ignoresCase) return JsonSerializer.Deserialize(corrected, type);
        try
        {
            // A converter usually passes its options back to the serializer for the objects inside it.
            return JsonSerializer.Deserialize(corrected, CaseInsensitive.GetValue(type, IgnoringCase));
        }
        catch (InvalidOperationException)
        {
            return JsonSerializer.Deserialize(corrected, type); // one of those has members that differ only by case
        }
    }

    public static JsonDocumentOptions DocumentOptions(JsonSerializerOptions options) => new()
    {
        AllowTrailingCommas = options.AllowTrailingCommas,
        CommentHandling = options.ReadCommentHandling,
        MaxDepth = options.MaxDepth,
    };

    /// <summary>Whether the type, or any type that it contains, is polymorphic or separates words.</summary>
    private static bool NeedsMoreThanCase(JsonTypeInfo? type, HashSet<Type> seen)
    {
        if (type is null || !seen.Add(type.Type)) return false;
        if (type.PolymorphismOptions is not null) return true;
        if (type.Properties.Any(member => Joined(member.Name) != member.Name)) return true;
        var inner = type.ElementType is { } element
            ? [element]
            : type.Properties.Where(member => IsMapped(member) && member.CustomConverter is null)
                .Select(member => member.PropertyType);
        return inner.Any(each => NeedsMoreThanCase(ContractOf(each, type.Options), seen));
    }

    /// <summary>Whether any member name in the JSON has a word separator. Malformed JSON has none.</summary>
    private static bool HasSeparatedName(ReadOnlySpan<byte> json, JsonSerializerOptions options)
    {
        if (!json.ContainsAny("_-"u8)) return false;
        var reader = new Utf8JsonReader(json, new JsonReaderOptions
        {
            AllowTrailingCommas = options.AllowTrailingCommas,
            CommentHandling = options.ReadCommentHandling,
            MaxDepth = options.MaxDepth,
        });
        try
        {
            while (reader.Read())
                if (reader.TokenType == JsonTokenType.PropertyName && reader.ValueSpan.ContainsAny("_-"u8))
                    return true;
        }
        catch (JsonException)
        {
            // The serializer reports it, with the path.
        }
        return false;
    }

    /// <summary>
    /// Returns the policy with which the program may write this type, unless that is camelCase. A context that serves
    /// as the resolver of other options follows their policy, and applies its own only to calls that pass its
    /// JsonTypeInfo.
    /// </summary>
    private static JsonNamingPolicy? SeparatingPolicyOf(JsonTypeInfo type)
    {
        return Of(type.Options) ?? Of((type.OriginatingResolver as JsonSerializerContext)?.Options);

        static JsonNamingPolicy? Of(JsonSerializerOptions? options) =>
            options?.PropertyNamingPolicy is { } policy && policy != JsonNamingPolicy.CamelCase ? policy : null;
    }

    /// <summary>Removes the separators between words. A leading one stays, because "_id" is not "id".</summary>
    public static string Joined(string name) => name.Length == 0
        ? name
        : name[0] + name[1..].Replace("_", "", StringComparison.Ordinal).Replace("-", "", StringComparison.Ordinal);

    /// <returns>A case-insensitive copy of the contract, or the contract itself if it cannot have one.</returns>
    private static JsonTypeInfo IgnoringCase(JsonTypeInfo type)
    {
        if (ContractOf(type.Type, type.Options) != type) return type; // built by hand
        try
        {
            var options = new JsonSerializerOptions(type.Options) { PropertyNameCaseInsensitive = true };
            options.MakeReadOnly();
            return options.GetTypeInfo(type.Type);
        }
        catch (InvalidOperationException)
        {
            return type; // two members differ only by case
        }
    }

    private static JsonTypeInfo? ContractOf(Type type, JsonSerializerOptions options) =>
        options.TryGetTypeInfo(type, out var contract) ? contract : null;

    /// <summary>False for a member with [JsonIgnore].</summary>
    private static bool IsMapped(JsonPropertyInfo member) =>
        member.Get is not null || member.Set is not null || member.AssociatedParameter is not null;

    private static bool IsContainer(JsonElement json) => json.ValueKind is JsonValueKind.Object or JsonValueKind.Array;

    /// <returns>The name; empty if it is not valid Unicode, which no member can match.</returns>
    private static string NameOf(JsonProperty property)
    {
        try
        {
            return property.Name;
        }
        catch (InvalidOperationException)
        {
            return "";
        }
    }

    /// <returns>The derived type that this property selects, or null if it is not a known discriminator.</returns>
    private static Type? DerivedTypeOf(JsonProperty property, JsonTypeInfo type)
    {
        var (polymorphism, name, tag) = (type.PolymorphismOptions!, NameOf(property), property.Value);
        var expected = polymorphism.TypeDiscriminatorPropertyName;
        if (!name.Equals(expected, StringComparison.OrdinalIgnoreCase)) return null;
        if (name != expected && MembersOf(type).Contains(name)) return null; // an ordinary member with a similar name
        return polymorphism.DerivedTypes.FirstOrDefault(derived => derived.TypeDiscriminator switch
        {
            string text => tag.ValueKind == JsonValueKind.String && tag.ValueEquals(text),
            int number => tag.ValueKind == JsonValueKind.Number && tag.TryGetInt32(out var given) && given == number,
            _ => false,
        }).DerivedType;
    }

    private static ILookup<string, JsonPropertyInfo> MembersOf(JsonTypeInfo type) => Members.GetValue(
        type,
        contract => contract.Properties.Where(member => !member.IsExtensionData)
            .ToLookup(member => member.Name, StringComparer.OrdinalIgnoreCase));

    /// <summary>The members with the same words as a name, except those that the JSON has a better match for.</summary>
    /// <remarks>If the type has extension data, a spelling that its policy does not produce belongs there.</remarks>
    private static IEnumerable<JsonPropertyInfo> WithSameWords(string name, JsonElement json, JsonTypeInfo type)
    {
        var members = JoinedMembers.GetValue(
            type,
            contract => MembersOf(contract).SelectMany(similar => similar)
                .ToLookup(member => Joined(member.Name), StringComparer.OrdinalIgnoreCase));
        var policy = SeparatingPolicyOf(type);
        return members[Joined(name)]
            .Where(member => policy?.ConvertName(name) == member.Name || policy?.ConvertName(member.Name) == name
                || !type.Properties.Any(other => other.IsExtensionData))
            .Where(member => !json.EnumerateObject()
                .Any(other => member.Name.Equals(NameOf(other), StringComparison.OrdinalIgnoreCase)));
    }

    /// <summary>Finds the member that a property of a JSON object belongs to. An exact match always wins.</summary>
    /// <returns>Null if the property is unknown to the type.</returns>
    private static JsonPropertyInfo? MemberOf(string name, JsonElement json, JsonTypeInfo type)
    {
        var similar = MembersOf(type)[name];
        foreach (var member in similar)
            if (member.Name == name || type.Options.PropertyNameCaseInsensitive)
                return member;
        if (!similar.Any()) similar = WithSameWords(name, json, type);
        var unset = similar.Where(member => IsMapped(member) && !json.TryGetProperty(member.Name, out _)).ToArray();
        return unset.Length <= 1
            ? unset.FirstOrDefault()
            : throw new JsonException(
                $"'{name}' could be {type.Type.Name}.{unset[0].Name} or {unset[1].Name}, which are spelled alike. "
                + "Give one of them the stored name with [JsonPropertyName].");
    }

    private void Visit(JsonElement json, Type type, JsonSerializerOptions options)
    {
        if (IsContainer(json) && ContractOf(type, options) is { } contract) Visit(json, contract);
    }

    private void Visit(JsonElement json, JsonTypeInfo type)
    {
        if (!IsContainer(json)) return;
        _needsCase |= type.Type.IsAssignableTo(typeof(JsonNode));
        if (type.Kind == JsonTypeInfoKind.None && type.Converter.GetType().Assembly != typeof(JsonSerializer).Assembly)
            _hasConverter = true;
        else if (Nullable.GetUnderlyingType(type.Type) is { } underlying)
            Visit(json, underlying, type.Options);
        else if (json.ValueKind == JsonValueKind.Object && type.Kind != JsonTypeInfoKind.None)
            VisitObject(json, type);
        else if (type.Kind == JsonTypeInfoKind.Enumerable)
            foreach (var item in json.EnumerateArray())
                Visit(item, type.ElementType!, type.Options);
    }

    private void VisitObject(JsonElement json, JsonTypeInfo declared)
    {
        var (type, discriminator) = ActualTypeOf(json, declared);
        foreach (var property in json.EnumerateObject())
        {
            var name = NameOf(property);
            if (name == discriminator)
                Correct(property, declared.PolymorphismOptions!.TypeDiscriminatorPropertyName);
            else if (type.Kind == JsonTypeInfoKind.Dictionary)
                Visit(property.Value, type.ElementType!, type.Options);
            else if (type.Kind == JsonTypeInfoKind.Enumerable && name == "$values") // it has "$id" or a discriminator
                Visit(property.Value, type);
            else if (type.Kind == JsonTypeInfoKind.Object && MemberOf(name, json, type) is { } member)
                VisitMember(property, member);
            else if (type.Kind == JsonTypeInfoKind.Object)
                _needsCase |= MembersOf(type).Contains(name)
                    || type.Properties.Any(other => other.IsExtensionData && other.PropertyType == typeof(JsonObject));
        }
    }

    private void VisitMember(JsonProperty property, JsonPropertyInfo member)
    {
        if (!IsMapped(member)) return;
        var isFound = member.Options.PropertyNameCaseInsensitive
            && member.Name.Equals(NameOf(property), StringComparison.OrdinalIgnoreCase);
        if (!isFound) Correct(property, member.Name);
        if (member.CustomConverter is null) Visit(property.Value, member.PropertyType, member.Options);
        else _hasConverter |= IsContainer(property.Value);
    }

    /// <returns>The contract that reads this object, and the stored name of its discriminator, if any.</returns>
    private static (JsonTypeInfo Type, string? Discriminator) ActualTypeOf(JsonElement json, JsonTypeInfo declared)
    {
        if (declared.PolymorphismOptions is not { TypeDiscriminatorPropertyName: var expected })
            return (declared, null);
        var hasExact = json.TryGetProperty(expected, out _);
        foreach (var property in json.EnumerateObject())
            if ((!hasExact || property.NameEquals(expected)) && DerivedTypeOf(property, declared) is { } derived)
                return (ContractOf(derived, declared.Options) ?? declared, property.Name);
        return (declared, null);
    }

    /// <summary>Replaces the name of a property. Calls must be in the order of the JSON.</summary>
    private void Correct(JsonProperty property, string name)
    {
        if (property.NameEquals(name)) return;
        var stored = JsonMarshal.GetRawUtf8PropertyName(property);
        _json.Span.Overlaps(stored, out var offset); // the document does not copy its input
        _corrected ??= new(_json.Length);
        _corrected.Write(_json.Span[_copiedBytes..offset]);
        _corrected.Write(JsonEncodedText.Encode(name).EncodedUtf8Bytes);
        _copiedBytes = offset + stored.Length;
    }

    private ReadOnlySpan<byte> Finish()
    {
        if (_corrected is null) return _json.Span;
        _corrected.Write(_json.Span[_copiedBytes..]);
        return _corrected.WrittenSpan;
    }
}
