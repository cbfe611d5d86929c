using Orleans.Concurrency;
using Orleans.GrainDirectory;
using Orleans.Runtime;
using OrleansKv.Grains.Placement;
using OrleansKv.Replication;
using OrleansKv.Replication.Operations;

namespace OrleansKv.Grains;

/// <summary>
/// Every node has its own, so that no directory lookup is needed, which could go to a dead silo.
/// </summary>
[StatelessWorker(1), Reentrant]
[GrainDirectory(ComputedDirectory.Name)]
[GrainType(TypeName)]
internal sealed class StoreGrain(ReplicaHost host, WatchPages watches, IClusterView view) : Grain, IStoreGrain
{
    public static readonly GrainType Type = GrainType.Create(TypeName);

    private const string TypeName = "store";

    public async Task<KeyRead> GetAsync(string key, CancellationToken cancellationToken)
    {
        var valid = Key.Existing(key);
        return KeyRead.From(await host.Store.GetAsync(valid, Consistency.Linearizable, cancellationToken));
    }

    public async Task<KeyWrite> ChangeAsync(
        string key, KeyChange change, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(change);
        var checkedChange = change.ToChange();
        var valid = checkedChange.IsDelete ? Key.Existing(key) : Key.From(key, nameof(key));
        cancellationToken.ThrowIfCancellationRequested();
        return KeyWrite.From(host.Cluster.DeadlineBy(change.Deadline) is { } deadline
            ? await host.Store.ChangeAsync(valid, checkedChange, deadline, cancellationToken)
            : NodeStore.TooLate);
    }

    public async Task<KeyWrite> ClearAsync(CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        return KeyWrite.From(await host.Store.ClearAsync(0, cancellationToken));
    }

    public async Task<KeyWrite> BeginClearAsync(CancellationToken cancellationToken) =>
        KeyWrite.From(await host.Store.BeginClearAsync(cancellationToken));

    public async Task<KeyWrite> ClearEpochAsync(long epoch, CancellationToken cancellationToken)
    {
        if (epoch < 0) throw new ArgumentException("An epoch is not negative.", nameof(epoch));
        cancellationToken.ThrowIfCancellationRequested();
        return KeyWrite.From(await host.Store.ClearEpochAsync(epoch, cancellationToken));
    }

    public Task<WatchPage> WatchAsync(KeyWatch watch, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(watch);
        Key.CheckPrefix(watch.Prefix);
        return watches.NextAsync(watch, cancellationToken);
    }

    public Task<KeyPage> ListAsync(
        string prefix, string? after, int limit, bool withValues, CancellationToken cancellationToken) =>
        ListRangeAsync(new(prefix, after, limit), withValues, cancellationToken);

    public async Task<KeyPage> ListRangeAsync(ListQuery query, bool withValues, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(query);
        return KeyPage.From(await host.Store.ListAsync(query.Checked(), cancellationToken), withValues);
    }

    public Task<ClusterStatus> GetStatusAsync(CancellationToken cancellationToken) =>
        Task.FromResult(view.Status);
}
