using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Reads;

namespace OrleansKv.Replication.Policies;

/// <summary>
/// Provides the history policies: from this node's cache while that is current, and otherwise from a majority
/// (rule R132).
/// </summary>
internal sealed class PolicyReader(
    INodeState role, ReplicaSet replicas, OperationClock clock, QuorumReader quorumReader,
    ProposerFactory proposerFactory, PolicyCopy policyCopy)
{
    /// <inheritdoc cref="PolicyCopy.Last"/>
    public PolicyTable Last => policyCopy.Last;

    /// <summary>Returns the write with the history policy of its key attached (rule R131).</summary>
    /// <returns>Null if no majority answered in time.</returns>
    public ValueTask<T?> WithPolicyAsync<T>(Key key, T write, Deadline deadline)
        where T : WriteCommand
    {
        if (key.IsClusterMetadata) return new(write);
        return policyCopy.Current is { } table ? new(Covered(table, key, write)) : ReadFirstAsync();

        async ValueTask<T?> ReadFirstAsync() =>
            await GetAsync(deadline) is { } read ? Covered(read, key, write) : null;
    }

    /// <summary>Gets the history policies, including every edit that was acknowledged before this call.</summary>
    /// <returns>Null if no majority answered in time.</returns>
    public async ValueTask<PolicyTable?> GetAsync(Deadline deadline)
    {
        if (policyCopy.Current is { } table) return table;
        if (!role.HasVote) return null;
        if (!replicas.ReachesMajority && !await replicas.AwaitMajorityAsync(deadline).OffScheduler())
            return null;
        return policyCopy.Current ?? await ReadAsync(deadline);
    }

    /// <summary>Reads the policies linearizably. All callers that wait share the next read.</summary>
    /// <returns>Null if no majority answered in time.</returns>
    public async Task<PolicyTable?> ReadAsync(Deadline deadline)
    {
        var lane = policyCopy.Waiting;
        var waiter = new PolicyCopy.Waiter();
        using var limit = clock.At(deadline, () => waiter.TrySetResult(null));
        if (lane.Add(PolicyTable.Key, waiter)) _ = lane.RunAsync(PolicyTable.Key, group => ReadTogetherAsync(group));
        return await waiter.Task.OffScheduler();
    }

    /// <summary>
    /// Renews the lease on the policies, and reads them if a replica has newer ones. Called once a second, so that an
    /// idle node learns of new policies, and a busy one never waits.
    /// </summary>
    public void Refresh()
    {
        policyCopy.Renew();
        if (policyCopy.IsOutdated && role.HasVote) _ = ReadAsync(clock.Deadline);
    }

    /// <summary>
    /// Attaches the key's history policy to a write. On full disks a delete also discards the history, to free space
    /// (rule R135). A disk whose node is down for a moment does not count as full.
    /// </summary>
    private T Covered<T>(PolicyTable table, Key key, T write) where T : WriteCommand
    {
        if (table.Version == 0) return write;
        var policy = table.RuleOf(key);
        var needsRoom = policy.Keeps
            && write is ValueExpiry or ChangeAttempt { Change: { IsDelete: true, Options.ConcernsHistory: false } };
        return needsRoom && !replicas.Quorum.IsMet(replicas.Where(link => link.HasRoom))
            ? write with { Policy = policy, HistoryLoss = HistoryCut.FullDisk }
            : write with { Policy = policy };
    }

    private async Task ReadTogetherAsync(List<PolicyCopy.Waiter> group)
    {
        var began = clock.Time.GetTimestamp();
        var deadline = clock.Deadline;
        var read = await quorumReader.ReadAsync(PolicyTable.Key, deadline).OffScheduler()
            ?? (await proposerFactory.ProposeOnceAsync(PolicyTable.Key, null, deadline).OffScheduler()).Proven;
        if (read is not null) policyCopy.Keep(TableOf(read.Entry), began);
        foreach (var waiter in group) waiter.TrySetResult(read is null ? null : policyCopy.Last);
    }

    private static PolicyTable TableOf(Entry? chosen) =>
        chosen?.Value is { } value ? PolicyTable.Read(value.Bytes.Span, chosen.Revision) : PolicyTable.Empty;
}
