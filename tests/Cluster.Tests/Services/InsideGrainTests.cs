using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;
using Orleans.TestingHost;
using OrleansKv.Client;
using OrleansKv.Cluster.Tests.Support;

namespace OrleansKv.Cluster.Tests.Services;

/// <remarks>docs/client.md, Inside a grain.</remarks>
[Collection(SiloCollection.Name)]
public sealed class InsideGrainTests(SiloCluster cluster) : SiloTest(cluster)
{
    [Fact]
    public async Task A_grain_keeps_its_context_and_its_scheduler_and_its_caller_gets_the_exceptions()
    {
        var builder = new InProcessTestClusterBuilder(1) { Options = { ConfigureFileLogging = false } };
        builder.ConfigureSilo((_, silo) =>
            silo.Services.AddOrleansKvGrainClient(store => store.UseGateways([.. Cluster.Store.Gateways])));
        await using var application = builder.Build();
        await application.DeployAsync().Soon();
        var grain = application.Client.GetGrain<IApplicationGrain>(Cluster.NewKey());

        await grain.CallWithContextAsync();
        Assert.Equal(Enumerable.Repeat(true, 13), await grain.RunCallbacksAsync());
        foreach (var (index, thrown) in StoreGrain.Failures().Index())
            AssertSame(thrown, await Record.ExceptionAsync(() => grain.ThrowAsync(index)));
    }

    [Fact]
    public void With_only_the_HTTP_client_one_line_lets_every_exception_travel()
    {
        var services = new ServiceCollection().AddSerializer();
        services.Configure<ExceptionSerializationOptions>(o => o.SupportedNamespacePrefixes.Add("OrleansKv"));
        using var provider = services.BuildServiceProvider();
        var wire = provider.GetRequiredService<Serializer>();
        Assert.All(
            StoreGrain.Failures(),
            thrown => AssertSame(thrown, wire.Deserialize<Exception>(wire.SerializeToArray<Exception>(thrown))));
        var published = new[] { typeof(Value), typeof(IKeyValueClient) }.SelectMany(t => t.Assembly.ExportedTypes)
            .Where(type => type.IsAssignableTo(typeof(Exception)) && !type.IsAbstract);
        Assert.Empty(published.Except(StoreGrain.Failures().Select(thrown => thrown.GetType())));
    }

    private static void AssertSame(Exception thrown, Exception? caught)
    {
        Assert.NotSame(thrown, caught);
        Assert.Equal((thrown.GetType(), thrown.Message), (caught?.GetType(), caught?.Message));
        foreach (var member in thrown.GetType().GetProperties().Where(p => p.DeclaringType == thrown.GetType()))
            Assert.Equal(member.GetValue(thrown), member.GetValue(caught));
    }
}
