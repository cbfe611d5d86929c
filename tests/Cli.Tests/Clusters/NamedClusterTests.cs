using System.Text.Json;
using OrleansKv.Cli.Clusters;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Clusters;

/// <summary>docs/cli.md, Clusters elsewhere.</summary>
public sealed class NamedClusterTests : IAsyncLifetime
{
    private readonly TempFolder _user = new();
    private ApiCluster _here = null!;
    private ApiCluster _prod = null!;
    private ApiCluster _test = null!;

    public async Task InitializeAsync()
    {
        _here = await ApiCluster.StartAsync(2);
        (_prod, _test) = (await ApiCluster.StartAsync(), await ApiCluster.StartAsync());
        await OkAsync("context", "add", "prod", _prod.A.Address);
        await OkAsync("context", "add", "test", _test.A.Address);
        await OkAsync("set", "who", "here");
        await OkAsync("set", "who", "prod", "--context", "prod");
        await OkAsync("--context", "test", "set", "who", "test");
    }

    public async Task DisposeAsync()
    {
        await _here.DisposeAsync();
        await _prod.DisposeAsync();
        await _test.DisposeAsync();
        _user.Dispose();
    }

    [Fact]
    public async Task A_context_with_one_server_finds_the_others_when_that_is_down_unless_it_is_fixed()
    {
        _here.Listed = [.. _here.Servers.Select(server =>
            new NodeStatus(server.Name, "up", true, new Uri(server.Address).Authority, 0, true, 0, 0, 0))];
        await OkAsync("context", "add", "one", _here.A.Address);
        await OkAsync("context", "add", "only", _here.A.Address, "--fixed");
        // The status is given a second, which a loaded machine may miss; the next command asks again.
        await Poll.UntilAsync("the nodes are saved", async () =>
            await OkAsync("get", "who", "--context", "one") == "here" && Saved().Contains("\"B\""));
        await _here.A.GoDownAsync();

        Assert.Equal("here", await OkAsync("get", "who", "--context", "one", "--timeout", "60"));
        await RunAsync(4, [], "", "get", "who", "--context", "only", "--timeout", "0.2");
        await RunAsync(4, [], "", "get", "who", "--context", "one", "--server", _here.A.Address, "--timeout", "0.2");

        string Saved() => ContextServers.PathOf([_here.A.Server], _ => _user.Path) is var path && File.Exists(path)
            ? File.ReadAllText(path)
            : "";
    }

    [Fact]
    public async Task The_nearest_choice_of_a_cluster_wins()
    {
        Assert.Equal("here", await OkAsync("get", "who"));
        await OkAsync("context", "use", "prod");
        Assert.Equal("prod", await OkAsync("get", "who"));
        var variables = new Dictionary<string, string?> { ["KV_CONTEXT"] = "test" };
        Assert.Equal("test", await OkAsync(variables, "get", "who"));
        variables["KV_SERVERS"] = $"{_prod.A.Address}, {_prod.A.Address}";
        Assert.Equal("prod", await OkAsync(variables, "get", "who"));
        Assert.Equal("test", await OkAsync(variables, "get", "who", "--context", "test"));
        Assert.Equal("here", await OkAsync(variables, "get", "who", "--context", "local"));
        Assert.Equal("here", await OkAsync(variables, "get", "who", "--server", "B"));
        await OkAsync("context", "use", "local");
        Assert.Equal("here", await OkAsync("get", "who"));
    }

    [Fact]
    public async Task The_status_and_the_prompt_are_those_of_the_context()
    {
        await OkAsync("context", "use", "prod");
        var status = JsonElement.Parse(await OkAsync("status", "--json"));
        Assert.Equal(_prod.A.Address, status.EnumerateArray().Single().GetProperty("url").GetString());
        Assert.Equal("prod", await OkAsync([], [], "GET who\n"));
        var local = JsonElement.Parse(await OkAsync("server", "status", "--json"));
        Assert.Equal(2, local.GetArrayLength());
        await RefusedAsync("the context 'prod' is in use", "status", "A");
    }

    [Fact]
    public async Task A_command_that_stops_nodes_says_that_it_is_about_this_machine()
    {
        Assert.Empty((await RunAsync(0, [], "", "server", "stop", "all")).Error.ToString());
        await OkAsync("context", "use", "prod");
        var stopped = await RunAsync(0, [], "", "server", "stop", "all");
        Assert.Contains("the nodes on this machine", stopped.Error.ToString(), StringComparison.Ordinal);
        await RefusedAsync("omit --context", "--context", "prod", "down");
        await RefusedAsync("omit --server", "--server", "A", "down");
    }

    /// <summary>One that was ignored there would let a command change another cluster.</summary>
    [Fact]
    public async Task Options_may_come_before_the_command()
    {
        Assert.Equal("prod", await OkAsync("--server", _prod.A.Address, "get", "who"));
        Assert.Equal("prod", await OkAsync("-s", _prod.A.Address, "--timeout", "20", "get", "who"));
        Assert.StartsWith("{", await OkAsync("--json", "get", "who"), StringComparison.Ordinal);
        await OkAsync("--server", _test.A.Address, "clear", "--yes");
        Assert.Equal("here", await OkAsync("get", "who"));
        await RefusedAsync("token file cannot be read", "--token-file", _user["absent"], "get", "who");
        await RefusedAsync("'list' has no option --timeout", "--timeout", "3", "context", "list");
    }

