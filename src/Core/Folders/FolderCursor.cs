using System.Buffers;
using System.Buffers.Text;
using System.Text;
using System.Text.Unicode;

namespace OrleansKv;

/// <summary>The position at which any node can resume a folder listing or a range delete.</summary>
/// <param name="After">The last key that is done.</param>
/// <param name="Bound">In a listing, where the last folder ends. In a delete, the highest key to delete.</param>
internal readonly record struct FolderCursor(string? After, string? Bound)
{
    /// <summary>Decodes a cursor.</summary>
    /// <param name="text">Null or empty: the beginning.</param>
    /// <returns>Null if the text is not a cursor.</returns>
    public static FolderCursor? Parse(string? text) => string.IsNullOrEmpty(text) ? default(FolderCursor)
        : text.Split('.') is [var a, var b] && TryDecode(a, out var after) && TryDecode(b, out var bound)
            ? new(after, bound)
            : null;

    /// <returns>Text that needs no escaping in a query.</returns>
    public override string ToString() => $"{Encode(After)}.{Encode(Bound)}";

    private static string Encode(string? key) => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(key ?? ""));

    private static bool TryDecode(string text, out string? key)
    {
        var bytes = new byte[text.Length];
        var isValid = Base64Url.DecodeFromChars(text, bytes, out _, out var length) == OperationStatus.Done
            && Utf8.IsValid(bytes.AsSpan(0, length));
        key = length == 0 ? null : Encoding.UTF8.GetString(bytes, 0, length);
        return isValid && (key is null || Key.TryCreateExisting(key, out _, out _));
    }
}
