using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;
using OrleansKv.Client;
using OrleansKv.Cluster.Tests.Support;
using OrleansKv.Grains;
using OrleansKv.TestKit.Memory;

namespace OrleansKv.Cluster.Tests.Services;

/// <summary>The clients among the other services of an application's host.</summary>
[Collection(SiloCollection.Name), Tier(2)]
public sealed class OrdinaryHostTests(SiloCluster cluster) : SiloTest(cluster)
{
    private readonly HostApplicationBuilder _builder = Host.CreateEmptyApplicationBuilder(new());
    private readonly string _key = cluster.NewKey();

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task An_earlier_service_writes_at_its_start_and_stop_and_the_host_may_stop_twice(bool isSilo)
    {
        _builder.Services.AddHostedService(s => new Writer(s.GetRequiredService<IKeyValueClient>(), _key));
        if (isSilo) _builder.UseOrleans(silo => silo.UseLocalhostClustering(FreePorts.Next(), gatewayPort: 0));
        AddStore();
        var host = _builder.Build();
        var lifetimes = host.Services.GetServices<IHostedService>().OfType<IHostedLifecycleService>().ToArray();

        await host.StartAsync().Soon();
        var grains = host.Services.GetRequiredKeyedService<IGrainFactory>("orleanskv");
        Assert.Equal("1", await grains.GetGrain<IKeyGrain>(_key).GetTextAsync());
        await host.StopAsync().Soon();
        host.Dispose();

        foreach (var lifetime in lifetimes) await lifetime.StoppedAsync(CancellationToken.None);
        Assert.Equal(2, await Cluster.Store.Client.GetAsync<int>(_key));
    }

    [Fact]
    public async Task A_clock_that_stands_still_stops_no_retry_and_no_deadline()
    {
        _builder.Services.AddSingleton<TimeProvider>(new FakeTimeProvider());
        _builder.Services.AddKeyedOrleansKvHttp("http", o => o.Nodes.Add(Cluster.Store.A.Url.Authority));
        AddStore();
        using var host = _builder.Build();
        await host.StartAsync().Soon();

        Cluster.Store.LoseAnswers(_key);
        await host.Services.GetRequiredService<IGrainFactory>().GetGrain<IKeyGrain>(_key).IncrementAsync().Soon();
        foreach (var name in new[] { null, "http" })
        {
            var store = host.Services.GetRequiredKeyedService<IKeyValueClient>(name);
            Cluster.Store.LoseAnswers(_key);
            await store.IncrementAsync(_key).Soon();
            var key = Cluster.NewKey();
            var held = Cluster.Store.HoldNextWrite(key);
            var late = await store.TrySetAsync(key, 1, new() { Deadline = TimeSpan.FromMilliseconds(300) }).Soon();
            Assert.IsType<WriteResult.Unknown>(late);
            await held.ReleaseAsync();
        }
        Assert.Equal(3, await Cluster.Store.Client.GetAsync<int>(_key));
        await host.StopAsync().Soon();
    }

    [Theory]
    [InlineData(null), InlineData("connection factory"), InlineData("cluster manifest"), InlineData("builder marker")]
    public async Task A_missing_detail_of_Orleans_gets_a_warning(string? missing)
    {
        using var log = new NodeLog(LogLevel.Warning);
        _builder.Logging.AddProvider(log);
        var services = _builder.Services;
        services.AddOrleansKvGrainClient(client =>
        {
            if (missing == "builder marker") services.Remove(services.Single(SharedOrleansCheck.IsMarker));
            client.UseGateways([.. Cluster.Store.Gateways]);
        });
        if (missing == "cluster manifest") services.RemoveAll<IOutgoingGrainCallFilter>();
        if (missing == "connection factory")
            services.Add(services.First(service => service.ServiceType == typeof(IConnectionFactory)));
        using var host = _builder.Build();

        await host.StartAsync().Soon();
        await host.StopAsync().Soon();

        var warnings = log.Errors.Where(line => line.Contains("this version of Orleans"));
        if (missing is null) Assert.Empty(warnings);
        else Assert.Contains(missing, Assert.Single(warnings));
    }

    [Fact]
    public async Task Both_clients_connect_by_the_connection_string_of_the_test_cluster()
    {
        _builder.Configuration["ConnectionStrings:kv"] = Cluster.Store.ConnectionString;
        _builder.Configuration["OrleansKv:ConnectionName"] = "kv";
        _builder.Services.AddOrleansKvGrainClient(_builder.Configuration.GetSection("OrleansKv"));
        _builder.AddKeyedOrleansKvClient("kv");
        using var host = _builder.Build();
        await host.StartAsync().Soon();
        Assert.Equal(1, await host.Services.GetRequiredService<IKeyValueClient>().IncrementAsync(_key));
        Assert.Equal(2, await host.Services.GetRequiredKeyedService<IKeyValueClient>("kv").IncrementAsync(_key));
        await host.StopAsync().Soon();
    }

    /// <summary>The gateway is overridden after the registration, as a test's host does it.</summary>
    private void AddStore()
    {
        _builder.Configuration["OrleansKv:Gateways:0"] = "the default";
        _builder.Services.AddOrleansKvGrainClient(_builder.Configuration.GetSection("OrleansKv"));
        _builder.Configuration["OrleansKv:Gateways:0"] = Cluster.Store.Gateways[0];
    }

    private sealed class Writer(IKeyValueClient store, string key) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => store.IncrementAsync(key, 1, cancellationToken);

        public Task StopAsync(CancellationToken cancellationToken) => store.IncrementAsync(key, 1, cancellationToken);
    }
}
