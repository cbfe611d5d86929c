using System.Text;
using System.Text.Json;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Store;

/// <summary>The command line passes on exactly what a node stores: docs/http.md, Writing.</summary>
public class StoredJsonTests
{
    private const string Lone = "\"\\ud83d\"";
    private static readonly string Deep = new string('[', 1_000) + new string(']', 1_000);

    public static TheoryData<string> Values() =>
    [
        Lone, "{\"a\":" + Lone + ",\"\\udc00\":1,\"a\":2}", Deep, "1e400", "1.0",
        "\"\\u00e9\u2028😀\"", "{\"x\" : [ 1 ]}",
    ];

    [Theory]
    [MemberData(nameof(Values))]
    public async Task Every_way_to_read_shows_the_text_that_was_stored(string json)
    {
        await using var cluster = await ApiCluster.StartAsync();
        cluster.Put("k", Encoding.UTF8.GetBytes(json), Value.Json);
        string[][] commands =
        [
            ["get", "k", "--json"], ["mget", "k"], ["mget", "k", "--json"],
            ["watch", "--snapshot", "--count", "1"], ["watch", "--snapshot", "--count", "1", "--json"],
        ];
        foreach (var command in commands)
        {
            var shown = (await cluster.RunAsync(command)).Out.ToString();
            Assert.Contains(json, shown, StringComparison.Ordinal);
            Assert.Equal(1, shown.Count(c => c == '\n'));
        }
        Assert.Equal(json, $"{(await cluster.RunAsync("get", "k")).Out}");
        var prompt = cluster.Terminal("GET k\nMGET k\n");
        Assert.Equal(0, await prompt.RunAsync());
        Assert.Equal($"{json}\nk = {json}\n", prompt.Out.ToString());
        await cluster.RunAsync("ttl", "k");
    }

    [Theory]
    [MemberData(nameof(Values))]
    public async Task Export_and_import_preserve_it(string json)
    {
        await using var from = await ApiCluster.StartAsync();
        from.Put("k", Encoding.UTF8.GetBytes(json), Value.Json);
        var exported = Encoding.UTF8.GetString((await from.RunAsync("export")).Bytes);
        var type = json[0] == '"' ? ",\"contentType\":\"application/json\"" : "";
        Assert.Equal($"{{\"key\":\"k\",\"value\":{json}{type}}}\n", exported);
        await using var to = await ApiCluster.StartAsync();
        Assert.Equal(0, await to.Terminal(exported).RunAsync("import", "-"));
        Assert.Equal(json, Encoding.UTF8.GetString(to.Entries["k"].Bytes));
    }

    [Theory]
    [InlineData("utf-8", """{ "a": "ä" }""", """{ "a": "ä" }""")]
    [InlineData("utf-16", """{ "a": "ä" }""", """{ "a": "ä" }""")]
    [InlineData("utf-8", "// note\n{ \"a\": [1.50, \"ä//\",], /* b */ }", """{"a":[1.50,"ä//"]}""")]
    public async Task A_file_with_a_byte_order_mark_comments_or_trailing_commas_is_stored_as_standard_JSON(
        string encoding, string text, string stored)
    {
        await using var cluster = await ApiCluster.StartAsync();
        await File.WriteAllTextAsync(cluster.PathOf("in"), text, Encoding.GetEncoding(encoding));
        await cluster.RunAsync("set", "k", "@" + cluster.PathOf("in"), "--type", "application/json");
        Assert.Equal(stored, Encoding.UTF8.GetString(cluster.Entries["k"].Bytes));
        Assert.Equal(1, await cluster.Terminal().RunAsync("set", "k", "[1,]", "--type", "application/json"));
    }

    [Theory]
    [MemberData(nameof(Values))]
    public async Task Set_sends_it(string json)
    {
        await using var cluster = await ApiCluster.StartAsync();
        await cluster.RunAsync("set", "k", json, "--type", "application/json");
        Assert.Equal(json, Encoding.UTF8.GetString(cluster.Entries["k"].Bytes));
    }

    [Fact]
    public async Task Line_breaks_between_its_tokens_are_blanks_where_a_line_is_an_object()
    {
        await using var cluster = await ApiCluster.StartAsync();
        cluster.Put("k", "{\n\"a\":\n1}"u8.ToArray(), Value.Json);
        string[][] commands =
            [["get", "k", "--json"], ["mget", "k", "--json"], ["watch", "--snapshot", "--count", "1", "--json"]];
        foreach (var command in commands)
        {
            var line = (await cluster.RunAsync(command)).Out.ToString().TrimEnd('\n');
            Assert.DoesNotContain('\n', line);
            var value = JsonElement.Parse(line).GetProperty("value");
            Assert.Equal("{ \"a\": 1}", value.GetRawText());
        }
        Assert.Equal("{\n\"a\":\n1}", (await cluster.RunAsync("get", "k")).Out.ToString());
    }
}
