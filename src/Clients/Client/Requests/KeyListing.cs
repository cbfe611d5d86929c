using System.Buffers.Text;
using System.Text;
using System.Text.Json;

namespace OrleansKv.Client;

/// <summary>The requests and answers of GET /_/keys.</summary>
internal static class KeyListing
{
    public const string NoRanges = "The node has ignored the range of a listing: upgrade it to 2.0.";

    public static KvRequest Page(ListQuery query, bool values = false) => new(
        HttpMethod.Get,
        $"/_/keys?prefix={Uri.EscapeDataString(query.Prefix)}"
        + query.Mode switch
        {
            ListMode.Count => "&count=true",
            ListMode.Next => "&next=true",
            _ => $"&limit={query.Limit}",
        }
        + (query.From is null ? "" : $"&from={Uri.EscapeDataString(query.From)}")
        + (query.To is null ? "" : $"&to={Uri.EscapeDataString(query.To)}")
        + (query.Descending ? "&reverse=true" : "")
        + (values && query.Mode != ListMode.Count ? "&values=true" : "")
        + (query.IsSnapshot ? "&consistency=snapshot" : "")
        + (query.After is not { } after ? ""
            : query.IsSnapshot ? $"&cursor={Uri.EscapeDataString(after)}"
            : $"&cursor={Base64Url.EncodeToString(Encoding.UTF8.GetBytes(after))}"));

    /// <exception cref="NotSupportedException">The node has ignored a part of the query.</exception>
    public static EntryPage Read(ListQuery query, ReadOnlyMemory<byte> body)
    {
        using var document = JsonDocument.Parse(body, ValueJson.Deep);
        var page = document.RootElement;
        if (!Answers(query, page)) throw new NotSupportedException(NoRanges);
        return new([.. EntriesOf(page).Select(Entry)], CursorOf(query, page), CountOf(page));
    }

    public static JsonElement.ArrayEnumerator EntriesOf(JsonElement page) =>
        page.GetProperty("keys"u8).EnumerateArray();

    public static long CountOf(JsonElement page) =>
        page.TryGetProperty("count"u8, out var count) ? count.GetInt64() : page.GetProperty("keys"u8).GetArrayLength();

    public static KeyEntry Entry(JsonElement e) => new(
        e.GetProperty("key"u8).GetString()!, e.GetProperty("revision"u8).GetInt64(), ValueJson.Read(e),
        ValueJson.ExpiryOf(e));

    /// <summary>
    /// Whether the node understood the whole query, which it confirms with a count. If it had ignored the bounds, a
    /// take would delete the wrong key.
    /// </summary>
    public static bool Answers(ListQuery query, JsonElement page) =>
        query.IsPlain || page.TryGetProperty("count"u8, out _);

    /// <summary>The <see cref="ListQuery.After"/> of the next page: a key, or the cursor of a snapshot.</summary>
    public static string? CursorOf(ListQuery query, JsonElement page)
    {
        var cursor = ValueJson.Text(page, "cursor");
        return cursor is null || query.IsSnapshot ? cursor : Encoding.UTF8.GetString(Base64Url.DecodeFromChars(cursor));
    }
}
