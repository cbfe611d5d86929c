using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OrleansKv.Client;

namespace OrleansKv.Processes;

/// <summary>A client that is given another port of a node says so.</summary>
[Tier(2)]
public sealed class WrongGatewayTests(CommandLine kv) : IClassFixture<CommandLine>
{
    private readonly NotedLog _log = new();

    [Theory]
    [InlineData("http", "HTTP"), InlineData("peer", "HTTP"), InlineData("redis", "the Redis protocol")]
    public async Task A_port_with_another_protocol_fails_the_start(string port, string protocol)
    {
        using var host = Client(Address(port));
        var failed = await Assert.ThrowsAsync<InvalidOperationException>(() => host.StartAsync().Soon());
        Assert.Contains($"{Address(port)} speaks {protocol}. Use the gateway addresses", failed.Message);
    }

    [Theory]
    [InlineData("silo"), InlineData("http", "closed")]
    public async Task While_any_address_may_be_a_gateway_the_client_waits_and_warns(params string[] ports)
    {
        string[] addresses = [.. ports.Select(port => port == "closed" ? FreePorts.NextAddress() : Address(port))];
        using var host = Client(addresses);
        using var stop = new CancellationTokenSource();
        var starting = host.StartAsync(stop.Token);
        var warning = $"Warning: Still waiting for an OrleansKv gateway at {string.Join(", ", addresses)}.";
        await Poll.UntilAsync("the client warns", () => _log.Lines.Any(line => line.Contains(warning)));
        Assert.False(starting.IsCompleted);
        await stop.CancelAsync();
        Assert.IsNotType<InvalidOperationException>(await Record.ExceptionAsync(() => starting.Soon()));
    }

    [Fact]
    public async Task One_right_address_is_enough()
    {
        using var host = Client(Address("http"), Address("gateway"));
        await host.StartAsync().Soon();
        Assert.Null(await host.Services.GetRequiredService<IKeyValueClient>().GetStringAsync("absent"));
        await host.StopAsync();
    }

    [Theory]
    [InlineData("gateway", "an Orleans gateway"), InlineData("silo", "an Orleans gateway or silo port")]
    [InlineData("redis", "a Redis port")]
    public async Task An_HTTP_client_names_the_port_and_knows_that_nothing_was_written(string port, string what)
    {
        using var connected = Client(Address("gateway"));
        await connected.StartAsync().Soon(); // the silo starts after the HTTP port
        await connected.StopAsync();
        using var store = new HttpKeyValueClient(
            new() { Nodes = { Address(port) }, Retry = { RefusedPatience = default } });
        var expected = $"{Address(port)} is {what}";
        var write = await Assert.ThrowsAsync<ChangeNotAppliedException>(() => store.SetAsync("k", 1));
        Assert.Contains(expected, write.Message);
        var read = await Assert.ThrowsAsync<StoreUnavailableException>(() => store.GetAsync<int>("k"));
        Assert.Contains(expected, read.Message);
        var watch = await store.WatchAsync("k", new() { ReportConnection = true }).FirstAsync().AsTask().Soon();
        Assert.Contains(expected, Assert.IsType<StoreEvent.Disconnected>(watch).Reason);
    }

    private string Address(string port) =>
        (string)JsonNode.Parse(File.ReadAllText(Path.Combine(kv.Home, "cluster.json")))!["nodes"]!["A"]![port]!;

    private IHost Client(params string[] gateways)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.AddProvider(new OneLog(_log));
        builder.Services.AddOrleansKvGrainClient(cluster => cluster.UseGateways(gateways));
        return builder.Build();
    }
}
