using OpenTelemetry.Resources;
using OrleansKv.Silo.Telemetry;
using OrleansKv.Storage;

namespace OrleansKv.Cluster.Tests.Metrics;

/// <summary>OpenTelemetry's conventions: https://opentelemetry.io/docs/specs/semconv.</summary>
public sealed class ConventionTests
{
    [Fact]
    public void Nodes_of_one_name_in_two_clusters_are_two_instances()
    {
        var (one, two) = (Describe(Guid.NewGuid()), Describe(Guid.NewGuid()));
        Assert.Equal("orleanskv", one["service.name"]);
        Assert.Equal("1.2.3", one["service.version"]);
        Assert.Equal(("A", "A"), (one["orleanskv.node.name"], two["orleanskv.node.name"]));
        Assert.NotEqual(one["service.instance.id"], two["service.instance.id"]);

        static Dictionary<string, object> Describe(Guid disk)
        {
            var resource = ResourceBuilder.CreateEmpty();
            NodeTelemetry.Describe(resource, StoreIdentity.New(disk, NodeId.Parse("A"), Guid.NewGuid()), "1.2.3");
            return resource.Build().Attributes.ToDictionary();
        }
    }
}
