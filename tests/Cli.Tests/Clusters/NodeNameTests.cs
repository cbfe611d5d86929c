using OrleansKv.Cli.Clusters;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Clusters;

/// <summary>Nodes are called by their letters or by their hosts.</summary>
/// <remarks>docs/cli.md, Clusters elsewhere.</remarks>
public class NodeNameTests
{
    private static readonly Server[] Known =
    [
        new("A", "http://kv-0.kv:3000"), new("B", "http://kv-1.kv:3000"), new("C", "http://b.example.com:3000"),
        new("D", "http://kv.one.example:3000"), new("E", "http://kv.two.example:3000"),
        new("F", "http://10.0.0.1:3000"), new("G", "http://10.0.0.1:3001"), new("H", "http://127.0.0.1:3000"),
        new("I", "http://x.example.com:3000"),
    ];

    [Theory]
    [InlineData("a", "A")]
    [InlineData("kv-0", "A")]
    [InlineData("KV-1.kv", "B")]
    [InlineData("http://kv-1.kv:3000/", "B")]
    [InlineData("b", "B")] // a letter wins
    [InlineData("b.example.com", "C")]
    [InlineData("x", null)] // not node I
    [InlineData("kv", null)] // two nodes
    [InlineData("kv.two.example", "E")]
    [InlineData("10.0.0.1", null)] // two nodes
    [InlineData("127.0.0.1", "H")]
    [InlineData("127", null)]
    [InlineData("kv-2", null)]
    public void A_node_is_found_by_what_only_it_is_called(string name, string? node) =>
        Assert.Equal(node, ServerNames.Find(Known, name)?.Name);

    [Fact]
    public async Task Commands_take_the_host_of_a_node()
    {
        await using var cluster = await ApiCluster.StartAsync(2);
        var file = cluster.PathOf("cluster.json");
        var port = new Uri(cluster.B.Address).Port;
        var text = (await File.ReadAllTextAsync(file)).Replace($"127.0.0.1:{port}", $"localhost:{port}");
        await File.WriteAllTextAsync(file, text);
        await cluster.RunAsync("set", "k", "v", "--server", "localhost");
        Assert.Equal("/k", Assert.Single(cluster.B.Requests).Target);
        Assert.Empty(cluster.A.Requests);
        var status = cluster.Terminal();
        Assert.Equal(0, await status.RetryAsync("status", "localhost"));
        Assert.Contains($"http://localhost:{port}", $"{status.Out}", StringComparison.Ordinal);
        Assert.DoesNotContain(cluster.A.Address, $"{status.Out}", StringComparison.Ordinal);
    }
}
