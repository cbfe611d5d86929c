using System.Reflection;
using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using OrleansKv.Client;

namespace OrleansKv.Providers.Tests.Embedded;

/// <summary>UseOrleansKv by configuration alone.</summary>
public sealed class SectionTests : IDisposable
{
    private const string Settings = """
        {
          "Orleans": {
            "ServiceId": "shop",
            "ClusterId": "production",
            "Clustering": { "ProviderType": "OrleansKvEmbedded", "Nodes": ["localhost:0"] },
            "Endpoints": { "AdvertisedIPAddress": "127.0.0.1" }
          }
        }
        """;

    private readonly TempFolder _folder = new();

    [Fact]
    public async Task A_silo_and_a_client_start_from_the_same_section()
    {
        var port = $"{FreePorts.Next()}";
        var builder = Builder(("HttpPort", port), ("UseGrainDirectory", "false"));
        builder.Configuration["Orleans:Reminders:ProviderType"] = "OrleansKv";
        builder.Configuration["Orleans:GrainStorage:archive:ProviderType"] = "OrleansKv";
        using var silo = builder.UseOrleans().Build();
        await silo.StartAsync().Soon();
        using var client = Builder(("HttpPort", port)).UseOrleansClient().Build();
        await client.StartAsync().Soon();
        await client.Services.GetRequiredService<IGrainFactory>().GetGrain<ISavingsGrain>("ada").AddAsync(1);
        var keys = await silo.Services.GetRequiredKeyedService<IKeyValueClient>(OrleansKvEmbedding.ClientName)
            .ListAsync().Select(entry => entry.Key).ToListAsync();
        await client.StopAsync().Soon();
        await silo.StopAsync().Soon();
        Assert.Contains("state/savings/ada/balance", keys);
        Assert.DoesNotContain(keys, key => key.Contains("/directory/"));
    }

    [Fact]
    public void A_string_overrides_a_list_and_an_empty_value_is_none()
    {
        using var silo = Builder(("nodes", ", b:1,c:1"), ("Self", ""), ("Insecure", "true")).UseOrleans().Build();
        var options = silo.Services.GetRequiredService<IOptions<OrleansKvEmbeddedOptions>>().Value;
        Assert.Equal(["", "b:1", "c:1"], options.Nodes);
        Assert.Equal((null, true), (options.Self, options.Insecure));
    }

    [Theory]
    [InlineData("Nodes=a:1,b:1", "Nodes:0=x:1", "x:1,b:1")]
    [InlineData("Nodes:1=b:1", "Nodes:0=x:1", "x:1,b:1")]
    public void A_later_list_is_merged_by_position(string earlier, string later, string nodes)
    {
        var builder = Builder();
        foreach (var setting in new[] { earlier, later })
            builder.Configuration.AddCommandLine([$"Orleans:Clustering:{setting}"]);
        using var silo = builder.UseOrleans().Build();
        Assert.Equal(
            nodes.Split(','), silo.Services.GetRequiredService<IOptions<OrleansKvEmbeddedOptions>>().Value.Nodes);
    }

    [Theory, Tier(2)]
    [InlineData("DataDirectory", "data", "'Orleans:Clustering:DataDirectory'")]
    [InlineData("HttpPort", "http", "Orleans:Clustering:HttpPort")]
    [InlineData("Self:0", "localhost:0", "Orleans:Clustering:Self")]
    public async Task A_mistake_fails_the_start_and_is_named(string name, string value, string advice)
    {
        using var silo = Builder((name, value)).UseOrleans().Build();
        Assert.Contains(advice, (await Assert.ThrowsAnyAsync<Exception>(() => silo.StartAsync().Soon())).Message);
    }

    [Fact]
    public async Task A_client_says_that_it_needs_the_HTTP_port()
    {
        using var client = Builder().UseOrleansClient().Build();
        var error = await Assert.ThrowsAsync<OrleansConfigurationException>(() => client.StartAsync().Soon());
        Assert.Contains("needs HttpPort", error.Message);
    }

    [Fact]
    public void The_section_of_a_client_needs_no_embedded_package_and_leads_to_the_HTTP_ports()
    {
        var provider = Assert.Single(
            typeof(OrleansKvProviders).Assembly.GetCustomAttributes<RegisterProviderAttribute>(),
            each => each is { Name: "OrleansKvEmbedded", Target: "Client" });
        Assert.Equal("Clustering", provider.Kind);
        using var client = Builder(("Nodes", ",a:4100, [::1]:4102"), ("HttpPort", "4000"), ("CertificateFolder", "tls"))
            .UseOrleansClient().Build();
        var http = client.Services.GetRequiredService<IOptions<OrleansKvClusteringOptions>>().Value.Http;
        Assert.Equal(["https://a:4000", "https://[::1]:4002"], http.Nodes);
        Assert.Equal(Path.Combine("tls", "ca.crt"), http.CaFile);
    }

    [Fact, Tier(2)]
    public async Task A_client_that_is_given_the_replica_port_is_told_which_port_it_needs()
    {
        var node = $"127.0.0.1:{FreePorts.Next()}";
        using var silo = Builder(("Nodes", node)).UseOrleans().Build();
        await silo.StartAsync().Soon();
        using var client = new HttpKeyValueClient(new() { Nodes = { node }, Retry = { RefusedPatience = default } });
        var error = await Assert.ThrowsAsync<StoreUnavailableException>(() => client.GetStringAsync("key"));
        await silo.StopAsync().Soon();
        Assert.Matches($"{node} is the replica port.*HttpPort", error.Message);
    }

    public void Dispose() => _folder.Dispose();

    private HostApplicationBuilder Builder(params (string Name, string Value)[] options)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes(Settings)))
            .AddInMemoryCollection(options.Append(("DataFolder", _folder.Path))
                .ToDictionary(option => $"Orleans:Clustering:{option.Item1}", string? (option) => option.Item2));
        builder.Configuration["Orleans:Endpoints:SiloPort"] = $"{FreePorts.Next()}";
        builder.Configuration["Orleans:Endpoints:GatewayPort"] = $"{FreePorts.Next()}";
        return builder;
    }
}
