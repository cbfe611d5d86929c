using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Messaging;
using Orleans.Runtime.Messaging;
using OrleansKv.Client;
using OrleansKv.Cluster.Tests.Support;

namespace OrleansKv.Cluster.Tests.Processes;

/// <summary>samples/OrleansClient as a process of its own, beside HTTP, on the same nodes.</summary>
[Collection(ProcessCollection.Name)]
[Tier(2)]
public sealed class OrleansClientTests(SharedProcesses processes)
{
    [Fact]
    public async Task A_process_sets_gets_updates_and_deletes_through_an_Orleans_client()
    {
        var cluster = processes.Cluster;
        Assert.Equal((0, "committed, revision 1"), await cluster.ClientAsync("set", "greeting", "hello"));
        foreach (var node in ProcessCluster.Names)
            Assert.Equal("hello", await cluster.GetAsync(node, "greeting"));
        Assert.Equal((0, "hello"), await cluster.ClientAsync("get", "greeting"));

        Assert.Equal((0, "committed, revision 2"), await cluster.ClientAsync("update", "greeting", "grüße"));
        Assert.Equal("grüße", await cluster.GetAsync("C", "greeting"));
        Assert.Equal(200, await cluster.PutAsync("B", "greeting", "by HTTP"));
        Assert.Equal((0, "by HTTP"), await cluster.ClientAsync("--by-key", "get", "greeting"));

        var deleted = await cluster.ClientAsync("--by-key", "delete", "greeting");
        Assert.Equal((0, "committed, revision 4"), deleted);
        Assert.Null(await cluster.GetAsync("A", "greeting"));
        Assert.Equal((1, "(none)"), await cluster.ClientAsync("update", "greeting", "too late"));
        Assert.Equal((1, "(none)"), await cluster.ClientAsync("get", "greeting"));
    }

    [Fact]
    public async Task The_list_of_gateways_in_a_database_is_read_again_after_seconds()
    {
        await using var services = new ServiceCollection().AddOrleansKvGrainClient(_ => { }, _ => { })
            .BuildServiceProvider();
        var period = services.GetRequiredService<IOptions<GatewayOptions>>().Value.GatewayListRefreshPeriod;
        Assert.Equal(TimeSpan.FromSeconds(10), period);
    }

    [Fact]
    public async Task A_client_with_wrong_arguments_says_how_to_call_it()
    {
        var (code, answer) = await processes.Cluster.ClientAsync("frobnicate", "x");
        Assert.Equal(2, code);
        Assert.Contains("set|update <key> <value>", answer, StringComparison.Ordinal);
    }
}

/// <summary>Tests of an Orleans client that knows the gateways instead of the membership table.</summary>
[Collection(QuorumProcessCollection.Name)]
[Tier(2)]
public sealed class GatewayOrleansClientTests(QuorumProcesses processes)
{
    [Fact]
    public async Task A_process_sets_a_key_through_the_gateways()
    {
        var cluster = processes.Cluster;
        Assert.Equal((0, "committed, revision 1"), await cluster.ClientAsync("set", "greeting", "hello"));
        foreach (var node in ProcessCluster.Names)
            Assert.Equal("hello", await cluster.GetAsync(node, "greeting"));
        Assert.Equal((0, "hello"), await cluster.ClientAsync("get", "greeting"));
    }

    /// <summary>A host constructs all its services before it starts the first, the Orleans client.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_background_service_gets_the_client_in_its_constructor(bool isFirst)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        if (isFirst) builder.Services.AddHostedService<Worker>();
        builder.Services.AddOrleansKvGrainClient(
            client => client.UseGateways(Gateways),
            o => o.Retry.Deadline = o.Retry.RefusedPatience = Poll.Patience);
        if (!isFirst) builder.Services.AddHostedService<Worker>();
        using var host = builder.Build();
        await host.StartAsync().Soon();
        var worker = host.Services.GetServices<IHostedService>().OfType<Worker>().Single();
        await worker.ExecuteTask!.Soon();
        Assert.Equal("done", worker.Found);
        await host.StopAsync();
    }

    [Fact]
    public async Task A_host_that_starts_before_the_cluster_waits_for_it()
    {
        var port = FreePorts.Next();
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddOrleansKvGrainClient(client => client.UseGateways($"127.0.0.1:{port}"));
        using var host = builder.Build();
        using var stop = new CancellationTokenSource();
        var starting = host.StartAsync(stop.Token);
        // Orleans connects only after the probe of the gateways, and closes a connection that it gives up.
        using var gateway = new TcpListener(IPAddress.Loopback, port);
        gateway.Start();
        for (var i = 0; i < 3; i++) (await gateway.AcceptSocketAsync().Soon()).Dispose();
        Assert.False(starting.IsCompleted);
        await stop.CancelAsync();
        // Canceled during an attempt to connect, Orleans throws the failure of that attempt.
        var ended = await Record.ExceptionAsync(() => starting.Soon());
        Assert.True(ended is OperationCanceledException or ConnectionFailedException, $"{ended}");
    }

    /// <summary>The system accepts connections for a process that hangs.</summary>
    [Fact]
    public async Task Gateways_that_hang_or_refuse_connections_are_left_out_at_the_start_unless_all_do()
    {
        using var hung = new TcpListener(IPAddress.Loopback, 0);
        hung.Start();
        string[] bad = [$"{hung.LocalEndpoint}", FreePorts.NextAddress()];
        await Poll.UntilAsync(
            "only the gateways that answer are used",
            async () => (await ListAsync([.. bad, .. Gateways], later: [bad[1], .. Gateways])).SetEquals(Gateways));
        Assert.Equal(bad.ToHashSet(), await ListAsync(bad, later: bad));

        static async Task<HashSet<string>> ListAsync(string[] gateways, string[] later)
        {
            await using var services = new ServiceCollection()
                .AddOrleansClient(client => client.UseGateways(gateways)).BuildServiceProvider();
            var list = services.GetRequiredService<IGatewayListProvider>();
            var period = services.GetRequiredService<IOptions<GatewayOptions>>().Value.GatewayListRefreshPeriod;
            Assert.Equal(GatewayAddresses.RefreshPeriod, period);
            var first = await list.GetGateways();
            await Poll.UntilAsync("later lists leave out only a gateway that hangs beside good ones", async () =>
                (await list.GetGateways()).Select(gateway => gateway.Authority).SequenceEqual(later));
            return [.. first.Select(gateway => gateway.Authority)];
        }
    }

    private string[] Gateways => [.. ProcessCluster.Names.Select(name => processes.Cluster[name].Gateway)];

    private sealed class Worker(IKeyValueClient store) : BackgroundService
    {
        public string? Found { get; private set; }

        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            await store.SetStringAsync("work", "done", cancellationToken: stoppingToken);
            Found = await store.GetStringAsync("work", stoppingToken);
        }
    }
}
