using OrleansKv.Hosting;
using OrleansKv.Replication;

namespace OrleansKv.Silo;

/// <summary>A node with the state of its silo. While the silo is not up, the node proposes changes itself.</summary>
internal sealed class NodeView(ReplicaHost host, SiloRunner runner, RequestCount requests, TimeProvider time)
    : ReplicaView(host, requests, time)
{
    public override ClusterStatus Status
    {
        get
        {
            var replica = base.Status;
            return replica with { Silo = Name(runner.State), Problem = replica.Problem ?? runner.Problem };
        }
    }

    protected override double? OwnedShare => runner.OwnedShare;

    private static string Name(SiloState silo) => silo switch
    {
        SiloState.None => "none",
        SiloState.Starting => "starting",
        SiloState.Up => "up",
        _ => "down",
    };
}
