using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OrleansKv.Client.Tests.Support;

namespace OrleansKv.Client.Tests.Settings;

/// <summary>AddOrleansKvSettings. docs/integrations.md, Settings.</summary>
public sealed class RegisteredClientTests
{
    private readonly HostApplicationBuilder _builder = Host.CreateEmptyApplicationBuilder(new());

    [Fact]
    public async Task Settings_are_read_and_reloaded_through_the_connection_string_of_the_client()
    {
        await using var cluster = await KvCluster.StartAsync();
        await cluster.Client().SetStringAsync("config/Shop/Currency", "EUR");
        var builder = _builder;
        builder.Configuration["ConnectionStrings:kv"] = cluster.A.Address;

        builder.AddOrleansKvClient("kv");
        builder.AddOrleansKvSettings(prefix: "config/");

        Assert.Equal("EUR", builder.Configuration["Shop:Currency"]);
        using var host = builder.Build();
        await host.Services.GetRequiredService<IKeyValueClient>().SetStringAsync("config/Shop/Currency", "USD");
        ((IConfigurationRoot)builder.Configuration).Reload();
        Assert.Equal("USD", builder.Configuration["Shop:Currency"]);
    }

    [Fact]
    public async Task A_keyed_client_lends_all_its_options()
    {
        await using var cluster = await KvCluster.StartAsync();
        await cluster.Client(o => o.Application = "shop").SetStringAsync("config/Name", "of the application");
        await cluster.Client().SetStringAsync("config/Name", "of the cluster");
        _builder.Configuration.AddInMemoryCollection(
            [new("Eu:Nodes", cluster.A.Address), new("Eu:Application", "shop")]);
        _builder.Services.AddKeyedOrleansKvHttp("eu", _builder.Configuration.GetSection("Eu"));

        using var configuration = _builder.Configuration;
        _builder.AddOrleansKvSettings(clientName: "eu");

        Assert.Equal("of the application", configuration["Name"]);
    }

    [Fact]
    public async Task A_client_that_is_registered_as_an_instance_is_used_and_not_disposed()
    {
        await using var cluster = await KvCluster.StartAsync();
        var store = cluster.Client();
        await store.SetStringAsync("config/Name", "shop");
        _builder.AddOrleansKvClient("kv").Services.AddSingleton<IKeyValueClient>(store);

        using (var configuration = _builder.AddOrleansKvSettings().Configuration as ConfigurationManager)
            Assert.Equal("shop", configuration!["Name"]);

        Assert.Equal("shop", await store.GetStringAsync("config/Name"));
    }

    [Fact]
    public void A_client_that_cannot_be_created_yet_is_reported()
    {
        Assert.Contains("call AddOrleansKvClient before it", Refusal());
        _builder.Services.AddOptions<OrleansKvHttpOptions>().Configure<IHostLifetime>((_, _) => { });
        Assert.Contains("depend on IHostLifetime", Refusal());

        string Refusal() => Assert.Throws<InvalidOperationException>(() => _builder.AddOrleansKvSettings()).Message;
    }
}
