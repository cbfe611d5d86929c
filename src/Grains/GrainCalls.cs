using Orleans.Metadata;
using Orleans.Runtime;
using OrleansKv.Consensus;
using OrleansKv.Grains.Placement;
using OrleansKv.Replication;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Operations;

namespace OrleansKv.Grains;

/// <summary>
/// How the node's store calls the grains of this silo, while the silo is active. Nodes call only their own
/// grains: operations from other nodes arrive in the stream between the replicas. So no call that this node could
/// still answer is lost with another silo.
/// </summary>
internal sealed class GrainCalls(
    ReplicaHost host, IGrainFactory grains, GrainInterfaceTypeResolver types, ActiveNodes nodes,
    ActiveKeys active)
    : IKeyGrains, ILifecycleParticipant<ISiloLifecycle>
{
    /// <summary>
    /// Milliseconds that a call may take beyond the grain's own deadline, because its answer is better than a timeout.
    /// </summary>
    private const int Margin = 200;

    /// <summary>Looked up once: a lookup by attributes on every call would cost as much as the call.</summary>
    private readonly GrainInterfaceType _interface = types.GetGrainInterfaceType(typeof(IOwnedKeyGrain));

    /// <summary>Known, because the silo of a node starts after its cluster was formed.</summary>
    private Guid Cluster => host.ClusterId ?? Guid.Empty;

    private TimeSpan MaxWait => TimeSpan.FromMilliseconds(host.Cluster.Timing.Operation + Margin);

    public int Active => active.Count;

    public NodeId? OwnerOf(Key key) => nodes.Owner(key.Text);

    public async Task<WriteResult> ChangeAsync(Key key, Change change, Deadline deadline)
    {
        PassTrace();
        var (grain, node, time) = (GrainOf(key), host.Cluster.Self.Number, host.Cluster.Time);
        var end = deadline.Milliseconds;
        if (host.Cluster.Level() < FeatureLevel.OwnedWrites)
            return (await grain.ChangeAsync(change, end, node, Cluster).WaitAsync(MaxWait, time)).ToResult();
        var begun = await grain.ProposeAsync(change, end, node, Cluster).AsTask().WaitAsync(MaxWait, time);
        return await begun.Result;
    }

    public async Task<ReadResult> ReadAsync(Key key, Deadline deadline)
    {
        PassTrace();
        var call = GrainOf(key).ReadAsync(deadline.Milliseconds, host.Cluster.Self.Number, Cluster);
        return (await call.WaitAsync(MaxWait, host.Cluster.Time)).ToResult();
    }

    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(GrainCalls), ServiceLifecycleStage.Active, StartAsync, StopAsync);

    private IOwnedKeyGrain GrainOf(Key key) =>
        (IOwnedKeyGrain)grains.GetGrain(GrainId.Create(KeyGrain.Type, IdSpan.Create(key.Text)), _interface);

    /// <summary>For the calling async method alone.</summary>
    private static void PassTrace()
    {
        if (NodeTraces.CurrentId is { } id) RequestContext.Set(KeyGrain.TraceParent, id);
    }

    private Task StartAsync(CancellationToken cancellationToken)
    {
        host.Store.Grains = this;
        return Task.CompletedTask;
    }

    private Task StopAsync(CancellationToken cancellationToken)
    {
        host.Store.Detach(this);
        return Task.CompletedTask;
    }
}
