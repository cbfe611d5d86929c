using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Commands;

/// <summary>docs/cli.md, Keys and values: an option is never taken for a key, a prefix or a file.</summary>
public sealed class OptionsAsDataTests : IAsyncLifetime
{
    private ApiCluster _cluster = null!;

    public async Task InitializeAsync() => _cluster = await ApiCluster.StartAsync();

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [InlineData("mset a 1 --ttl 60", "no option --ttl for 'kv mset'")]
    [InlineData("mset cfg new --if-revision 1", "put '--' before it")]
    [InlineData("mset a 1 --aplication shop", "no option --aplication")]
    [InlineData("set --aplication=shop v", "no option --aplication for")]
    [InlineData("export --dry-run", "no option --dry-run")]
    [InlineData("backup -f", "no option -f")]
    [InlineData("ls -l", "no option -l")]
    [InlineData("ls -l users/", "no option -l")]
    [InlineData("find -i name", "no option -i")]
    [InlineData("del -r", "no option -r")]
    [InlineData("mget a --raw", "no option --raw")]
    [InlineData("token revoke --all", "no option --all for 'kv token revoke'")]
    [InlineData("lock -n -- true", "those of the command follow '--'")]
    [InlineData("del --prefix --json --yes", "write --prefix=--json")]
    [InlineData("keys --from -x", "write --from=-x")]
    [InlineData("--application --json set k v", "--application needs a value")]
    [InlineData("set k --yes", "put '--' before it"), InlineData("push q/ --stdin", "no option --stdin")]
    [InlineData("mset k --ttl=60 l 1", "no option --ttl"), InlineData("mset m 1 EX 10", "no option EX")]
    [InlineData("set k v --if-value -x", "write --if-value=-x")]
    [InlineData("keys --count --reverse", "not both"), InlineData("watch --count 0", "from 1")]
    public async Task A_word_that_is_spelled_like_an_option_is_refused(string words, string said)
    {
        var terminal = _cluster.Terminal();
        Assert.Equal(ExitCode.Usage, await terminal.RunAsync(words.Split(' ')));
        Assert.Contains(said, $"{terminal.Error}");
        Assert.Equal(0, _cluster.Changes);
    }

    [Theory]
    [InlineData("mset -5 -1 -Nx3f --a/b", "-5=-1 -Nx3f=--a/b")]
    [InlineData("mset - 1 --- 2 --a/b 3", "-=1 ---=2 --a/b=3")]
    [InlineData("mset a 1 -- --ttl --json EX 1", "--ttl=--json EX=1 a=1")]
    [InlineData("set k -- --yes", "k=--yes"), InlineData("mset ex 1 type a ttl 2", "ex=1 ttl=2 type=a")]
    public async Task Other_keys_and_values_are_stored(string words, string stored)
    {
        Assert.Equal("", $"{(await _cluster.RunAsync(words.Split(' '))).Error}");
        Assert.Equal(stored, await StoredAsync());
    }

    [Fact]
    public async Task The_value_of_an_option_may_be_spelled_like_one_after_an_equals_sign()
    {
        await _cluster.RunAsync("mset", "--", "--old", "-x", "k", "-x");
        await _cluster.RunAsync("del", "--prefix=--old", "--yes");
        await _cluster.RunAsync("set", "k", "new", "--if-value=-x");
        Assert.Equal("k=new", await StoredAsync());
    }

    [Theory]
    [InlineData("MSET a 1 --ttl 60", 1, "", "put it in quotes")]
    [InlineData("LS -l", 1, "", "no option -l")]
    [InlineData("MSET '--ttl' '--json' -5 '-x'", 0, "--ttl=--json -5=-x", "")]
    [InlineData("SET k --yes", 1, "", "put it in quotes")]
    [InlineData("MSET m 1 EX 10", 1, "", "no option EX"), InlineData("MSET m 1 px 10 # why", 1, "", "comment")]
    [InlineData("MSET m 1 type text/html", 1, "", "no option type")]
    [InlineData("MSET m 1 'EX' 10", 0, "EX=10 m=1", ""), InlineData("EXIT", 0, "", "")]
    [InlineData("SET k v EX 10 EX 20", 1, "", "given twice"), InlineData("", 1, "", "no script")]
    public async Task The_prompt_takes_such_a_key_only_in_quotes(string line, int code, string stored, string said)
    {
        var terminal = _cluster.Terminal(line);
        Assert.Equal((code, stored), (await terminal.RunAsync(), await StoredAsync()));
        Assert.Contains(said, $"{terminal.Error}");
    }

    private async Task<string> StoredAsync() => string.Join(' ', (await _cluster.ListAsync())
        .Select(listed => $"{listed.Key.Text}={Print.Value(listed.Entry.Value)}"));
}
