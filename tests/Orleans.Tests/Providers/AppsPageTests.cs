using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;

namespace OrleansKv.Providers.Tests;

/// <summary>The samples for the providers in the manual: each is in a test, word for word.</summary>
public sealed class AppsPageTests(StoreCluster cluster) : ProviderTest(cluster)
{
    [Theory]
    [InlineData("builder.Services.AddOrleansKvHttp(")]
    [InlineData("builder.UseOrleansClient(client")]
    [InlineData("silo.AddRedisGrainStorage(", "MigrationTests", "docs/orleans-migration.md")]
    public void The_sample_is_in_a_test(
        string start, string file = nameof(AppsPageTests), string page = "docs/orleans-apps.md")
    {
        var sample = ManualPage.Read(page).Code("csharp")
            .First(code => code.StartsWith(start, StringComparison.Ordinal));
        Assert.Empty(ManualPage.MissingFrom($"tests/Orleans.Tests/Providers/{file}.cs", [sample]));
    }

    [Fact]
    public async Task The_first_silo_starts_and_the_client_is_registered()
    {
        await StartAsync(builder =>
        {
            builder.Configuration["OrleansKv:Nodes:0"] = Cluster.Addresses.First();
            builder.Services.AddOrleansKvHttp(builder.Configuration.GetSection("OrleansKv"));
            builder.UseOrleans(silo => silo
                .Configure<ClusterOptions>(o => (o.ServiceId, o.ClusterId) = ("shop", "production"))
                .UseOrleansKvClustering()
                .AddOrleansKvGrainStorageAsDefault()
                .UseOrleansKvReminderService());
        });
        Assert.NotNull(await Store(service: "shop").GetAsync("cluster/production/members", default));
        var host = Build(builder =>
        {
            builder.UseOrleansClient(client => client
                .Configure<ClusterOptions>(o => (o.ServiceId, o.ClusterId) = ("shop", "production"))
                .UseOrleansKvClustering(o => o.Nodes.Add("127.0.0.1:3000")));
        });
        Assert.NotNull(host.Services.GetService<Orleans.Messaging.IGatewayListProvider>());
    }
}
