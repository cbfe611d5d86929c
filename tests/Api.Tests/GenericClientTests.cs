using System.Text.Json;
using OrleansKv.Api.Tests.Support;

namespace OrleansKv.Api.Tests;

/// <summary>
/// A client that knows the OpenAPI document and nothing else makes every request that it describes. That each
/// answer is documented, with its headers and its body, is checked with every request of these tests.
/// </summary>
public sealed class GenericClientTests : ApiTest
{
    /// <summary>Generators take an integer without a format for 32 bits, which the size of a disk exceeds.</summary>
    [Fact]
    public async Task Every_unbounded_integer_has_a_format()
    {
        using var document = JsonDocument.Parse((await GetAsync("/_/openapi.json")).Body);
        Assert.DoesNotContain(Objects(document.RootElement), schema =>
            schema.TryGetProperty("type", out var type) && $"{type}" is "integer" or """["integer", "null"]"""
            && !schema.TryGetProperty("format", out _) && !schema.TryGetProperty("maximum", out _));

        static IEnumerable<JsonElement> Objects(JsonElement json) => json.ValueKind switch
        {
            JsonValueKind.Object => json.EnumerateObject().SelectMany(member => Objects(member.Value)).Append(json),
            JsonValueKind.Array => json.EnumerateArray().SelectMany(Objects),
            _ => [],
        };
    }

    [Fact]
    public async Task Every_request_that_the_document_describes_is_understood()
    {
        using var document = JsonDocument.Parse((await GetAsync("/_/openapi.json")).Body);
        var watch = new ScriptedWatch();
        watch.End();
        var settings = new MemorySystem();
        settings.Add(("admin", Role.Admin, []));
        var token = ("Authorization", "Bearer admin");
        await using var node = await ApiNode.StartAsync(
            new MemoryStore(Clock), View, Clock, watches: watch, system: settings, metrics: new FixedMetrics(),
            histories: new ScriptedHistories());
        var count = 0;
        foreach (var call in GenericCall.All(document.RootElement))
        {
            // So that there is something to read, to count and to delete.
            await node.SendAsync("PUT", "/users%2F7", Text("1"), token);
            if (call is { Method: "DELETE", Path: "/_/history/policies" })
                await node.SendAsync("PUT", $"{call.Target}&count=1", null, token);
            if (call.Path == "/_/tokens") await node.SendAsync("DELETE", "/_/tokens?name=web", null, token);
            if (call is { Method: "DELETE", Path: "/_/tokens" }) settings.Add(("web", Role.Read, []));
            if (JobIn(call) is { } job) await node.SendAsync("PUT", $"/{job.Key}", Text("1"), token);
            var answer = await node.SendAsync(call.Method, call.Target, call.Body(), [.. call.Headers, token]);
            int[] ends = call.IsConditional ? [200, 201, 204, 304, 412] : [200, 201, 204];
            // OpenAPI cannot say that a change of nodes needs one of its parameters, or which exclude each other.
            if (call.Method == "POST" && call.Target.Split('?') is ["/_/cluster", .. var query]
                && query is not (["add=D%2CE"] or ["add=D,E"] or ["remove=A"] or ["replace=C"]))
                ends = [204, 400];
            if (call.Target.StartsWith("/_/delete", StringComparison.Ordinal) && !call.Target.Contains("prefix="))
                ends = [400];
            if (call.Method == "DELETE" && call.Target.StartsWith("/_/histories", StringComparison.Ordinal)
                && call.Target.Contains("prefix=") == call.Target.Contains("all=true"))
                ends = [400];
            if (call.Target.EndsWith("finished=true", StringComparison.Ordinal)) ends = [409]; // it was just abandoned
            if (call.Target.StartsWith("/_/restore?id=", StringComparison.Ordinal)) ends = [409]; // it has not begun
            if (HasUnusedParameter(call.Target)) ends = [400];
            Assert.True(ends.Contains(answer.Status), $"{call}: {answer.Status} {answer.Text}");
            count++;
        }
        Assert.True(count > 90, $"{count}");
    }

    /// <summary>The claimed or dead job that a call names, if any.</summary>
    private static JobKey? JobIn(GenericCall call) => call.Given
        .Select(given => JobKey.FromReceipt(given.Value) ?? JobKey.OfDeadLetter("jobs/", given.Value))
        .FirstOrDefault(job => job is not null);

    /// <summary>OpenAPI cannot say that one parameter depends on the value of another.</summary>
    private static bool HasUnusedParameter(string target) =>
        (target.Contains("&by=") && !target.Contains("op=increment"))
        || (target.Contains("ttl=") && target.Contains("op=getdel"))
        || (target.Contains("floor=true") && target.Contains('&'));
}
