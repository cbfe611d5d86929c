using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Policies;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Restores;

/// <summary>
/// The state of restores, as one node serves it. It is stored with the history policies, which every write already
/// consults under a lease (rules R132 and R176).
/// </summary>
internal sealed class ClusterRestores(
    OperationClock clock, Refusals refusals, PolicyCopy policyCopy, PolicyReader policyReader, Replica replica,
    IHistoryStore histories, Func<Guid?> clusterId) : IRestoreStore
{
    public Guid? ClusterId => clusterId();

    /// <remarks>After a start, the replica's row is all that a node has until it reaches a majority.</remarks>
    public RestoreState Known =>
        policyCopy.Last is var table && replica.PolicyVersion > table.Version
        && replica.TryReadLocal(PolicyTable.Key)?.Value is { } newer
            ? PolicyTable.Read(newer.Bytes.Span).Restores
            : table.Restores;

    public async ValueTask<RestoreState?> ReadAsync(CancellationToken cancellationToken)
    {
        if (policyCopy.Current is { } leased) return leased.Restores;
        if (refusals.NotServing is not null) return null;
        return (await policyReader.ReadAsync(clock.Deadline).WaitAsync(cancellationToken))?.Restores;
    }

    public Task<Outcome> EditAsync(Func<RestoreState, RestoreState> edit, CancellationToken cancellationToken) =>
        histories.EditPoliciesAsync(table => table.WithRestores(edit(table.Restores)), cancellationToken);
}
