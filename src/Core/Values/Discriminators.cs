using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace OrleansKv;

/// <summary>
/// Writes and reads a derived type, or a collection of one, with the discriminator that its base type gives it. The
/// serializer does that only if the declared type is the base, but <c>SetAsync(key, new Dog())</c> infers Dog. Without
/// the discriminator, a reader of the base type would lose the members of Dog.
/// </summary>
/// <remarks>
/// The JSON is edited afterward, because a program that is compiled ahead of time cannot make further contracts.
/// </remarks>
/// <param name="declared">The contract of the call.</param>
/// <param name="element">The derived type: the declared one, or the innermost element of that collection.</param>
/// <param name="depth">The number of collections around the derived type.</param>
/// <param name="property">The name of the discriminator in JSON.</param>
/// <param name="tags">The discriminators of the derived type and of its own descendants.</param>
internal sealed class Discriminators(
    JsonTypeInfo declared, Type element, int depth, string property, JsonDerivedType[] tags)
{
    /// <summary>The deepest nesting of collections to examine, because a collection type may contain itself.</summary>
    private const int MaxDepth = 8;

    private static readonly ConditionalWeakTable<JsonTypeInfo, Discriminators?> Known = [];

    /// <returns>Null if the serializer alone does the right thing, as it does for most types.</returns>
    public static Discriminators? Of(JsonTypeInfo declared) => Known.GetValue(declared, Find);

    /// <inheritdoc cref="CheckedJson.Serialize"/>
    public byte[] Serialize(object value)
    {
        var type = depth == 0 ? value.GetType() : element;
        if (Array.Find(tags, tag => tag.DerivedType == type).TypeDiscriminator is not { } discriminator)
            return CheckedJson.Serialize(value, declared);
        var json = Parse(CheckedJson.Serialize(value, ContractOf(type)))!;
        foreach (var item in ItemsOf(json, depth).Where(item => !item.ContainsKey(property)))
            item.Insert(0, property, NodeOf(discriminator));
        return Encoding.UTF8.GetBytes(json.ToJsonString(declared.Options));
    }

    /// <summary>
    /// Reads the JSON after removing the discriminators, which the derived type might reject or collect as unknown
    /// members.
    /// </summary>
    /// <exception cref="JsonException">The bytes are not JSON of the declared type.</exception>
    public object? Deserialize(ReadOnlySpan<byte> stored)
    {
        var json = Parse(stored);
        var contract = declared;
        foreach (var item in ItemsOf(json, depth))
        {
            var found = Array.Find(tags, tag => JsonNode.DeepEquals(item[property], NodeOf(tag.TypeDiscriminator!)));
            if (found.DerivedType is null) continue;
            item.Remove(property);
            contract = ContractOf(found.DerivedType);
        }
        var edited = json?.ToJsonString(declared.Options) ?? "null";
        return MemberNames.Deserialize(Encoding.UTF8.GetBytes(edited), contract);
    }

    private static Discriminators? Find(JsonTypeInfo declared)
    {
        var options = declared.Options;
        var contract = declared;
        var depth = 0;
        for (; contract.Kind is JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary; depth++)
            if (depth == MaxDepth || !options.TryGetTypeInfo(contract.ElementType!, out contract))
                return null;
        // A converter decides the JSON itself, and preserved references change the shape of collections.
        var keepsReferences = options.ReferenceHandler is { } handler && handler != ReferenceHandler.IgnoreCycles;
        if (contract.Kind != JsonTypeInfoKind.Object || (depth > 0 && keepsReferences)) return null;

        var element = contract.Type;
        var own = contract.PolymorphismOptions?.DerivedTypes.Where(HasTag).ToArray() ?? [];
        foreach (var ancestor in AncestorsOf(element))
        {
            var (property, derived) = PolymorphismOf(ancestor, options);
            // A type that is polymorphic itself, or has a member of that name, keeps its own meaning of the property.
            var tags = derived.Where(tag => HasTag(tag) && tag.DerivedType.IsAssignableTo(element))
                .ExceptBy(own.Select(tag => tag.DerivedType), tag => tag.DerivedType)
                .ExceptBy(own.Select(tag => tag.TypeDiscriminator), tag => tag.TypeDiscriminator)
                .ToArray();
            if (tags.Length > 0 && !contract.Properties.Any(member => member.Name == property && member.Get != null))
                return new(declared, element, depth, property, tags);
        }
        return null;
    }

    private static bool HasTag(JsonDerivedType derived) => derived.TypeDiscriminator is not null;

    /// <summary>The base classes, nearest first, and then the interfaces.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "No code reads a trimmed interface.")]
    private static IEnumerable<Type> AncestorsOf(Type type)
    {
        for (var ancestor = type.BaseType; ancestor is not null; ancestor = ancestor.BaseType) yield return ancestor;
        foreach (var implemented in type.GetInterfaces()) yield return implemented;
    }

    private static (string Property, IEnumerable<JsonDerivedType> Derived) PolymorphismOf(
        Type ancestor, JsonSerializerOptions options)
    {
        try
        {
            if (options.TypeInfoResolver?.GetTypeInfo(ancestor, options) is { } contract)
            {
                var configured = contract.PolymorphismOptions ?? new();
                return (configured.TypeDiscriminatorPropertyName, configured.DerivedTypes);
            }
        }
        catch (Exception e) when (e is InvalidOperationException or NotSupportedException or ArgumentException)
        {
            // An ancestor need not be serializable.
        }
        // A generated context may list only the derived type, while another program reads the base.
        var name = ancestor.GetCustomAttribute<JsonPolymorphicAttribute>()?.TypeDiscriminatorPropertyName;
        return (name ?? "$type", ancestor.GetCustomAttributes<JsonDerivedTypeAttribute>().Select(TagOf));
    }

    private static JsonDerivedType TagOf(JsonDerivedTypeAttribute given) => given.TypeDiscriminator switch
    {
        string text => new(given.DerivedType, text),
        int number => new(given.DerivedType, number),
        _ => new(given.DerivedType),
    };

    private static JsonNode NodeOf(object discriminator) =>
        discriminator is int number ? (JsonNode)number : (JsonNode)(string)discriminator;

    /// <summary>
    /// Enumerates the JSON objects that are nested in the given number of levels of arrays or dictionaries.
    /// </summary>
    private static IEnumerable<JsonObject> ItemsOf(JsonNode? json, int depth) => json switch
    {
        JsonObject item when depth == 0 => [item],
        JsonObject dictionary => dictionary.SelectMany(pair => ItemsOf(pair.Value, depth - 1)),
        JsonArray array when depth > 0 => array.SelectMany(item => ItemsOf(item, depth - 1)),
        _ => [],
    };

    /// <summary>Chooses the contract of a single object by its actual type, which may be a descendant.</summary>
    private JsonTypeInfo ContractOf(Type actual) =>
        depth == 0 && actual != element && declared.Options.TryGetTypeInfo(actual, out var own) ? own : declared;

    private JsonNode? Parse(ReadOnlySpan<byte> json) => JsonNode.Parse(json, null, new()
    {
        AllowDuplicateProperties = false, // a JsonException now, and not an ArgumentException from the node
        AllowTrailingCommas = declared.Options.AllowTrailingCommas,
        CommentHandling = declared.Options.ReadCommentHandling,
        MaxDepth = declared.Options.MaxDepth,
    });
}
