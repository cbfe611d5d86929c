using System.Text.Json;
using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api.Listing;

/// <summary>Handles GET /_/keys and GET /_/apps, which list keys and applications.</summary>
internal sealed class ListEndpoint(StoreEngine engine)
{
    public async ValueTask<Problem?> AnswerAsync(ApiRequest request)
    {
        var parsed = ListRequest.Parse(request.Query);
        if (parsed.Problem is { } problem) return problem;
        var (query, withValues) = parsed.Value!;
        var page = await (withValues
            ? engine.ListValuesAsync(request.Caller, query, JsonBody.BytesOf, request.Aborted)
            : engine.ListAsync(request.Caller, query, request.Aborted));
        if (ProblemOf(page) is { } noPage) return noPage;
        request.Context.Response.Headers.CacheControl = "no-cache";
        await SendAsync(request.Context, page.Value, parsed.Value);
        return null;
    }

    public async ValueTask<Problem?> ApplicationsAsync(ApiRequest request)
    {
        var names = await engine.ApplicationsAsync(request.Caller, request.Aborted);
        if (names.Refusal is { } refusal) return Problems.Of(refusal);
        var kept = await engine.ApplicationsWithHistoriesAsync(request.Caller, request.Aborted);
        if (kept.Refusal is { } unknown) return Problems.Of(unknown);
        request.Context.Response.Headers.CacheControl = "no-cache";
        var body = JsonBody.Rent();
        body.Writer.WriteStartObject();
        body.Writer.WriteStartArray("applications"u8);
        foreach (var name in names.Value) body.Writer.WriteStringValue(name);
        body.Writer.WriteEndArray();
        HistoryJson.WriteNames(body.Writer, "onlyHistories", [.. kept.Value.Except(names.Value)]);
        body.Writer.WriteEndObject();
        await body.SendAsync(request.Context);
        return null;
    }

    /// <returns>The error response for a failed listing; null if it succeeded.</returns>
    public static Problem? ProblemOf(Result<ListResult> page) =>
        page.Refusal is { } refusal ? Problems.Of(refusal)
        : page.Value.Error is { } error ? ResultMap.Unavailable(error)
        : null;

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
        // The count also shows the client that the node has understood more than the prefix.
        if (!request.Query.IsPlain) json.WriteNumber("count"u8, page.Count);
        json.WriteString(
            "cursor"u8, page.Cursor is { } lastKey && !request.Query.IsSnapshot ? Cursor.Of(lastKey) : page.Cursor);
        json.WriteBoolean("complete"u8, page.Cursor is null);
        json.WriteEndObject();
        return body.SendAsync(context);
    }

    /// <summary>Writes a listed key's name and revision as JSON members, and optionally its value and expiry.</summary>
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
