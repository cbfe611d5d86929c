using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Runtime;
using OrleansKv.Engine;
using OrleansKv.Grains.Placement;
using OrleansKv.Replication;
using OrleansKv.Replication.Operations.Proposing;
using OrleansKv.Replication.Operations.Reads;

namespace OrleansKv.Grains;

/// <summary>
/// One key: it holds the key's value and its proposer, answers gets and proposes changes. A second activation, here or
/// on another node, costs speed, never correctness.
/// </summary>
[Reentrant]
[RendezvousPlacement]
[GrainDirectory(ComputedDirectory.Name)]
[GrainType("orleanskv-key")] // see NodeGrainTypes
internal sealed class KeyGrain(ReplicaHost host, StoreEngine engine, IGrainFactory grains)
    : Grain, IKeyGrain, ILocalKeyGrain, IKeyActivation, IDisposable
{
    private ActiveKey? _activeKey;

    /// <summary>Saves the node a new reference for each call.</summary>
    public ILocalKeyGrain Reference => field ??= this.AsReference<ILocalKeyGrain>();

    private ActiveKey ActiveKey => _activeKey ?? throw new InvalidOperationException("The grain is not active.");

    public bool IsOf(IGrainFactory silo) => grains == silo;

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        var text = this.GetPrimaryKeyString();
        if (!Applications.IsStoredKey(text) || !Key.TryCreateAny(text, out var key, out _)) key = Key.Existing(text);
        _activeKey = host.Proposers.Cache.Attach(key, this);
        return Task.CompletedTask;
    }

    /// <summary>Orleans may create the next activation before it disposes this one.</summary>
    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        Dispose();
        return Task.CompletedTask;
    }

    public void Dispose()
    {
        if (_activeKey is not null) host.Proposers.Cache.Detach(_activeKey, this);
    }

    /// <summary>Begins an operation. If the key belongs to another node, the activation then ends.</summary>
    public void Propose(Local<ProposerCall> proposal)
    {
        if (proposal.Value is { } call) ActiveKey.Propose(call);
        if (host.Owners.OwnerOf(ActiveKey.Key) != host.Cluster.Self) DeactivateOnIdle();
    }

    public void Read(Local<IGrainRead> read)
    {
        if (read.Value is { } get) ActiveKey.Read(get);
    }

    public void Activate()
    {
    }

    /// <summary>A client's call passes the engine like every other, and returns here if this is the owner.</summary>
    public Task<KeyRead> GetAsync(CancellationToken cancellationToken) =>
        ClientCalls.GetAsync(engine, ActiveKey.Key.Text, cancellationToken);

    /// <inheritdoc cref="GetAsync"/>
    public Task<HistoryRead> GetHistoryAsync(CancellationToken cancellationToken) =>
        ClientCalls.GetHistoryAsync(engine, ActiveKey.Key.Text, cancellationToken);

    /// <inheritdoc cref="GetAsync"/>
    public Task<KeyWrite> ChangeAsync(KeyChange change, CancellationToken cancellationToken) =>
        ClientCalls.ChangeAsync(engine, ActiveKey.Key.Text, change, cancellationToken);

    /// <summary>An activation in progress holds its own lock, and must not take that of another.</summary>
    void IKeyActivation.Evict() =>
        ThreadPool.UnsafeQueueUserWorkItem(static grain => grain.Deactivate(), this, preferLocal: false);

    /// <summary>Runs on a thread of the pool, where an exception would end the process.</summary>
    private void Deactivate()
    {
        try
        {
            GrainContext.Deactivate(new(DeactivationReasonCode.ActivationIdle, "Other keys are called more often."));
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The silo is stopping, and the grain with it.
        }
    }
}
