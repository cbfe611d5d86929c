using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace OrleansKv;

/// <summary>Looks up the JSON contract for a typed call that was not given one.</summary>
internal static class JsonContracts
{
    /// <exception cref="NotSupportedException">The options have no metadata for the type.</exception>
    public static JsonTypeInfo<T> Of<T>(JsonSerializerOptions options)
    {
        // Options that can still change return a new contract each time, to which CheckedJson cannot add its checks.
        if (options is { IsReadOnly: false, TypeInfoResolver: not null }) options.MakeReadOnly();
        if (options.TryGetTypeInfo<T>(out var type)) return type;
        throw new NotSupportedException(
            $"The JSON options have no metadata for the type {typeof(T)}. List the type in a JsonSerializerContext, "
            + "and set that context as the TypeInfoResolver of the client's Json options. Or use reflection, which "
            + "is turned off in a file-based app: put the line '#:property PublishAot=false' at the top of the file.");
    }
}
