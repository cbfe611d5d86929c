using System.Text;
using OrleansKv.Api.Tests.Support;

namespace OrleansKv.Api.Tests;

/// <summary>The white space around a JSON value is part of the value.</summary>
/// <remarks>docs/http.md, Writing.</remarks>
public sealed class ExactJsonTests : ApiTest
{
    private const string Padded = "  {\"a\": 1}\n";

    [Fact]
    public async Task A_raw_put_and_a_batch_store_every_byte()
    {
        (await PutAsync("/put?raw", Json(Padded))).Is(201);
        var encoded = Convert.ToBase64String(Encoding.UTF8.GetBytes(Padded));
        await Node.SendAsync("POST", "/_/batch", Json($$"""
            {"operations": [{"op": "put", "key": "batch", "value": "{{encoded}}",
              "encoding": "base64", "contentType": "{{Value.Json}}"}]}
            """));
        foreach (var key in new[] { "put", "batch" })
        {
            var stored = (await GetAsync($"/{key}?raw")).Is(200);
            Assert.Equal((Value.Json, Padded), (stored.ContentType, stored.Text));
        }
    }

    [Theory, InlineData(""), InlineData("{"), InlineData("1 2")]
    public async Task A_raw_put_of_JSON_must_be_JSON(string body) =>
        Assert.Contains("not JSON", (await PutAsync("/k?raw", Json(body))).IsProblem(400, "bad-request"));

    [Fact]
    public async Task A_number_with_a_line_break_can_be_incremented()
    {
        await PutAsync("/n?raw", Json("41\n"));
        var sum = (await Node.SendAsync("POST", "/n?op=increment")).Is(200);
        Assert.Equal(42, sum.Json.GetProperty("value").GetInt32());
    }
}
