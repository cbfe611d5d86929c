using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Http;

/// <summary>docs/proxy.md, What the clients do.</summary>
public class ProxyTests
{
    private const int Limit = 1000;

    /// <summary>Fits the limit, but not with the escapes that a batch needs.</summary>
    private static readonly string Quotes = new('"', 600);

    private static readonly string TooLarge = new('x', Limit + 1);

    [Fact]
    public async Task A_value_above_the_limit_of_a_proxy_is_sent_once_and_the_limit_is_named()
    {
        await using var cluster = await BehindProxyAsync();
        Assert.Contains("1,001 bytes exceed the proxy's limit", await RefusedAsync(cluster, "set", "k", TooLarge));
        Assert.Equal(1, cluster.Changes);
    }

    [Theory]
    [InlineData("mset")]
    [InlineData("import")]
    public async Task Many_values_go_in_smaller_requests_and_only_one_above_the_limit_is_refused(string command)
    {
        await using var cluster = await BehindProxyAsync();
        var file = cluster.PathOf("a.env");
        await File.WriteAllTextAsync(file, $"a='{Quotes}'\nb={TooLarge}\nc='{Quotes}'\n");
        string[] words = command == "mset" ? ["a", Quotes, "b", TooLarge, "c", Quotes] : [file];
        Assert.Contains("client_max_body_size", await RefusedAsync(cluster, [command, .. words]));
        Assert.Equal(["a", "c"], (await cluster.ListAsync()).Select(listed => listed.Key.Text));
    }

    [Fact]
    public async Task A_restore_goes_in_smaller_requests_and_resumes_when_the_limit_is_raised()
    {
        await using var source = await ApiCluster.StartAsync();
        await source.RunAsync("mset", "a", Quotes, "b", Quotes, "c", Quotes);
        await source.RunAsync("backup", source.PathOf("small"));
        await source.RunAsync("set", "d", TooLarge);
        await source.RunAsync("backup", source.PathOf("large"));
        await using var cluster = await BehindProxyAsync();
        Assert.Contains("Restored 3 of 3", $"{(await cluster.RunAsync("restore", source.PathOf("small"))).Error}");
        await using var other = await BehindProxyAsync();
        Assert.Contains("'d' cannot be restored", await RefusedAsync(other, "restore", source.PathOf("large")));
        other.Fault = _ => Task.FromResult(false);
        Assert.Contains("Restored 4 of 4", $"{(await other.RunAsync("restore", source.PathOf("large"))).Error}");
    }

    [Theory]
    [InlineData("get k --server http://127.0.0.1:1/kv", "has a path")]
    [InlineData("get k --server 127.0.0.1:1/kv?token=secret", "has a path")]
    [InlineData("status --server http://me:secret@127.0.0.1:1/kv", "use http://127.0.0.1:1.")]
    [InlineData("get k --server redis://:secret@127.0.0.1:1", "'redis://***@127.0.0.1:1' is not the address")]
    [InlineData("get k --server http://me:a/@secret@127.0.0.1:1", "is not the address")]
    [InlineData("context add x http://me:secret,1@127.0.0.1:1", "is not the address")]
    [InlineData("get k http://me:secret@127.0.0.1:1", "http://***@127.0.0.1:1")]
    public async Task A_wrong_address_is_explained_without_its_password(string words, string said)
    {
        var terminal = new FakeTerminal();
        Assert.Equal(1, await terminal.RunAsync(words.Split(' ')));
        Assert.Contains(said, $"{terminal.Error}");
        Assert.DoesNotContain("secret", $"{terminal.Error}");
    }

    [Fact]
    public async Task The_password_of_a_valid_address_is_refused()
    {
        await using var cluster = await BehindProxyAsync();
        var said = await RefusedAsync(
            cluster, "set", "k", "v", "--server", cluster.A.Address.Replace("//", "//me:secret@"));
        Assert.Contains("are not sent", said);
        Assert.DoesNotContain("secret", said);
        Assert.Equal(0, cluster.Changes);
    }

    private static async Task<string> RefusedAsync(ApiCluster cluster, params string[] words)
    {
        var terminal = cluster.Terminal();
        Assert.True(await terminal.RunAsync(words) == 1, $"{terminal.Error}");
        return $"{terminal.Error}";
    }

    private static async Task<ApiCluster> BehindProxyAsync()
    {
        var cluster = await ApiCluster.StartAsync();
        cluster.Fault = context =>
        {
            var isRefused = context.Request.ContentLength > Limit;
            if (isRefused) context.Response.StatusCode = 413;
            return Task.FromResult(isRefused);
        };
        return cluster;
    }
}
