using System.Runtime.InteropServices;

namespace OrleansKv.Grains;

/// <summary>Converts values to and from their form in grain messages: a byte array and a separate media type.</summary>
internal static class Bytes
{
    /// <summary>The underlying array of a value, if it has exactly the same bytes; otherwise a copy.</summary>
    public static byte[]? Of(Value? value) => value is null ? null
        : MemoryMarshal.TryGetArray(value.Bytes, out var segment)
        && segment is { Array: { } array, Offset: 0 } && segment.Count == array.Length ? array
        : value.Bytes.ToArray();

    public static Value? ToValue(byte[]? bytes, string? contentType) =>
        bytes is null ? null : new(bytes, contentType ?? Value.Binary);
}
