using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Store;

public class KeyTests
{
    [Theory]
    [InlineData("plain", "/plain")]
    [InlineData("a/b.c:d", "/a%2Fb.c%3Ad")]
    [InlineData("a/../b", "/_/key?name=a%2F..%2Fb")]
    [InlineData("/a", "/_/key?name=%2Fa")]
    [InlineData("a//b", "/_/key?name=a%2F%2Fb")]
    [InlineData("a/", "/_/key?name=a%2F")]
    [InlineData("a\\b", "/_/key?name=a%5Cb")]
    [InlineData("a;b", "/_/key?name=a%3Bb")]
    [InlineData("%2F", "/_/key?name=%252F")]
    [InlineData(" ", "/_/key?name=%20")]
    [InlineData("😀", "/_/key?name=%F0%9F%98%80")]
    [InlineData(".", "/_/key?name=.")]
    [InlineData("..", "/_/key?name=..")]
    [InlineData("a?b#c", "/_/key?name=a%3Fb%23c")]
    [InlineData("+", "/_/key?name=%2B")]
    [InlineData("a\0b", "/_/key?name=a%00b")]
    public async Task A_key_arrives_exactly_as_it_was_written(string key, string target)
    {
        await using var cluster = await ApiCluster.StartAsync();
        await cluster.Terminal().RunAsync("get", "--", key);
        Assert.StartsWith(target, cluster.A.Requests.Single().Target, StringComparison.Ordinal);
        Assert.Equal(key, Uri.UnescapeDataString(target[(target.IndexOf('=') + 1)..].TrimStart('/')));
    }

    [Fact]
    public async Task A_key_over_the_limit_is_rejected_without_a_request()
    {
        await using var cluster = await ApiCluster.StartAsync();
        Assert.Equal(1, await cluster.Terminal().RunAsync("set", new string('k', Limits.KeyBytes + 1), "v"));
        Assert.Empty(cluster.A.Requests);
    }

    [Theory]
    [InlineData("example.org:3000", "http://example.org:3000")]
    [InlineData("http://example.org", "http://example.org")]
    [InlineData("https://[::1]:3000/", "https://[::1]:3000")]
    [InlineData("http://user:secret@example.org", "http://example.org")]
    [InlineData("D", null)]
    [InlineData("http://example.org/path", null)]
    [InlineData("ftp://example.org", null)]
    public void A_server_is_named_by_its_address(string text, string? address) =>
        Assert.Equal(address, Server.FromAddress(text)?.Address);
}
