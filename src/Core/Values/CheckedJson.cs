using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace OrleansKv;

/// <summary>
/// Writes the same JSON as the serializer, but refuses a value whose content the serializer would drop silently. The
/// checks are callbacks of the serializer, so they see nested objects, and skip types that have a converter.
/// </summary>
internal static class CheckedJson
{
    private static readonly ConditionalWeakTable<JsonTypeInfo, JsonTypeInfo> Types = [];
    private static readonly ConditionalWeakTable<JsonSerializerOptions, JsonSerializerOptions> Options = [];
    private static readonly ConditionalWeakTable<JsonSerializerOptions, JsonSerializerOptions> TextOptions = [];

    /// <exception cref="ArgumentException">Content would be lost; the message says what to do.</exception>
    public static byte[] Serialize(object? value, JsonTypeInfo type)
    {
        try
        {
            var json = JsonSerializer.SerializeToUtf8Bytes(value, Types.GetValue(type, WithChecks));
            CheckText(value, type, json);
            return json;
        }
        catch (InvalidOperationException) when (type.OriginatingResolver is JsonSerializerContext)
        {
            // A context that was generated only for writing has no metadata, and cannot run callbacks.
            return JsonSerializer.SerializeToUtf8Bytes(value, type);
        }
        catch (NotSupportedException e)
        {
            throw new ArgumentException(
                $"The value cannot be stored as JSON: pass plain data, or add a JsonConverter. {e.Message}",
                nameof(value), e);
        }
    }

    /// <summary>Whether the type is a Task or a ValueTask, with or without a result or ConfigureAwait.</summary>
    public static bool IsTask(Type type)
    {
        var kind = type.IsGenericType ? type.GetGenericTypeDefinition() : type;
        return type.IsAssignableTo(typeof(Task)) || kind == typeof(ValueTask) || kind == typeof(ValueTask<>)
            || kind == typeof(ConfiguredTaskAwaitable) || kind == typeof(ConfiguredTaskAwaitable<>)
            || kind == typeof(ConfiguredValueTaskAwaitable) || kind == typeof(ConfiguredValueTaskAwaitable<>);
    }

    /// <summary>
    /// Returns the JSON contract with the checks for lost content added. A contract that was built by hand, outside its
    /// options, is returned unchanged.
    /// </summary>
    private static JsonTypeInfo WithChecks(JsonTypeInfo type) =>
        type.Options is { TypeInfoResolver: not null } options && options.TryGetTypeInfo(type.Type, out var usual)
        && usual == type
            ? Options.GetValue(options, WithChecks).GetTypeInfo(type.Type)
            : type;

    private static JsonSerializerOptions WithChecks(JsonSerializerOptions plain)
    {
        var options = new JsonSerializerOptions(plain)
        {
            TypeInfoResolver = plain.TypeInfoResolver!.WithAddedModifier(type => AddCheck(type, plain)),
        };
        options.MakeReadOnly();
        return options;
    }

    private static void AddCheck(JsonTypeInfo type, JsonSerializerOptions plain)
    {
        // The contract of T checks a Nullable<T>.
        if (type.Kind == JsonTypeInfoKind.None || Nullable.GetUnderlyingType(type.Type) is not null) return;
        if (type.Kind != JsonTypeInfoKind.Object)
        {
            var content = new Lazy<LostCollections>(() => new(plain.GetTypeInfo(type.Type)));
            type.OnSerializing += collection =>
            {
                if (content.Value.Find(collection) is { } lost) throw Refusal(lost);
            };
            return;
        }
        if (WhyNever(type) is { } why)
        {
            type.OnSerializing = _ => throw Refusal(why); // before a getter can block
            return;
        }
        var members = new Lazy<LostMembers>(() => new(plain.GetTypeInfo(type.Type)));
        type.OnSerialized += written =>
        {
            if (members.Value.Find(written) is { } lost) throw Refusal(lost);
        };
    }

    /// <summary>
    /// Rejects strings with an unpaired surrogate, for which the serializer has written U+FFFD. The value is serialized
    /// again only if the JSON has that character.
    /// </summary>
    private static void CheckText(object? value, JsonTypeInfo type, ReadOnlySpan<byte> json)
    {
        if (json.IndexOf("\\uFFFD"u8) < 0 && json.IndexOf("\uFFFD"u8) < 0) return;
        if (type.Options.TypeInfoResolver is null) return;
        var options = TextOptions.GetValue(type.Options, WithTextCheck);
        if (options.TryGetTypeInfo(type.Type, out var strict)) JsonSerializer.Serialize(Stream.Null, value, strict);
    }

    private static JsonSerializerOptions WithTextCheck(JsonSerializerOptions plain)
    {
        var options = new JsonSerializerOptions(plain) { Converters = { new ValidText() } };
        options.MakeReadOnly();
        return options;
    }

    private static string? WhyNever(JsonTypeInfo contract) => contract.Type switch
    {
        var type when IsTask(type) => "It is or contains a task: await the task, and pass its result.",
        var type when type.IsAssignableTo(typeof(ITuple)) && !contract.Properties.Any(item => item.Get is not null) =>
            "JSON drops the items of a tuple: use a record, or set IncludeFields in the JSON options.",
        var type when type == typeof(StringBuilder) => "JSON drops the text of a StringBuilder: pass a string.",
        var type when type.IsAssignableTo(typeof(Stream)) =>
            "JSON drops the content of a stream: read it, and pass its bytes to SetBytesAsync.",
        _ => null,
    };

#pragma warning disable CA2208 // the parameter of every typed call
    private static ArgumentException Refusal(string why) => new($"The value was not stored. {why}", "value");
#pragma warning restore CA2208

    /// <summary>Writes strings and the keys of dictionaries, and rejects those that are not valid Unicode.</summary>
    private sealed class ValidText : JsonConverter<string>
    {
        public override string? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            reader.GetString();

        public override void Write(Utf8JsonWriter writer, string value, JsonSerializerOptions options) =>
            writer.WriteStringValue(Value.FromText(value, nameof(value)).Bytes.Span);

        public override void WriteAsPropertyName(Utf8JsonWriter writer, string value, JsonSerializerOptions options) =>
            writer.WritePropertyName(Value.FromText(value, nameof(value)).Bytes.Span);
    }
}
