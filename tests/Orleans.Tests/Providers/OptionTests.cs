using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using OrleansKv.Client;

namespace OrleansKv.Providers.Tests;

public sealed class OptionTests(StoreCluster cluster) : ProviderTest(cluster)
{
    /// <summary>Each case breaks one setting of a silo that would start.</summary>
    [Theory]
    [InlineData("ServiceId", "default", "needs a ServiceId other than 'default'")]
    [InlineData("ClusterId", "default", "set ClusterOptions.ClusterId, or Orleans:ClusterId")]
    [InlineData("Clustering:Nodes", "", "OrleansKv clustering has no nodes")]
    [InlineData("GrainStorage:main:Nodes", "a b", "OrleansKv grain storage 'main' are not valid")]
    [InlineData("GrainStorage:main:TimeToLive", "00:00:00", "TimeToLive of the OrleansKv grain storage 'main'")]
    [InlineData("Clustering:Node", "a:1", "Unknown in the configuration: 'Orleans:Clustering:Node'")]
    [InlineData("Clustering:ConnectionName", "kv", "set ConnectionStrings:kv")]
    [InlineData("Clustering:ConnectionString", "Password=x", "ConnectionString has an unknown setting")]
    [InlineData("Clustering:Token", "x", "is sent over TLS only")]
    [InlineData("Clustering:TokenFile", "x", "TokenFile is sent over TLS only")]
    [InlineData("Clustering:ConnectionString", "TokenFile=x", "TokenFile is sent over TLS only")]
    public async Task A_wrong_setting_fails_the_start_and_says_what_to_do(string name, string value, string message)
    {
        var error = await Assert.ThrowsAnyAsync<Exception>(() => StartAsync(builder =>
        {
            foreach (var section in new[] { "Clustering", "GrainStorage:main" })
            {
                builder.Configuration[$"Orleans:{section}:ProviderType"] = "OrleansKv";
                builder.Configuration[$"Orleans:{section}:Nodes"] = Cluster.Addresses.First();
            }
            builder.Configuration[$"Orleans:{name}"] = value;
            builder.UseOrleans();
        }));
        Assert.Contains(message, error.Message);
    }

    [Fact]
    public async Task A_storage_provider_whose_store_does_not_answer_fails_the_start()
    {
        var error = await Assert.ThrowsAsync<OrleansException>(() => StartSiloAsync(silo =>
            silo.AddOrleansKvGrainStorage("main", o =>
            {
                o.Nodes.Add(FreePorts.NextAddress());
                o.Http.Retry.RefusedPatience = TimeSpan.Zero;
            })));
        Assert.StartsWith("OrleansKv grain storage 'main' failed to read", error.Message);
    }

    [Fact]
    public void A_connection_string_and_a_named_client_bring_their_token_and_certificates()
    {
        var host = Build(builder =>
        {
            var settings = builder.Configuration;
            settings["Orleans:Clustering:ProviderType"] = settings["Orleans:Reminders:ProviderType"] = "OrleansKv";
            settings["Orleans:Clustering:ConnectionString"] = "https://a:1, https://b:1; token=x==; CaFile=/ca.crt";
            settings["Orleans:Clustering:Retry:Deadline"] = "00:00:03";
            settings["Orleans:Reminders:ServiceKey"] = "kv";
            builder.Services.AddKeyedOrleansKvHttp("kv", Connect);
            builder.UseOrleans();
        });
        var http = host.Services.GetRequiredService<IOptions<OrleansKvClusteringOptions>>().Value.Http;
        Assert.Equal(["https://a:1", "https://b:1"], http.Nodes);
        Assert.Equal(("x==", "/ca.crt", 3), (http.Token, http.CaFile, http.Retry.Deadline.Seconds));
        Assert.Equal(
            Cluster.Addresses, host.Services.GetRequiredService<IOptions<OrleansKvReminderOptions>>().Value.Nodes);
    }

    [Theory]
    [InlineData("Nodes:0=file:1", "Nodes=later:1", "later:1")]
    [InlineData("Nodes=file:1", "Nodes:0=later:1", "later:1")]
    [InlineData("Nodes:0=file:1", "ConnectionString=later:1", "later:1")]
    [InlineData("ConnectionString=file:1", "ConnectionName=kv", "named:1")]
    [InlineData("ServiceKey=keyed", "Nodes=later:1", "later:1")]
    [InlineData("Nodes=file:1", "ServiceKey=keyed", "keyed:1")]
    [InlineData("Nodes=file:1", "ServiceKey=kv", "named:1")]
    public void The_later_source_says_where_the_store_is(string earlier, string later, string node)
    {
        var host = Build(builder =>
        {
            builder.Configuration["Orleans:Clustering:ProviderType"] = "OrleansKv";
            builder.Configuration["ConnectionStrings:kv"] = "named:1";
            builder.Configuration["ConnectionStrings:keyed"] = "keyed:1";
            foreach (var setting in new[] { earlier, later })
                builder.Configuration.AddCommandLine([$"Orleans:Clustering:{setting}"]);
            builder.AddKeyedOrleansKvClient("keyed");
            builder.UseOrleans();
        });
        Assert.Equal([node], host.Services.GetRequiredService<IOptions<OrleansKvClusteringOptions>>().Value.Nodes);
    }

    [Fact]
    public async Task A_supplied_client_is_asked_for_late_with_the_name_of_the_application_and_is_not_disposed()
    {
        var (http, names) = (new OrleansKvHttpOptions(), new List<string>());
        Connect(http);
        var client = Own(new HttpKeyValueClient(http));
        await using var services = new ServiceCollection().AddLogging().AddSingleton<SiloStop>()
            .AddOptions().BuildServiceProvider();
        var options = new OrleansKvStorageOptions { GetClient = Get };
        using (var store = new ProviderStore("test", options, services))
        {
            Assert.Equal(("default", 0), (store.ClusterId, names.Count));
            await Task.WhenAll(store.GetAsync("a", default), store.GetAsync("b", default));
        }
        Assert.Equal(["default"], names);
        Assert.Null(await client.GetStringAsync("a"));

        IKeyValueClient Get(IServiceProvider _, string application)
        {
            names.Add(application);
            return client;
        }
    }
}