    [Fact]
    public async Task Nodes_that_systemd_runs_are_not_started_or_stopped_by_kv()
    {
        var service = new Dictionary<string, string?> { ["KV_SERVICE"] = "orleanskv" };
        foreach (var command in new[] { "server start A", "server stop A", "server run A", "down", "restart" })
        {
            var refused = await RunAsync(1, service, "", command.Split(' '));
            Assert.Contains("systemctl start orleanskv", refused.Error.ToString(), StringComparison.Ordinal);
        }
        Assert.Equal("here", await OkAsync(service, "get", "who"));
    }

    [Fact]
    public async Task The_file_holds_the_name_of_the_token_file_and_is_private()
    {
        await File.WriteAllTextAsync(_user["token"], "okv_secret");
        await OkAsync("context", "add", "safe", "https://kv.example:3000", "--token-file", _user["token"]);
        var file = Path.Combine(_user.Path, "orleanskv", "contexts.json");
        var text = await File.ReadAllTextAsync(file);
        Assert.Contains(_user["token"], text, StringComparison.Ordinal);
        Assert.DoesNotContain("okv_secret", text, StringComparison.Ordinal);
        if (!OperatingSystem.IsWindows())
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));
    }

    [Fact]
    public async Task The_token_of_a_context_is_for_its_own_servers_only()
    {
        await File.WriteAllTextAsync(_user["token"], "okv_secret");
        await OkAsync(
            "context", "add", "safe", "https://a.example:3000,https://b.example:443", "--token-file", _user["token"]);
        await OkAsync("context", "use", "safe");
        Assert.Equal("okv_secret", TokenFor());
        Assert.Equal("okv_secret", TokenFor("b.example"));
        Assert.Equal("okv_secret", TokenFor("https://a.example:3000"));
        Assert.Null(TokenFor("https://c.example:3000"));
        Assert.Null(TokenFor("https://a.example:3000", "https://c.example:3000"));
        Assert.Null(TokenFor("B"));
    }

    [Fact]
    public async Task What_cannot_be_a_context_is_refused()
    {
        await RefusedAsync("always means the nodes on this machine", "context", "add", "local", "a:1");
        await RefusedAsync("cannot be a name", "context", "add", "a b", "a:1");
        await RefusedAsync("already a context", "context", "add", "prod", "a:1");
        await RefusedAsync("'nowhere' is not the address of a server", "context", "add", "x", "a:1,nowhere");
        await RefusedAsync("at least one server", "context", "add", "x", ",");
        await RefusedAsync("A URL with a password", "context", "add", "x", "https://me:secret@a:1");
        await RefusedAsync("There is no file", "context", "add", "x", "https://a:1", "--ca", _user["absent"]);
        await RefusedAsync("only over TLS", "context", "add", "x", "http://a:1", "--token-file", _user["absent"]);
        await RefusedAsync("There is no context 'x': use local, prod, test", "get", "who", "--context", "x");
        await RefusedAsync(
            $"has no server 'B': use {_prod.A.Address[7..]}", "get", "who", "--context", "prod", "--server", "B");
    }

    [Fact]
    public async Task The_context_in_use_is_marked_and_removing_it_returns_to_this_machine()
    {
        await OkAsync("context", "use", "test");
        Assert.Equal(
            $"  local  the nodes on this machine\n  prod   {_prod.A.Address}\n* test   {_test.A.Address}",
            await OkAsync("context", "list"));
        await OkAsync("context", "remove", "test");
        Assert.StartsWith("* local", await OkAsync("context"), StringComparison.Ordinal);
    }

    private string? TokenFor(params string[] servers)
    {
        var access = Target.Of(Terminal().Terminal, new(servers)).Home.Access;
        return access.TokenFile?.Token ?? access.Token;
    }

    private Task<string> OkAsync(params string[] arguments) => OkAsync([], arguments);

    private Task<string> OkAsync(Dictionary<string, string?> variables, params string[] arguments) =>
        OkAsync(variables, arguments, "");

    private async Task<string> OkAsync(Dictionary<string, string?> variables, string[] arguments, string input) =>
        (await RunAsync(0, variables, input, arguments)).Out.ToString().TrimEnd('\n');

    private async Task RefusedAsync(string why, params string[] arguments) =>
        Assert.Contains(why, (await RunAsync(1, [], "", arguments)).Error.ToString(), StringComparison.Ordinal);

    private async Task<FakeTerminal> RunAsync(
        int code, Dictionary<string, string?> variables, string input, params string[] arguments)
    {
        var terminal = Terminal(input);
        foreach (var (name, value) in variables) terminal.Environment[name] = value;
        var ended = await (arguments.Contains("status")
            ? terminal.RetryAsync(arguments)
            : terminal.RunAsync(arguments));
        Assert.True(ended == code, $"{string.Join(' ', arguments)}: exit {ended}: {terminal.Error}{terminal.Out}");
        return terminal;
    }

    private FakeTerminal Terminal(string input = "")
    {
        var terminal = _here.Terminal(input);
        terminal.Environment["XDG_CONFIG_HOME"] = terminal.Environment["XDG_STATE_HOME"] = _user.Path;
        return terminal;
    }
}
