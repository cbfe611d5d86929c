using System.Text.Json;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Commands;

/// <summary>Ordinary commands work, and the error for a common mistake says where it is and what works.</summary>
public sealed class CommonMistakeTests : IAsyncLifetime
{
    private ApiCluster _cluster = null!;

    public async Task InitializeAsync() => _cluster = await ApiCluster.StartAsync();

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [InlineData("set k -", true), InlineData("upd k -", true), InlineData("append k -", true)]
    [InlineData("push q/ -", true), InlineData("mset a 1 k -", true), InlineData("set k /dev/stdin", true)]
    [InlineData("set k -- -", false), InlineData("set - v", false), InlineData("set k @-", false)]
    public async Task A_dash_as_a_value_is_refused_with_the_form_for_standard_input(string words, bool isRefused)
    {
        var said = await RunAsync(isRefused ? 1 : 0, words, "report\n");
        Assert.Equal((isRefused, isRefused ? 0 : 1), (said.Contains("write @-"), _cluster.Changes));
    }

    [Theory]
    [InlineData("application/vnd.orleanskv.hash+json"), InlineData("application/ld+json")]
    public async Task An_update_refuses_a_value_that_does_not_fit_the_media_type(string type)
    {
        await _cluster.RunAsync("set", "k", "{}", "--type", type);
        Assert.Contains("unless you give another with --type", await RunAsync(1, "upd k hello"));
        Assert.Equal(1, _cluster.Changes);
    }

    [Theory]
    [InlineData("set k @-"), InlineData("append k @-"), InlineData("push q/ @-")]
    [InlineData("del k --if-value @-"), InlineData("mset a 1 k @-")]
    public async Task Empty_standard_input_is_not_a_value(string words)
    {
        Assert.Contains("Standard input is empty", await RunAsync(1, words));
        Assert.Equal(0, _cluster.Changes);
        await _cluster.RunAsync("set", "k", "");
        Assert.Empty(_cluster.Entries["k"].Bytes);
    }

    [Theory]
    [InlineData("set beta --if-absent true", "beta=true")]
    [InlineData("set beta --json False", "beta=False")]
    [InlineData("set --if-absent true --json false", "true=false")]
    [InlineData("mset a 1 beta --json true", "a=1 beta=true")]
    [InlineData("set beta on --if-absent true", "beta=on")]
    [InlineData("set beta --if-absent false on", "beta=on")]
    public async Task True_or_false_after_a_switch_is_data_if_the_command_needs_it(string words, string stored)
    {
        await RunAsync(0, words);
        Assert.Equal(stored, string.Join(' ', (await _cluster.ListAsync())
            .Select(listed => $"{listed.Key.Text}={Print.Value(listed.Entry.Value)}")));
    }

    [Fact]
    public async Task A_switch_before_false_as_the_value_is_on()
    {
        await RunAsync(0, "set beta old");
        await RunAsync(ExitCode.ConditionFailed, "set beta --if-absent false");
        await RunAsync(0, "set beta new --if-absent false");
    }

    [Theory]
    [InlineData("help", "--help"), InlineData("help set", "set --help"), InlineData("HELP SET", "set --help")]
    [InlineData("help set k -- v", "set --help"), InlineData("help token create", "token create --help")]
    [InlineData("token help create", "token create --help"), InlineData("--json help get", "get --help")]
    public async Task Help_is_also_a_command(string words, string same) => Assert.Equal(
        $"{(await _cluster.RunAsync(same.Split(' '))).Out}", $"{(await _cluster.RunAsync(words.Split(' '))).Out}");

    [Theory]
    [InlineData("set k", "is missing <value>. A value is text, @file, or @- for standard input.")]
    [InlineData("push q/", "@-"), InlineData("mset k", "@-"), InlineData("touch k", "is missing <seconds>")]
    [InlineData("set k --if-absent true --json false", "is missing <value>")]
    [InlineData("backup --force false", "is missing <file>")]
    [InlineData("help put", "use 'kv set key value'"), InlineData("man set", "'man' is not a command")]
    [InlineData("set k v EX 60", "Write --ttl 60."), InlineData("set k v px 1500", "write --ttl 1.5")]
    [InlineData("set k v NX", "Write --if-absent."), InlineData("set k two words", "needs quotes")]
    [InlineData("get a b", "kv mget"), InlineData("del a b", "for each key"), InlineData("export a b", "--prefix")]
    [InlineData("incr n 1.5", "not an integer"), InlineData("keys --limit 1.5", "not an integer")]
    [InlineData("decr n 9223372036854775808", "out of range")]
    public async Task A_wrong_command_line_names_the_form_that_works(string words, string said)
    {
        Assert.Contains(said, await RunAsync(1, words));
        Assert.Equal(0, _cluster.Changes);
    }

