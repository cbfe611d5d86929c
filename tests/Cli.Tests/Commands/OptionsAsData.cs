using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Commands;

/// <summary>docs/cli.md, Keys and values: an option is never taken for a key, a prefix or a file.</summary>
public sealed class OptionsAsData : IAsyncLifetime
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
    public async Task A_word_that_is_spelled_like_an_option_is_refused(string words, string said)
    {
        var terminal = _cluster.Terminal();
        Assert.Equal(ExitCode.Usage, await terminal.RunAsync(words.Split(' ')));
        Assert.Contains(said, $"{terminal.Error}");
        Assert.Equal(0, _cluster.Changes);
    }

    [Theory]
    [InlineData("mset -5 -x -Nx3f --other", "-5=-x -Nx3f=--other", "")]
    [InlineData("mset - 1 --- 2 --a/b 3", "-=1 ---=2 --a/b=3", "")]
    [InlineData("mset a 1 -- --ttl --json", "--ttl=--json a=1", "")]
    [InlineData("set k --dry-run", "k=--dry-run", "--dry-run is an option of kv")]
    [InlineData("mset k --ttl=60 l 1", "k=--ttl=60 l=1", "put '--' before it")]
    public async Task Other_keys_and_all_values_are_stored(string words, string stored, string warning)
    {
        var said = $"{(await _cluster.RunAsync(words.Split(' '))).Error}";
        Assert.Equal(stored, await StoredAsync());
        Assert.Equal(warning == "", said == "");
        Assert.Contains(warning, said);
    }

    [Fact]
    public async Task The_value_of_an_option_may_be_spelled_like_one_after_an_equals_sign()
    {
        await _cluster.RunAsync("mset", "--", "--old", "-x", "k", "-x");
        await _cluster.RunAsync("del", "--prefix=--old", "--yes");
        await _cluster.RunAsync("set", "k", "new", "--if-value", "-x");
        Assert.Equal("k=new", await StoredAsync());
    }

    [Theory]
    [InlineData("MSET a 1 --ttl 60", 1, "", "put it in quotes")]
    [InlineData("LS -l", 1, "", "no option -l")]
    [InlineData("MSET '--ttl' --json -5 -x", 0, "--ttl=--json -5=-x", "")]
    [InlineData("MSET a 1 EX 60", 0, "EX=60 a=1", "MSET has no options")]
    public async Task The_prompt_takes_such_a_key_only_in_quotes(string line, int code, string stored, string said)
    {
        var terminal = _cluster.Terminal(line);
        Assert.Equal((code, stored), (await terminal.RunAsync(), await StoredAsync()));
        Assert.Contains(said, $"{terminal.Error}");
    }

    private async Task<string> StoredAsync() => string.Join(' ', (await _cluster.ListAsync())
        .Select(listed => $"{listed.Key.Text}={Print.Value(listed.Entry.Value)}"));
}
