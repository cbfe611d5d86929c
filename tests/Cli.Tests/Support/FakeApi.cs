using System.Buffers;
using System.Buffers.Text;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Microsoft.AspNetCore.Http;
using OrleansKv.Backups;

namespace OrleansKv.Cli.Tests.Support;

/// <summary>The HTTP interface of a node over a dictionary.</summary>
internal sealed class FakeApi(string node, FakeStore store)
{
    private const int Page = 3;

    /// <summary>The reason it gives for not serving.</summary>
    public string? Problem { get; set; }

    public async Task AnswerAsync(HttpContext context, string target)
    {
        var path = target.Split('?')[0];
        var key = path == "/_/key" ? $"{context.Request.Query["name"]}" : Uri.UnescapeDataString(path[1..]);
        var method = context.Request.Method;
        if (path == "/_/cluster") await SendAsync(context, 200, Status());
        else if (path == "/_/health/ready") await SendAsync(context, 200, "{\"status\":\"ready\"}");
        else if (path == "/_/keys") await ListAsync(context);
        else if (path == "/_/backup" && context.Request.Query.ContainsKey("prefix")) await ListRecordsAsync(context);
        else if (path == "/_/watch") await FakeWatch.AnswerAsync(context, store);
        else if (path == "/_/batch") await FakePosts.BatchAsync(context, store);
        else if (path == "/_/key" && method == "POST") await FakePosts.OperationAsync(context, store);
        else if (method == "POST") Clear(context);
        else if (method == "PUT") await PutAsync(context, key);
        else if (method == "DELETE")
        {
            if (store.Remove(key)) SendNothing(context);
            else await ProblemAsync(context, 404, "No such key.");
        }
        else await GetAsync(context, key, target.Contains("raw", StringComparison.Ordinal));
    }

    public static Task ProblemAsync(HttpContext context, int status, string detail) =>
        SendAsync(context, status, JsonSerializer.Serialize(
            new { type = "urn:orleanskv:fake", title = "t", status, detail }));

    public static async Task SendAsync(HttpContext context, int status, string json)
    {
        context.Response.StatusCode = status;
        context.Response.ContentType = status < 300 ? "application/json" : "application/problem+json";
        context.Response.ContentLength = Encoding.UTF8.GetByteCount(json);
        await context.Response.WriteAsync(json);
    }

    public static async Task SendRecordsAsync(HttpContext context, ReadOnlyMemory<byte> records)
    {
        context.Response.ContentType = Value.Binary;
        context.Response.ContentLength = records.Length;
        await context.Response.Body.WriteAsync(records);
    }

    private string Status() => JsonSerializer.Serialize(
        new ClusterStatus(
            node, "up", Problem is null, Problem, store.ClusterId, 1, 0,
            store.Listed ?? [new(node, "self", true, null, null, true, store.Entries.Count, 4096, 0)])
        {
            FeatureLevel = 5,
        },
        JsonSerializerOptions.Web);

    private void Clear(HttpContext context)
    {
        store.Entries.Clear();
        SendNothing(context);
    }

    private static void SendNothing(HttpContext context)
    {
        context.Response.StatusCode = 204;
        context.Response.Headers["Served-By"] = "OrleansKv";
    }

    private async Task PutAsync(HttpContext context, string key)
    {
        using var body = new MemoryStream();
        await context.Request.Body.CopyToAsync(body);
        var exists = store.Entries.TryGetValue(key, out var old);
        var headers = context.Request.Headers;
        var match = headers.IfMatch.ToString();
        var fails = (headers.IfNoneMatch == "*" && exists)
            || (match == "*" && !exists)
            || (match is not ("" or "*") && match != $"\"{old?.Revision}\"");
        if (fails)
        {
            if (exists) context.Response.Headers.ETag = $"\"{old!.Revision}\"";
            await ProblemAsync(context, 412, "The condition does not hold.");
            return;
        }
        var type = context.Request.ContentType!;
        var bytes = type == Value.Json ? ValueOf(body.ToArray()) : body.ToArray();
        var put = store.Put(key, bytes, type, ExpiryOf(context.Request.Query["ttl"]));
        context.Response.Headers.ETag = $"\"{put.Revision}\"";
        await SendAsync(context, exists ? 200 : 201, Object(key, put, withValue: false));
    }