    [Theory]
    [InlineData("SET a 1 PX 5000", "write EX 5,"), InlineData("SET a 1 KEEPTTL", "use UPD")]
    [InlineData("SET a 1 --ttl 60", "with EX 60"), InlineData("SET a --ttl 60", "with EX 60")]
    [InlineData("PUSH q/ 1 --ttl=60", "with EX 60"), InlineData("SET a 1 --if-absent", "with NX")]
    [InlineData("SET a 1 TTL 60", "write EX 60"), InlineData("SET a 1 EXAT 1", "seconds from now")]
    [InlineData("SET a 1 EX", "write EX seconds"), InlineData("SET a 1 NX XX", "cannot be combined")]
    [InlineData("SET a 1 GET EX 60", "TXN")]
    [InlineData("SET a 1 GET", "TXN"), InlineData("UPD a 1 NX", "UPD has no option NX")]
    [InlineData("DEL a b", "one DEL for each"), InlineData("DEL --prefix a", "kv del --help")]
    [InlineData("DEL a EX 5", "DEL has no option EX"), InlineData("GET a --raw", "GET key > file")]
    public async Task The_prompt_names_the_form_that_works_instead_of_advising_quotes(string line, string advice)
    {
        var said = await RunAsync(1, "", line);
        Assert.Contains(advice, said);
        Assert.DoesNotContain("quotes", said);
        Assert.Equal(0, _cluster.Changes);
    }

    [Theory]
    [InlineData("SET c \"three", 1), InlineData("FROB", 1), InlineData("GET none", 2), InlineData("MGET a none", 2)]
    [InlineData("SET a 2 NX", 3), InlineData("INCR a", 1), InlineData("SET c {\n\"x\": 1\n} EX", 1)]
    public async Task Every_error_in_a_script_has_its_line(string command, int code)
    {
        var script = $"# a comment\nSET a [1,\n2]\n\n{command}\nSET z 1\n";
        Assert.StartsWith("Line 5: ", await RunAsync(code, "", script));
        using var error = JsonDocument.Parse(await RunAsync(code, "--json", script));
        Assert.Equal(5, error.RootElement.GetProperty("line").GetInt32());
    }

    [Theory]
    [InlineData("41\n", "a trailing newline: store it as 41."), InlineData("\"5\"", "quotes: store it as 5.")]
    [InlineData("0042", "leading zeros: store it as 42."), InlineData("+7", "a plus sign")]
    [InlineData("\uFEFF 7\r\n", "a byte order mark and a trailing newline and white space")]
    [InlineData("4\01\0", "an encoding other than UTF-8"), InlineData("-0", "a minus sign before 0")]
    [InlineData("1.0", "a decimal point"), InlineData("1,000", "a separator"), InlineData("", "is empty")]
    [InlineData("9223372036854775808", "does not fit in 64 bits")]
    public async Task A_failed_increment_names_what_is_wrong_with_the_value(string value, string cause)
    {
        await _cluster.SetAsync("n", Value.FromText(value));
        Assert.Contains(cause, (await RunAsync(1, "incr n")).Split("nothing was changed.")[1]);
    }

    [Theory]
    [InlineData("txn"), InlineData("set k @- --type application/json")]
    public async Task YAML_in_place_of_JSON_is_recognized(string words) =>
        Assert.Contains("looks like YAML", await RunAsync(1, words, "then:\n  - op: get\n"));

    private async Task<string> RunAsync(int code, string words, string input = "")
    {
        var terminal = _cluster.Terminal(input);
        var actual = await terminal.RunAsync(words.Split(' ', StringSplitOptions.RemoveEmptyEntries));
        Assert.True(code == actual, $"exit {actual}: {terminal.Error}");
        return $"{terminal.Error}";
    }
}
