using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Collections.Specialized;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;

namespace OrleansKv;

/// <summary>
/// Finds content of a collection that would be lost in a round trip through JSON. The serializer writes only the items
/// that a collection enumerates, and adds them again in that order.
/// </summary>
/// <param name="contract">The contract of the collection, without checks.</param>
[UnconditionalSuppressMessage("Trimming", "IL2070", Justification = "A trimmed member is not checked.")]
internal sealed class LostCollections(JsonTypeInfo contract)
{
    private static readonly Type[] Stacks =
        [typeof(Stack), typeof(Stack<>), typeof(ConcurrentStack<>), typeof(IImmutableStack<>)];

    /// <summary>Members that any collection may have, and that follow from its items or only tune it.</summary>
    private static readonly string[] UsualMembers =
        ["Count", "Length", "Capacity", "Comparer", "IsReadOnly", "SyncRoot"];

    private readonly string? _whyNever = WhyNever(contract.Type);
    private readonly bool _isStack = Stacks.Any(stack => Is(contract.Type, stack));

    /// <summary>For each actual type of the collection, the fields behind its additional public members.</summary>
    private readonly ConcurrentDictionary<Type, FieldInfo[]> _extraFields = [];

    /// <returns>What would be lost, and what to do about it; null if nothing would.</returns>
    public string? Find(object collection)
    {
        if (_whyNever is not null) return _whyNever;
        if (_isStack && ((IEnumerable)collection).Cast<object>().Skip(1).Any())
            return "A stack would be read back in reverse order: use a list.";
        // A caller that declares a plain interface, such as IEnumerable<T>, asks only for the items.
        if (contract.Type.IsInterface && IsOfFramework(contract.Type)) return null;
        var fields = _extraFields.GetOrAdd(collection.GetType(), ExtraFieldsOf);
        return fields.Length == 0 ? null : Compare(collection, fields);
    }

    private string? Compare(object collection, FieldInfo[] fields)
    {
        var copy = LostMembers.ReadBack(collection, contract);
        foreach (var field in fields)
        {
            var value = field.GetValue(collection);
            var isReadBack = field.DeclaringType!.IsInstanceOfType(copy)
                ? LostMembers.AreEqual(value, field.GetValue(copy))
                : value is null;
            var holdsItems = value is IEnumerable and not string && LostMembers.AreEqual(value, collection);
            if (!isReadBack && !holdsItems)
                return $"JSON keeps only the items of {collection.GetType().Name}, and drops its member "
                    + $"{LostMembers.NameOf(field)}: use a record that has a list, or mark that member [JsonIgnore].";
        }
        return null;
    }

    private static string? WhyNever(Type type) => type switch
    {
        _ when HasBaseNamed(type, "Newtonsoft.Json.Linq.JToken") =>
            "System.Text.Json drops the content of a Newtonsoft.Json token: pass JsonNode.Parse(token.ToString()).",
        _ when HasBaseNamed(type, "System.Xml.XmlNode") => "JSON drops the content of an XML node: pass its OuterXml.",
        _ when type.IsAssignableTo(typeof(NameObjectCollectionBase)) =>
            $"JSON drops the values of a {type.Name}: use a dictionary.",
        _ when Is(type, typeof(IGrouping<,>)) => "JSON drops the key of a group: use a dictionary of lists.",
        _ => null,
    };

    private static FieldInfo[] ExtraFieldsOf(Type type)
    {
        if (type.IsDefined(typeof(CompilerGeneratedAttribute))) return []; // an iterator has public fields
        var visible = type.GetProperties().Concat<MemberInfo>(type.GetFields())
            .Where(member => !LostMembers.IsIgnored(member)).Select(member => member.Name).Except(UsualMembers)
            .ToHashSet(StringComparer.OrdinalIgnoreCase);
        return
        [
            .. LostMembers.FieldsOf(type)
                .Where(field => !IsOfFramework(field.DeclaringType!) && visible.Contains(LostMembers.NameOf(field))),
        ];
    }

    private static bool IsOfFramework(Type type) => type.Namespace?.Split('.')[0] is "System" or "Microsoft";

    /// <summary>Compares by name, so that the check needs no reference to the library.</summary>
    private static bool HasBaseNamed(Type type, string name) => BasesOf(type).Any(each => each.FullName == name);

    /// <summary>Whether a type is, extends or implements another, which may be an open generic type.</summary>
    private static bool Is(Type type, Type kind) => BasesOf(type).Concat(type.GetInterfaces())
        .Any(each => (each.IsGenericType ? each.GetGenericTypeDefinition() : each) == kind);

    private static IEnumerable<Type> BasesOf(Type? type)
    {
        for (; type is not null; type = type.BaseType) yield return type;
    }
}
