using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using OrleansKv.Cli.Local;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Local;

/// <summary>docs/cli.md, Nodes on this machine: status, of nodes here and anywhere.</summary>
public class StatusTests
{
    [Fact]
    public async Task Servers_are_named_by_their_addresses_and_need_no_home()
    {
        await using var cluster = await ApiCluster.StartAsync(2);
        var address = cluster.A.Address["http://".Length..];
        var elsewhere = new FakeTerminal { Environment = { ["KV_HOME"] = "/no/such/home" } };
        Assert.Equal(0, await elsewhere.RetryAsync("status", "--server", address));
        Assert.Contains("ready", elsewhere.Out.ToString(), StringComparison.Ordinal);
        Assert.Contains(cluster.A.Address, elsewhere.Out.ToString(), StringComparison.Ordinal);
        var json = new FakeTerminal { Environment = { ["KV_HOME"] = "/no/such/home" } };
        Assert.Equal(0, await json.RetryAsync("server", "status", "--server", cluster.A.Address, "--json"));
        Assert.Equal("A", JsonElement.Parse(json.Out.ToString())[0].GetProperty("node").GetString());
        var prompt = new FakeTerminal { Input = "STATUS\n", Environment = { ["KV_HOME"] = "/no/such/home" } };
        Assert.Equal(0, await prompt.RetryAsync("--server", address));
        Assert.Contains("ready", prompt.Out.ToString(), StringComparison.Ordinal);

        var named = cluster.Terminal();
        Assert.Equal(0, await named.RetryAsync("status", "--server", "b", "--json"));
        using var status = JsonDocument.Parse(named.Out.ToString());
        Assert.Equal("B", Assert.Single(status.RootElement.EnumerateArray()).GetProperty("node").GetString());
        var twice = cluster.Terminal();
        Assert.Equal(1, await twice.RunAsync("status", "A", "--server", "B"));
        Assert.Equal("Name the node once: 'status A', or --server.\n", twice.Error.ToString());
    }

    [Fact]
    public async Task A_node_that_accepts_but_does_not_answer_is_not_called_down()
    {
        await using var cluster = await ApiCluster.StartAsync();
        await cluster.A.GoDownAsync();
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        var terminal = cluster.Terminal();
        Assert.Equal(
            4, await terminal.RunAsync("status", "--server", cluster.A.Address, "--server", $"{silent.LocalEndpoint}"));
        var rows = terminal.Out.ToString().Split('\n');
        Assert.Contains(rows, r => r.Contains("down", StringComparison.Ordinal)
            && r.Contains(cluster.A.Address, StringComparison.Ordinal));
        Assert.Contains(rows, r => r.Contains("no answer", StringComparison.Ordinal)
            && r.Contains($"http://{silent.LocalEndpoint}", StringComparison.Ordinal));
        Assert.Contains($"{silent.LocalEndpoint}: no answer within 2 s", rows);
    }

    [Theory]
    [InlineData(null, "-")]
    [InlineData(999_999L, "999,999")]
    [InlineData(1_000_000L, "1.0 M")]
    [InlineData(12_345_678L, "12.3 M")]
    public void Numbers_of_a_million_and_more_are_short_so_that_a_row_fits_80_columns(long? number, string shown) =>
        Assert.Equal(shown, Screens.Number(number));
}
