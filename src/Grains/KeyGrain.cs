using System.Diagnostics;
using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Runtime;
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
internal sealed class KeyGrain(ReplicaHost host, ActiveNodes nodes, ActiveKeys active)
    : Grain, IKeyGrain, IOwnedKeyGrain, IDisposable
{
    public static readonly GrainType Type = GrainType.Create(TypeName);

    /// <summary>The entry of the request context in which clients of Orleans pass a trace as well.</summary>
    internal const string TraceParent = "traceparent";

    private const string TypeName = "key";

    private const string OtherStore =
        "The call came from a node of another cluster with the same membership table, or of an older version.";

    private Key _key;
    private KeyProposer? _proposer;
    private KeyOperations? _operations;
    private ActiveKeys.Place? _place;

    public override Task OnActivateAsync(CancellationToken cancellationToken)
    {
        var text = this.GetPrimaryKeyString();
        if (!Applications.IsStoredKey(text) || !Key.TryCreateAny(text, out _key, out _)) _key = Key.Existing(text);
        _proposer = new(_key, host.Cluster, host.Replica);
        _operations = new(host.Cluster, _proposer);
        _place = active.Enter(_key, Deactivate);
        return Task.CompletedTask;
    }

    /// <summary>Runs before Orleans starts the next activation, which may then resume the term.</summary>
    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken)
    {
        Dispose();
        return Task.CompletedTask;
    }

    public void Dispose()
    {
        _proposer?.Dispose();
        _place?.Dispose();
    }

    public Task<KeyRead> GetAsync(CancellationToken cancellationToken)
    {
        RefuseApplications();
        return ReadEntryByProposingAsync(host.Cluster.Deadline, host.Store.Metrics, cancellationToken);
    }

    public Task<KeyRead> ReadAsync(long deadline, int node, Guid cluster) => cluster == host.ClusterId
        ? ReadEntryByProposingAsync(LocalDeadline(deadline, node), null, default)
        : Task.FromResult(KeyRead.From(new ReadResult.Unavailable(OtherStore)));

    public Task<KeyWrite> ChangeAsync(KeyChange change, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(change);
        RefuseApplications();
        var valid = change.ToChange();
        if (_key.IsLegacy && !valid.IsDelete) throw new ArgumentException(KeyError.Reserved.Message());
        cancellationToken.ThrowIfCancellationRequested();
        if (host.Cluster.Pauses.HasResumed) return Task.FromResult(KeyWrite.From(NodeStore.Resumed));
        if (host.Cluster.DeadlineBy(change.Deadline) is not { } deadline)
            return Task.FromResult(KeyWrite.From(NodeStore.TooLate));
        return ToMessageAsync(
            ApplyAsync(host.Cluster.WithSentAfter(valid), deadline, host.Store.Metrics, cancellationToken));
    }

    public Task<OwnedWrite> ProposeAsync(Change change, long deadline, int node, Guid cluster) =>
        cluster == host.ClusterId
            ? ApplyAsync(change, LocalDeadline(deadline, node), null, default)
            : Task.FromResult(new OwnedWrite(new WriteResult.NotApplied(OtherStore)));

    public Task<KeyWrite> ChangeAsync(Change change, long deadline, int node, Guid cluster) =>
        ToMessageAsync(ProposeAsync(change, deadline, node, cluster));

    private static async Task<KeyWrite> ToMessageAsync(Task<OwnedWrite> write) => KeyWrite.From((await write).Result);

    /// <param name="metrics">Of a call by a client; null: the node has measured the operation already.</param>
    private async Task<KeyRead> ReadEntryByProposingAsync(
        long deadline, OperationMetrics? metrics, CancellationToken cancellationToken)
    {
        using var span = EnterSpan();
        var start = metrics?.Start() ?? 0;
        _place!.MarkUsed();
        DeactivateIfMoved();
        var read = await _operations!.ReadAsync(_key, deadline).WaitAsync(cancellationToken);
        _place.SetBytes(_proposer!.HeldBytes);
        metrics?.Read(read, start);
        return KeyRead.From(read);
    }

    private async Task<OwnedWrite> ApplyAsync(
        Change change, long deadline, OperationMetrics? metrics, CancellationToken cancellationToken)
    {
        using var span = EnterSpan();
        var start = metrics?.Start() ?? 0;
        _place!.MarkUsed();
        DeactivateIfMoved();
        var write = await _operations!.ChangeAsync(_key, change, deadline).WaitAsync(cancellationToken);
        _place.SetBytes(_proposer!.HeldBytes);
        metrics?.Changed(change, write, start);
        return new(write);
    }

    /// <summary>Only nodes call the grains of applications' keys: no client can name such a key (rule R51).</summary>
    private void RefuseApplications()
    {
        if (_key.IsOfApplication) throw new ArgumentException(KeyError.Reserved.Message());
    }

    private Activity? EnterSpan() => NodeTraces.IsOn
        ? NodeTraces.Enter("grain", RequestContext.Get(TraceParent) as string, host.Cluster.Self)
        : null;

    private long LocalDeadline(long deadline, int node) =>
        node == host.Cluster.Self.Number ? deadline : host.Cluster.Deadline;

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
