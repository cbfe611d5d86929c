using System.Text.Json;
using OrleansKv.Api.Keys;
using OrleansKv.Api.Listing;

namespace OrleansKv.Api.History;

/// <summary>Reads and purges the history of a key at /_/history, and those of a prefix at /_/histories.</summary>
internal sealed class HistoryEndpoint(StoreEngine engine)
{
    /// <summary>The estimated size of one revision in a response, excluding its value.</summary>
    private const int RevisionBytes = 128;

    public async ValueTask<Problem?> ReadAsync(ApiRequest request)
    {
        var query = request.Query;
        var (key, values) = (KeyOf(request), query.Has("values") ? query.Flag("values") : true);
        if ((key.Problem ?? values.Problem) is { } problem) return problem;
        var read = await engine.GetHistoryAsync(request.Caller, key.Value, request.Aborted);
        if (read.Refusal is { } refusal) return Problems.Of(refusal);
        if (!RequestBudget.TryTake(request.Context, BytesOf(read.Value, values.Value))) return Problems.Overloaded();
        if (read.Value.StoreTime is { } now)
            request.Context.Response.Headers[ReadEndpoint.StoreTime] = $"{now.UtcDateTime:O}";
        return await JsonBody.SendObjectAsync(
            request.Context, json => HistoryJson.Write(json, key.Value.Text, read.Value, values.Value));
    }

    /// <summary>
    /// Handles GET /_/histories. Values are left out, since the listing serves to find keys, including deleted ones.
    /// </summary>
    public async ValueTask<Problem?> ListAsync(ApiRequest request)
    {
        var parsed = ListRequest.Parse(request.Query);
        if (parsed.Problem is { } problem) return problem;
        var page = await engine.ListHistoriesAsync(request.Caller, parsed.Value!.Query, request.Aborted);
        if (page.Refusal is { } refusal) return Problems.Of(refusal);
        var (keys, cursor) = page.Value;
        // A page of many tiny revisions is much longer as JSON than as it is stored.
        var (count, bytes) = (0, 0L);
        while (count < keys.Count && bytes < Limits.ValueBytes) bytes += BytesOf(keys[count++].History, false);
        if (!RequestBudget.TryTake(request.Context, bytes)) return Problems.Overloaded();
        return await JsonBody.SendObjectAsync(request.Context, json =>
        {
            json.WriteStartArray("histories"u8);
            foreach (var (key, history) in keys.Take(count))
            {
                json.WriteStartObject();
                HistoryJson.Write(json, key.Text, history, withValues: false);
                json.WriteEndObject();
            }
            json.WriteEndArray();
            WriteCursor(json, count < keys.Count ? keys[count - 1].Key.Text : cursor);
        });
    }

    public async ValueTask<Problem?> PurgeAsync(ApiRequest request)
    {
        var key = KeyOf(request);
        if (key.Problem is { } problem) return problem;
        var purged = await engine.PurgeHistoryAsync(request.Caller, key.Value, request.Aborted);
        return purged.Refusal is { } refusal
            ? NotPurged(refusal)
            : await SendPurgedAsync(request, purged.Value);
    }

    public async ValueTask<Problem?> PurgeAllAsync(ApiRequest request)
    {
        var query = request.Query;
        var (parsed, all) = (ListRequest.Parse(query), query.Flag("all"));
        if ((parsed.Problem ?? all.Problem) is { } problem) return problem;
        var range = parsed.Value!.Query;
        // Purging everything must be explicit, because an empty prefix may come from an unset variable in a script.
        if (all.Value != (range.Prefix.Length == 0))
            return Problems.BadRequest("Name either a prefix that is not empty, or all=true for every key.");
        var step = await engine.PurgeHistoriesAsync(request.Caller, range.Prefix, range.After, request.Aborted);
        return step.Refusal is { } refusal
            ? NotPurged(refusal)
            : await SendPurgedAsync(request, step.Value);
    }

    private static long BytesOf(KeyHistory history, bool withValues) => history.Revisions.Sum(revision =>
        RevisionBytes + (withValues && revision.Value is { } value ? JsonBody.BytesOf(value) : 0));

    /// <summary>
    /// Maps a failed purge to its error response. A missing majority is reported as an unknown outcome, because a 503
    /// would promise that nothing was purged.
    /// </summary>
    private static Problem NotPurged(Refusal refusal) => refusal is Refusal.Unavailable
        ? ResultMap.UnknownOutcome($"{refusal.Message} The purge may have taken effect.")
        : Problems.Of(refusal);

    private static ValueTask<Problem?> SendPurgedAsync(ApiRequest request, Purged purged) =>
        JsonBody.SendObjectAsync(request.Context, json =>
        {
            json.WriteNumber("purged"u8, purged.Keys);
            WriteCursor(json, purged.Cursor);
            HistoryJson.WriteNames(json, "unreached", [.. purged.Unreached.Select(node => node.ToString())]);
            HistoryJson.WriteNames(json, "skippedApplications", purged.Applications);
        });

    private static void WriteCursor(Utf8JsonWriter json, string? lastKey)
    {
        json.WriteString("cursor"u8, lastKey is null ? null : Cursor.Of(lastKey));
        json.WriteBoolean("complete"u8, lastKey is null);
    }

    private Parsed<Key> KeyOf(ApiRequest request)
    {
        var name = request.Query.Find("name");
        if (name.Problem is { } problem) return problem;
        if (name.Value is null) return Problems.BadRequest("Name the key: /_/history?name=my-key.");
        var key = engine.KeyOf(request.Caller, name.Value, mustExist: true);
        // Answer 400: a client would take the usual 404 "reserved" to mean that this node lacks the endpoint.
        if (key.Refusal is Refusal.NotAKey(_, KeyError.Reserved)) return Problems.BadRequest(key.Refusal.Message);
        return key.Refusal is { } refusal ? Problems.Of(refusal) : key.Value;
    }
}
