using System.Text.Json;
using Microsoft.AspNetCore.Http;

namespace OrleansKv.Api.Batches;

/// <summary>The results of a batch as JSON, in the order of the operations.</summary>
internal static class BatchAnswer
{
    /// <param name="results">The results of the valid items, in order. Invalid items have none.</param>
    public static ValueTask SendAsync(HttpContext context, Parsed<BatchItem>[] items, OperationResult[] results)
    {
        context.Response.Headers.CacheControl = "no-cache";
        var body = JsonBody.Rent();
        var json = body.Writer;
        json.WriteStartObject();
        json.WriteStartArray("results"u8);
        var next = 0;
        foreach (var item in items)
        {
            json.WriteStartObject();
            if (item.Problem is { } invalid) WriteProblem(json, invalid, null);
            else Write(json, item.Value!, results[next++]);
            json.WriteEndObject();
        }
        json.WriteEndArray();
        json.WriteEndObject();
        return body.SendAsync(context);
    }

    /// <summary>
    /// Writes one operation's result, with the HTTP status that it would have had as a separate request.
    /// </summary>
    public static void Write(Utf8JsonWriter json, BatchItem item, OperationResult result)
    {
        var (key, change) = item.Operation;
        switch (result)
        {
            case { Refusal: { } refusal }:
                WriteProblem(json, Problems.Of(refusal), key);
                break;
            case { Read: ReadResult.Found found }:
                json.WriteNumber("status"u8, StatusCodes.Status200OK);
                WriteFound(json, key, found);
                break;
            case { Read: ReadResult.Absent }:
                WriteProblem(json, Problems.NoSuchKey(key), key);
                break;
            case { Read: ReadResult.Unavailable(var reason) }:
                WriteProblem(json, ResultMap.Unavailable(reason), key);
                break;
            case { Written: Outcome.Committed committed } when item.Operation.Queue != QueueStep.None:
                QueueItems.Write(json, item.Operation, committed);
                break;
            case { Written: Outcome.Committed committed }:
                json.WriteNumber("status"u8, ResultMap.StatusOf(change!.Operation, committed));
                ResultJson.Write(json, key, change.Operation, committed.ToResult());
                break;
            case { Written: null }:
                WriteProblem(json, Problems.NotKept(), key);
                break;
            default:
                WriteProblem(json, ResultMap.ProblemOf(result.Written, key, change!, item.Given)!, key);
                break;
        }
    }

    private static void WriteFound(Utf8JsonWriter json, Key key, ReadResult.Found found)
    {
        json.WriteString("key"u8, key.Text);
        ValueJson.Write(json, found.Value);
        json.WriteNumber("revision"u8, found.Revision);
        ValueJson.WriteExpiry(json, found.ExpiresAt);
    }

    private static void WriteProblem(Utf8JsonWriter json, Problem problem, Key? key)
    {
        json.WriteNumber("status"u8, problem.Status);
        if (key is { } named) json.WriteString("key"u8, named.Text);
        json.WriteString("type"u8, problem.Type);
        json.WriteString("title"u8, problem.Title);
        json.WriteString("detail"u8, problem.Detail);
        if (problem.Revision is { } revision) json.WriteNumber("revision"u8, revision);
    }
}
