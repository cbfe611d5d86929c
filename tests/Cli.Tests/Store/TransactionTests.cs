using System.Text;
using OrleansKv.Cli.Editing;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Store;

/// <summary>docs/transactions.md, With kv.</summary>
public sealed class TransactionTests : IAsyncLifetime
{
    private const string Create = """
        {"if": [{"key": "é", "ifNoneMatch": "*"}],
         "then": [{"op": "put", "key": "é", "value": [1]}, {"op": "increment", "key": "n", "by": 2},
                  {"op": "delete", "key": "none"}],
         "else": [{"op": "get", "key": "é"}]}
        """;

    private const string Created = "é: created, revision 1\nn: value 2, revision 1\nnone: no such key\n";

    private ApiCluster _cluster = null!;

    public async Task InitializeAsync() => _cluster = await ApiCluster.StartAsync();

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [InlineData("utf-8"), InlineData("utf-16"), InlineData("utf-16BE")]
    public async Task A_file_is_read_as_editors_save_it(string encoding)
    {
        var saved = "// a comment\r\n" + Create.Replace("\n", "\r\n").Replace("\"none\"}", "\"none\"},");
        await File.WriteAllTextAsync(_cluster.PathOf("t.json"), saved, Encoding.GetEncoding(encoding));
        Assert.Equal(Created, $"{(await _cluster.RunAsync("txn", _cluster.PathOf("t.json"))).Out}");
    }

    [Fact]
    public async Task A_failed_comparison_shows_the_second_list_and_ends_with_3()
    {
        await _cluster.RunAsync("txn", Create);
        var terminal = _cluster.Terminal(Create);
        Assert.Equal(3, await terminal.RunAsync("txn"));
        Assert.Equal("é = [1]  (revision 1)\n", $"{terminal.Out}");
        Assert.Contains("A comparison failed", $"{terminal.Error}");
    }

    [Fact]
    public async Task At_the_prompt_it_may_span_lines_and_is_not_kept_in_the_history()
    {
        var terminal = _cluster.Terminal($"TXN {Create}\nGET n\n");
        Assert.Equal(0, await terminal.RunAsync());
        Assert.Equal(Created + "2\n", $"{terminal.Out}");
        Assert.Null(History.Kept("TXN {}"));
    }

    [Theory]
    [InlineData("", "The transaction is not JSON")]
    [InlineData("{\n  then: []}", "is an invalid start of a property name. Expected a '\"' (line 2, byte 3).")]
    [InlineData("[1]", "not an object")]
    [InlineData("""{"then": [7, {"op": "\ud83d"}], "if": 1}""", "is not an array")]
    [InlineData("""{"then": [{"op": "put", "key": "a", "value": 1}, {"op": "put", "key": "b"}]}""", "then[1]: A put")]
    public async Task Other_input_is_wrong_usage_and_changes_nothing(string input, string why)
    {
        var terminal = _cluster.Terminal(input);
        Assert.Equal(1, await terminal.RunAsync("txn", "-"));
        Assert.Contains(why, $"{terminal.Error}");
        Assert.Empty(await _cluster.ListAsync());
    }

    [Fact]
    public async Task After_a_lost_answer_a_failed_comparison_leaves_the_outcome_unknown()
    {
        await _cluster.RunAsync("txn", Create);
        var requests = 0;
        _cluster.Fault = context =>
        {
            if (++requests == 1) context.Abort();
            return Task.FromResult(requests == 1);
        };
        Assert.Equal(5, await _cluster.Terminal(Create).RunAsync("txn"));
    }

    [Theory]
    [InlineData("delete", 5), InlineData("get", 3)]
    public async Task After_a_lost_answer_an_outdated_revision_is_final_only_if_else_cannot_write(string op, int exit)
    {
        await _cluster.SetAsync("a", Value.FromText("old"));
        await _cluster.SetAsync("a", Value.FromText("new"));
        var requests = 0;
        _cluster.Fault = context =>
        {
            if (++requests == 1) context.Abort();
            return Task.FromResult(requests == 1);
        };
        var terminal = _cluster.Terminal($$"""
            {"if": [{"key": "a", "ifMatch": "1"}],
             "then": [{"op": "delete", "key": "a"}], "else": [{"op": "{{op}}", "key": "b"}]}
            """);
        Assert.Equal(exit, await terminal.RunAsync("txn"));
    }

    [Theory]
    [InlineData("b", "*", "'b' does not exist.")]
    [InlineData("a", "7", "'a' exists at revision 1.")]
    [InlineData("a", "value:off", "'a' has another value.")]
    [InlineData("a", "value:on", "'a' is a JSON string, whose quotes are compared too: write value:%22on%22.")]
    public async Task The_comparison_that_fails_is_named(string key, string match, string why)
    {
        await _cluster.SetAsync("a", new("\"on\""u8.ToArray(), Value.Json));
        var terminal = _cluster.Terminal($$"""
            {"if": [{"key": "a", "ifMatch": "value:%22on%22"}, {"key": "{{key}}", "ifMatch": "{{match}}"}],
             "then": [{"op": "delete", "key": "a"}]}
            """);
        Assert.Equal(3, await terminal.RunAsync("txn"));
        Assert.EndsWith($"if[1] fails: {why}\n", $"{terminal.Error}");
    }
}
