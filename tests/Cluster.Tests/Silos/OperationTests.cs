using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Client;
using OrleansKv.Cluster.Tests.Support;

namespace OrleansKv.Cluster.Tests.Silos;

/// <summary>Every <see cref="OperationCase"/> through the client over Orleans, with each node as the owner.</summary>
[Collection(SiloCollection.Name)]
public sealed class OperationTests(SiloCluster cluster) : SiloTest(cluster)
{
    [Theory]
    [MemberData(nameof(OperationCases.Names), MemberType = typeof(OperationCases))]
    public async Task It_ends_the_same_alone_and_in_a_batch(string name)
    {
        await using var services = new ServiceCollection()
            .AddLogging().AddSingleton<IGrainFactory>(Cluster.Client).AddOrleansKvGrainClient().BuildServiceProvider();
        var (given, client) = (OperationCases.Named(name), services.GetRequiredService<IKeyValueClient>());
        foreach (var (i, owner) in Cluster.Nodes.Index())
        {
            var key = Cluster.NewKey(owner.Id);
            await given.ArrangeAsync(owner.Store, key);
            Assert.Equal(given.Result, await given.RunAsync(client, isBatch: i == 0, key));
            Assert.Equal(given.After, await OperationCase.ValueAsync(owner.Store, key));
        }
    }
}
