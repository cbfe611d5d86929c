using Orleans.Concurrency;
using Orleans.GrainDirectory;
using OrleansKv.Engine;
using OrleansKv.Grains.Placement;
using OrleansKv.Replication;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Reads;

namespace OrleansKv.Grains;

/// <summary>
/// The grain of one key. It holds the key's value and its proposer, answers gets and proposes changes. A second
/// activation, here or on another node, costs speed, never correctness.
/// </summary>
[Reentrant]
[RendezvousPlacement]
[GrainDirectory(ComputedDirectory.Name)]
[GrainType("orleanskv-key")] // see NodeGrainTypes
internal sealed class KeyGrain(ReplicaHost host, StoreEngine engine, IGrainFactory grains)
    : Grain, IKeyGrain, ILocalKeyGrain, IKeyActivation, IDisposable
{
    private ActiveKey? _activeKey;

    /// <summary>A reference to this grain, cached so that the node need not create one for each call.</summary>
    public ILocalKeyGrain Reference => field ??= this.AsReference<ILocalKeyGrain>();

    private ActiveKey ActiveKey => _activeKey ?? throw new InvalidOperationException("The grain is not active.");

    /// <summary>The client of a call that begins now.</summary>
    private Caller Client => ClientCalls.Client with { Arrival = Arrival.Now(engine.Time) };

    public bool IsOf(IGrainFactory silo) => grains == silo;

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        var text = this.GetPrimaryKeyString();
        if (!Applications.IsStoredKey(text) || !Key.TryCreateAny(text, out var key, out _)) key = Key.Existing(text);
        _activeKey = host.Proposers.Cache.Attach(key, this);
        return Task.CompletedTask;
    }

    /// <summary>
    /// Detaches from the key's state right away, because Orleans may create the next activation before it disposes this
    /// one.
    /// </summary>
    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        Dispose();
        return Task.CompletedTask;
    }

    public void Dispose()
    {
        if (_activeKey is not null) host.Proposers.Cache.Detach(_activeKey, this);
    }

    /// <summary>
    /// Passes an operation to the key's proposer. If another node owns the key, the grain then deactivates.
    /// </summary>
    public void Propose(Local<ProposerCall> proposal)
    {
        if (proposal.Value is { } call) ActiveKey.Propose(call);
        if (host.Owners.OwnerOf(ActiveKey.Key) != host.Self) DeactivateOnIdle();
    }

    public void Read(Local<IGrainRead> read)
    {
        if (read.Value is { } get) ActiveKey.Read(get);
    }

    public void Activate()
    {
    }

    /// <summary>
    /// Serves a client's call. Like any request, it goes through the engine, which may call back into this grain if
    /// this node owns the key.
    /// </summary>
    public Task<KeyRead> GetAsync(CancellationToken cancellationToken) =>
        ClientCalls.GetAsync(engine, Client, ActiveKey.Key.Text, Consistency.Linearizable, cancellationToken);

    /// <inheritdoc cref="GetAsync"/>
    public Task<HistoryRead> GetHistoryAsync(CancellationToken cancellationToken) =>
        ClientCalls.GetHistoryAsync(engine, Client, ActiveKey.Key.Text, cancellationToken);

    /// <inheritdoc cref="GetAsync"/>
    public Task<KeyWrite> ChangeAsync(KeyChange change, CancellationToken cancellationToken) =>
        ClientCalls.ChangeAsync(engine, Client, ActiveKey.Key.Text, change, cancellationToken);

    /// <summary>
    /// Deactivates the grain from a thread pool thread. The caller may be another grain that is activating, which holds
    /// its own lock and must not take this grain's lock.
    /// </summary>
    void IKeyActivation.Evict() =>
        ThreadPool.UnsafeQueueUserWorkItem(static grain => grain.Deactivate(), this, preferLocal: false);

    /// <summary>
    /// Requests deactivation, and ignores failures, because an exception on a pool thread would end the process.
    /// </summary>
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
