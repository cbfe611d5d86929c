using Orleans.Metadata;
using OrleansKv.Consensus;
using OrleansKv.Grains.Placement;
using OrleansKv.Replication;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Reads;

namespace OrleansKv.Grains;

/// <summary>
/// Sends the node's calls to the key grains of its own silo, while the silo is active. A node never calls a remote
/// grain: operations travel between nodes on the peer stream. So the death of another silo loses no call that this node
/// could still answer.
/// </summary>
internal sealed class GrainCalls(
    ReplicaHost host, IGrainFactory grains, GrainInterfaceTypeResolver types, ActiveNodes nodes)
    : IKeyGrains, ILifecycleParticipant<ISiloLifecycle>
{
    /// <summary>
    /// The interface type of the key grain, cached because resolving it from attributes would cost as much as each
    /// call.
    /// </summary>
    private readonly GrainInterfaceType _interface = types.GetGrainInterfaceType(typeof(ILocalKeyGrain));

    public NodeSet ActiveSilos => nodes.Nodes;

    public void Propose(ActiveKey activeKey, ProposerCall proposal) =>
        Send(activeKey.Key, activeKey.Grain, proposal, static (grain, proposal) => grain.Propose(new(proposal)));

    public void Read(Key key, ActiveKey? activeKey, IGrainRead read) =>
        Send(key, activeKey?.Grain, read, static (grain, read) => grain.Read(new(read)));

    public void Activate(Key key) => Send(key, null, key, static (grain, _) => grain.Activate());

    public void Participate(ISiloLifecycle lifecycle) =>
        lifecycle.Subscribe(nameof(GrainCalls), ServiceLifecycleStage.Active, StartAsync, StopAsync);

    private void Send<T>(Key key, IKeyActivation? active, T argument, Action<ILocalKeyGrain, T> call)
    {
        try
        {
            // Do not reuse the reference of an activation left over from this node's previous silo.
            call(active is KeyGrain grain && grain.IsOf(grains) ? grain.Reference : GrainOf(key), argument);
        }
        catch (Exception e) when (e is ObjectDisposedException || host.Proposers.Grains != this)
        {
            // The silo has just stopped. The call is treated as lost, so the node runs the operation without a grain.
        }
    }

    private ILocalKeyGrain GrainOf(Key key) =>
        (ILocalKeyGrain)grains.GetGrain(GrainId.Create(StoreGrainTypes.Key, IdSpan.Create(key.Text)), _interface);

    private Task StartAsync(CancellationToken cancellationToken)
    {
        host.Proposers.Attach(this);
        return Task.CompletedTask;
    }

    private Task StopAsync(CancellationToken cancellationToken)
    {
        host.Proposers.Detach(this);
        return Task.CompletedTask;
    }
}
