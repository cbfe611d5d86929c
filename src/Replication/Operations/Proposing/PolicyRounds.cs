using OrleansKv.Consensus;
using OrleansKv.Replication.Operations.Context;
using OrleansKv.Replication.Operations.Reads;

namespace OrleansKv.Replication.Operations.Proposing;

/// <summary>
/// Provides the history policies: from this node's cache while that is current, and otherwise from a majority
/// (rule R132).
/// </summary>
internal static class PolicyRounds
{
    /// <summary>Returns the write with the history policy of its key attached (rule R131).</summary>
    /// <returns>Null if no majority answered in time.</returns>
    public static ValueTask<T?> WithPolicyAsync<T>(this ClusterContext cluster, Key key, T write, Deadline deadline)
        where T : WriteCommand
    {
        if (key.IsClusterMetadata) return new(write);
        return cluster.Policies.Current is { } table ? new(Covered(cluster, table, key, write)) : ReadFirstAsync();

        async ValueTask<T?> ReadFirstAsync() =>
            await cluster.GetPoliciesAsync(deadline) is { } read ? Covered(cluster, read, key, write) : null;
    }

    /// <summary>Gets the history policies, including every edit that was acknowledged before this call.</summary>
    /// <returns>Null if no majority answered in time.</returns>
    public static async ValueTask<PolicyTable?> GetPoliciesAsync(this ClusterContext cluster, Deadline deadline)
    {
        if (cluster.Policies.Current is { } table) return table;
        if (!cluster.Node.HasVote) return null;
        if (!cluster.Replicas.ReachesMajority && !await cluster.Replicas.AwaitMajorityAsync(deadline).OffScheduler())
            return null;
        return cluster.Policies.Current ?? await cluster.ReadPoliciesAsync(deadline);
    }

    /// <summary>Reads the policies linearizably. All callers that wait share the next read.</summary>
    /// <returns>Null if no majority answered in time.</returns>
    public static async Task<PolicyTable?> ReadPoliciesAsync(this ClusterContext cluster, Deadline deadline)
    {
        var lane = cluster.Policies.Waiting;
        var waiter = new PolicyCopy.Waiter();
        using var limit = cluster.Clock.At(deadline, () => waiter.TrySetResult(null));
        if (lane.Add(PolicyTable.Key, waiter)) _ = lane.RunAsync(PolicyTable.Key, group => ReadAsync(cluster, group));
        return await waiter.Task.OffScheduler();
    }

    /// <summary>
    /// Renews the lease on the policies, and reads them if a replica has newer ones. Called once a second, so that an
    /// idle node learns of new policies, and a busy one never waits.
    /// </summary>
    public static void RefreshPolicies(this ClusterContext cluster)
    {
        cluster.Policies.Renew();
        if (cluster.Policies.IsOutdated && cluster.Node.HasVote) _ = cluster.ReadPoliciesAsync(cluster.Clock.Deadline);
    }

    /// <summary>
    /// Attaches the key's history policy to a write. On full disks a delete also discards the history, to free space
    /// (rule R135). A disk whose node is down for a moment does not count as full.
    /// </summary>
    private static T Covered<T>(ClusterContext cluster, PolicyTable table, Key key, T write) where T : WriteCommand
    {
        if (table.Version == 0) return write;
        var policy = table.RuleOf(key);
        var needsRoom = policy.Keeps
            && write is ValueExpiry or ChangeAttempt { Change: { IsDelete: true, Options.ConcernsHistory: false } };
        return needsRoom && !cluster.Replicas.Quorum.IsMet(cluster.Replicas.Where(link => link.HasRoom))
            ? write with { Policy = policy, HistoryLoss = HistoryCut.FullDisk }
            : write with { Policy = policy };
    }

    private static async Task ReadAsync(ClusterContext cluster, List<PolicyCopy.Waiter> group)
    {
        var began = cluster.Time.GetTimestamp();
        var deadline = cluster.Clock.Deadline;
        var read = await QuorumRead.RunAsync(cluster, PolicyTable.Key, deadline).OffScheduler()
            ?? await ReadByProposingAsync(cluster, deadline).OffScheduler();
        if (read is not null) cluster.Policies.Keep(TableOf(read.Entry), began);
        foreach (var waiter in group) waiter.TrySetResult(read is null ? null : cluster.Policies.Last);
    }

    private static async Task<ProvenEntry?> ReadByProposingAsync(ClusterContext cluster, Deadline deadline)
    {
        using var proposer = new KeyProposer(PolicyTable.Key, cluster);
        return (await proposer.ProposeAsync(null, deadline).OffScheduler()).Proven;
    }

    private static PolicyTable TableOf(Entry? chosen) =>
        chosen?.Value is { } value ? PolicyTable.Read(value.Bytes.Span, chosen.Revision) : PolicyTable.Empty;
}