    public static DateTimeOffset? ExpiryOf(string? ttl) =>
        double.TryParse(ttl, CultureInfo.InvariantCulture, out var seconds)
            ? DateTimeOffset.UtcNow.AddSeconds(seconds)
            : null;

    private static byte[] ValueOf(byte[] envelope)
    {
        using var document = JsonDocument.Parse(envelope, new() { MaxDepth = 2_000 });
        return Encoding.UTF8.GetBytes(document.RootElement.GetProperty("value").GetRawText());
    }

    private async Task GetAsync(HttpContext context, string key, bool raw)
    {
        if (!store.Entries.TryGetValue(key, out var entry))
        {
            await ProblemAsync(context, 404, "No such key.");
            return;
        }
        context.Response.Headers.ETag = $"\"{entry.Revision}\"";
        if (!raw)
        {
            await SendAsync(context, 200, Object(key, entry, withValue: true));
            return;
        }
        context.Response.ContentType = entry.Type;
        context.Response.ContentLength = entry.Bytes.Length;
        await context.Response.Body.WriteAsync(entry.Bytes);
    }

    private Task ListAsync(HttpContext context)
    {
        var query = context.Request.Query;
        var (entries, cursor) = PageOf(query);
        var shown = string.Join(',', entries.Select(e => Object(e.Key, e.Value, query["values"] == "true")));
        return SendAsync(context, 200, $"{{\"keys\":[{shown}],\"cursor\":{JsonSerializer.Serialize(cursor)}}}");
    }

    private Task ListRecordsAsync(HttpContext context)
    {
        var (entries, cursor) = PageOf(context.Request.Query);
        var records = new ArrayBufferWriter<byte>();
        foreach (var (key, entry) in entries)
        {
            var value = new Value(entry.Bytes, entry.Type);
            var expiresAt = entry.ExpiresAt?.ToUnixTimeMilliseconds() ?? 0;
            BackupCodec.Write(records, new BackupItem.Entry(Key.From(key), value, entry.Revision, expiresAt));
        }
        BackupItem end = cursor is null ? new BackupItem.End(default, 0) : new BackupItem.More(cursor);
        BackupCodec.Write(records, end);
        return SendRecordsAsync(context, records.WrittenMemory);
    }

    private (IEnumerable<KeyValuePair<string, FakeEntry>> Entries, string? Cursor) PageOf(IQueryCollection query)
    {
        var prefix = query["prefix"].ToString();
        var after = Encoding.UTF8.GetString(Base64Url.DecodeFromChars(query["cursor"].ToString()));
        bool Wanted(string key) =>
            key.StartsWith(prefix, StringComparison.Ordinal) && string.CompareOrdinal(key, after) > 0;
        var found = store.Entries.Where(e => Wanted(e.Key))
            .OrderBy(e => e.Key, StringComparer.Ordinal).Take(Page + 1).ToList();
        var cursor = found.Count > Page ? Base64Url.EncodeToString(Encoding.UTF8.GetBytes(found[Page - 1].Key)) : null;
        return (found.Take(Page), cursor);
    }

    public static string Object(string key, FakeEntry entry, bool withValue)
    {
        var text = new StringBuilder($"{{\"key\":{JsonSerializer.Serialize(key)}");
        text.Append(CultureInfo.InvariantCulture, $",\"revision\":{entry.Revision}");
        if (withValue)
        {
            var isText = Utf8.IsValid(entry.Bytes);
            var value = entry.Type == Value.Json ? Encoding.UTF8.GetString(entry.Bytes)
                : isText ? JsonSerializer.Serialize(Encoding.UTF8.GetString(entry.Bytes))
                : JsonSerializer.Serialize(Convert.ToBase64String(entry.Bytes));
            text.Append(CultureInfo.InvariantCulture, $",\"value\":{value}");
            if (!isText) text.Append(",\"encoding\":\"base64\"");
            text.Append(
                CultureInfo.InvariantCulture, $",\"contentType\":{JsonSerializer.Serialize(entry.Type)}");
        }
        if (entry.ExpiresAt is { } at)
            text.Append(CultureInfo.InvariantCulture, $",\"expiresAt\":\"{at.UtcDateTime:O}\"");
        return text.Append('}').ToString();
    }
}
