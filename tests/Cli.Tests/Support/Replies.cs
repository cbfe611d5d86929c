using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Http;

namespace OrleansKv.Cli.Tests.Support;

/// <summary>The responses that a scripted fault sends in place of the API's.</summary>
internal static class Replies
{
    public static Task Busy(HttpContext context) => ProblemAsync(context, 503, "no majority");

    public static Task Abort(HttpContext context)
    {
        context.Abort();
        return Task.CompletedTask;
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
}
