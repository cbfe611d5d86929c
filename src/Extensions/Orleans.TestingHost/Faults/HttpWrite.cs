using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace OrleansKv.TestingHost.Faults;

/// <summary>Finds the keys that an HTTP request asks to change, and those that it has changed.</summary>
/// <param name="Steps">The changes of a batch or a transaction; empty for other requests.</param>
internal sealed record HttpWrite(IncomingWrite Write, HttpWrite.Step[] Steps)
{
    /// <summary>Reads the request, and leaves its body for the node to read.</summary>
    public static async Task<HttpWrite> ReadAsync(HttpRequest request)
    {
        var path = request.HttpContext.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget.Split('?')[0][1..];
        if (path.StartsWith(Applications.Prefix, StringComparison.Ordinal))
            path = path[Applications.Prefix.Length..].Split('/', 2)[^1];
        string? id = request.Headers["Idempotency-Key"];
        var isRetry = request.Headers.ContainsKey("Idempotency-Age");
        if (path is "_/batch" or "_/txn")
        {
            var steps = StepsIn(await ReadBodyAsync(request));
            return new(new([.. steps.Select(step => step.Key)], id ?? steps.FirstOrDefault()?.Id, isRetry), steps);
        }
        var key = path switch
        {
            "_/key" => $"{request.Query["name"]}",
            "_/push" or "_/claim" or "_/dead" or "_/dead/retry" => $"{request.Query["prefix"]}",
            "_/ack" or "_/nack" or "_/extend" => QueueOf(request.Query["receipt"]),
            _ => Uri.UnescapeDataString(path),
        };
        var body = ClusterClock.IsLock(key) ? await ReadBodyAsync(request) : [];
        // Include the key in the id, since the store also scopes an idempotency key to one key.
        return new(new([key], id is null ? null : $"{key}\0{id}", isRetry, body) { IsClaim = path == "_/claim" }, []);
    }

    /// <param name="answer">The body of a successful answer.</param>
    public string[] ChangedBy(byte[] answer)
    {
        if (Steps.Length == 0) return Write.Keys;
        using var json = JsonDocument.Parse(answer, ValueJson.Deep);
        var list = "operations";
        if (json.RootElement.TryGetProperty("succeeded", out var succeeded))
            list = succeeded.GetBoolean() ? "then" : "else";
        var results = json.RootElement.GetProperty("results");
        return
        [
            .. from step in Steps
               where step.List == list && results[step.Index].GetProperty("status").GetInt32() < 300
               select step.Key,
        ];
    }

    private static string QueueOf(string? receipt) => JobKey.FromReceipt(receipt ?? "")?.Queue ?? "";

    private static async Task<byte[]> ReadBodyAsync(HttpRequest request)
    {
        using var copy = new MemoryStream();
        // Lift Kestrel's size limit. The node applies its own to the copy, with a better error.
        request.HttpContext.Features.GetRequiredFeature<IHttpMaxRequestBodySizeFeature>().MaxRequestBodySize = null;
        await request.Body.CopyToAsync(copy);
        var body = copy.ToArray();
        request.Body = new MemoryStream(body);
        return body;
    }

    private static Step[] StepsIn(byte[] body)
    {
        try
        {
            using var json = JsonDocument.Parse(body, ValueJson.Deep);
            return
            [
                .. from list in json.RootElement.EnumerateObject()
                   where list.Value.ValueKind == JsonValueKind.Array
                   from operation in list.Value.EnumerateArray().Index()
                   where ValueJson.Text(operation.Item, "op") is not (null or "get")
                   let key = ValueJson.Text(operation.Item, "key") ?? ValueJson.Text(operation.Item, "prefix")
                       ?? QueueOf(ValueJson.Text(operation.Item, "receipt"))
                   select new Step(list.Name, operation.Index, key, ValueJson.Text(operation.Item, "idempotencyKey")),
            ];
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return []; // the node says what is wrong with it
        }
    }

    /// <summary>A change, with its position in one of the lists of the request.</summary>
    public sealed record Step(string List, int Index, string Key, string? Id);
}
