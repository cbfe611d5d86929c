using System.Diagnostics;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Runtime;
using OrleansKv.Consensus;
using OrleansKv.Engine;
using OrleansKv.Grains.Placement;
using OrleansKv.Replication;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Operations;

namespace OrleansKv.Grains;

/// <summary>
/// Holds the key's long-lived proposer, and with it the last chosen entry, so that a change costs one round trip. A
/// second activation, here or on another node, costs speed, never correctness.
/// </summary>
[Reentrant]
[RendezvousPlacement]
[GrainDirectory(ComputedDirectory.Name)]
[GrainType(TypeName)]
internal sealed class KeyGrain(ReplicaHost host, StoreEngine engine, ActiveNodes nodes, ActiveKeys active)
    : Grain, IKeyGrain, IOwnedKeyGrain, IDisposable
{
    public static readonly GrainType Type = GrainType.Create(TypeName);

    /// <summary>The entry of the request context in which clients of Orleans pass a trace as well.</summary>
    internal const string TraceParent = "traceparent";

    private const string TypeName = "key";

    private const string OtherStore =
        "The call came from a node of another cluster with the same membership table, or of an older version.";

    private Key _key;
    private HeldProposer? _held;
    private KeyOperations? _operations;
    private ActiveKeys.Place? _place;

    /// <summary>The last change whose call has returned before its result.</summary>
    private Task? _lastChange;

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        var text = this.GetPrimaryKeyString();
        if (!Applications.IsStoredKey(text) || !Key.TryCreateAny(text, out _key, out _)) _key = Key.Existing(text);
        _place = active.Enter(_key, Deactivate);
        _held = host.Store.Proposers.Hold(_key, _place.SetBytes);
        _operations = new(host.Cluster, _held.Proposer);
        return Task.CompletedTask;
    }

    /// <summary>
    /// Runs before Orleans starts the next activation, which may then resume the term: only an idle proposer parks it.
    /// </summary>
    public override async Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        if (_lastChange is { IsCompleted: false } last) await Task.WhenAny(last);
        Dispose();
    }

    public void Dispose()
    {
        _held?.Dispose();
        _place?.Dispose();
    }

    public async Task<KeyRead> GetAsync(CancellationToken cancellationToken)
    {
        CheckKey(mustExist: true);
        engine.Sampler.Count(_key, isWrite: false);
        return KeyRead.From(await host.Store.GetAsync(_key, ProveAsync, cancellationToken));
    }

    public async Task<KeyRead> ReadAsync(long deadline, int node, Guid cluster) => KeyRead.From(
        cluster == host.ClusterId
            ? await ProveAsync(_key, LocalDeadline(deadline, node))
            : new ReadResult.Unavailable(OtherStore));

    public async Task<KeyWrite> ChangeAsync(KeyChange change, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(change);
        var valid = change.ToChange();
        CheckKey(mustExist: valid.IsDelete);
        engine.Sampler.Count(_key, isWrite: true);
        cancellationToken.ThrowIfCancellationRequested();
        var deadline = new UnixTime(change.Deadline);
        return KeyWrite.From(await host.Store.ChangeAsync(_key, valid, deadline, ApplyAsync, cancellationToken));
    }

    public async ValueTask<OwnedWrite> ProposeAsync(Change change, long deadline, int node, Guid cluster)
    {
        if (cluster != host.ClusterId) return new(new WriteResult.NotApplied(OtherStore));
        var applying = ApplyAsync(_key, change, LocalDeadline(deadline, node));
        if (node != host.Cluster.Self.Number) return new(await applying);
        _lastChange = applying;
        return new(applying);
    }

    public async Task<KeyWrite> ChangeAsync(Change change, long deadline, int node, Guid cluster) =>
        KeyWrite.From(await (await ProposeAsync(change, deadline, node, cluster)).Result);

    private async Task<ReadResult> ProveAsync(Key key, Deadline deadline)
    {
        using var span = BeginCall();
        var read = await _operations!.ReadAsync(key, deadline).OffScheduler();
        _place!.SetBytes(_held!.Proposer.HeldBytes);
        return read;
    }

    private async Task<WriteResult> ApplyAsync(Key key, Change change, Deadline deadline)
    {
        using var span = BeginCall();
        var write = await _operations!.ChangeAsync(key, change, deadline).OffScheduler();
        _place!.SetBytes(_held!.Proposer.HeldBytes);
        return write;
    }

    /// <summary>Nodes also call the grains of keys that no client can name, such as those of applications.</summary>
    private void CheckKey(bool mustExist) => engine.KeyOf(StoreGrain.Client, _key.Text, mustExist).OrThrow();

    /// <returns>The span of the call, if it is traced.</returns>
    private Activity? BeginCall()
    {
        _place!.MarkUsed();
        DeactivateIfMoved();
        return NodeTraces.IsOn
            ? NodeTraces.Enter("grain", RequestContext.Get(TraceParent) as string, host.Cluster.Self)
            : null;
    }

    private Deadline LocalDeadline(long deadline, int node) =>
        node == host.Cluster.Self.Number ? new(deadline) : host.Cluster.Deadline;

    /// <summary>On a thread of the pool, where an exception would end the process.</summary>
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

    /// <summary>
    /// If the key belongs to another node by the current view of active silos, this activation ends after its current
    /// requests.
    /// </summary>
    private void DeactivateIfMoved()
    {
        var owner = nodes.Owner(_key.Text);
        if (owner is not null && owner != host.Cluster.Self) DeactivateOnIdle();
    }
}
