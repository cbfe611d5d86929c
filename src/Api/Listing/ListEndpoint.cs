using System.Text.Json;
using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api.Listing;

/// <summary>GET /_/keys.</summary>
internal sealed class ListEndpoint(IKeyValueStore store)
{
    public async ValueTask<Problem?> AnswerAsync(HttpContext context, QueryText query)
    {
        var request = ListRequest.Parse(query);
        if (request.Problem is { } problem) return problem;
        var collected = await CollectAsync(context, store, request.Value!);
        if (collected.Problem is { } notCollected) return notCollected;
        var page = collected.Value!;
        context.Response.Headers.CacheControl = "no-cache";
        await SendAsync(context, page, request.Value!);
        return null;
    }

    /// <summary>
    /// With values, reads the page in small steps, and ends it early when it is large or the store stops answering:
    /// the cursor says where to continue.
    /// </summary>
    public static async ValueTask<Parsed<ListResult>> CollectAsync(
        HttpContext context, IKeyValueStore store, ListRequest request, bool isRaw = false)
    {
        var query = request.Query;
        // One key takes what a read takes, so all workers of a queue may ask at the same time.
        if (query.Limit > 1 && !RequestBudget.TryList(context)) return Problems.Overloaded();
        var keys = new List<ListedKey>();
        var (after, bytes) = (query.After, 0L);
        while (true)
        {
            var step = query.Limit - keys.Count;
            if (request.WithValues) step = Math.Min(step, ApiLimits.ValuesStep);
            var part = await store.ListAsync(query with { After = after, Limit = step }, context.RequestAborted);
            if (part.Error is not null && keys.Count > 0) return new ListResult(keys, after);
            if (part.Error is { } error) return ResultMap.Unavailable(error);
            if (!request.WithValues) return part;
            if (!RequestBudget.TryTake(context, part.Keys.Sum(listed => JsonBody.BytesOf(listed.Entry.Value, isRaw))))
                return Problems.Overloaded();
            keys.AddRange(part.Keys);
            bytes += BytesOf(part.Keys);
            after = part.Cursor;
            if (after is null || keys.Count >= query.Limit || bytes >= Limits.PageBytes)
                return new ListResult(keys, after);
        }
    }

    private static long BytesOf(IReadOnlyList<ListedKey> keys) =>
        keys.Sum(listed => (long)listed.Entry.Value.Bytes.Length);

    private static ValueTask SendAsync(HttpContext context, ListResult page, ListRequest request)
    {
        var body = JsonBody.Rent();
        var json = body.Writer;
        json.WriteStartObject();
        json.WriteStartArray("keys"u8);
        foreach (var listed in page.Keys)
        {
            json.WriteStartObject();
            Write(json, listed, request.WithValues);
            json.WriteEndObject();
        }
        json.WriteEndArray();
        // It also shows the client that the node has understood more than the prefix.
        if (!request.Query.IsPlain) json.WriteNumber("count"u8, page.Count);
        json.WriteString("cursor"u8, page.Cursor is { } cursor ? Cursor.Of(cursor) : null);
        json.WriteBoolean("complete"u8, page.Cursor is null);
        json.WriteEndObject();
        return body.SendAsync(context);
    }

    /// <summary>Writes the members of an entry.</summary>
    public static void Write(Utf8JsonWriter json, ListedKey listed, bool withValue)
    {
        var (key, entry) = listed;
        json.WriteString("key"u8, key.Text);
        json.WriteNumber("revision"u8, entry.Revision);
        if (!withValue) return;
        ValueJson.Write(json, entry.Value);
        ValueJson.WriteExpiry(json, entry.ExpiresAt);
    }
}
