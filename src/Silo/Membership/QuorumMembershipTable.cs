using OrleansKv.Providers.Membership;
using OrleansKv.Replication;

namespace OrleansKv.Silo.Membership;

/// <summary>
/// Orleans' membership table in the store itself, in system keys. No clear touches them, and they are as durable as the
/// data.
/// </summary>
/// <remarks>
/// Everything goes through this node's replica and proposers, never through grains, which need the membership
/// themselves.
/// </remarks>
internal sealed class QuorumMembershipTable(SystemKeys keys, string cluster) : KeyValueMembershipTable(cluster)
{
    protected override string KeyOf(string clusterId) => $"membership/{clusterId}";

    protected override async Task<ReadResult.Found?> GetAsync(string key, CancellationToken cancellation)
    {
        var read = await keys.GetAsync(key, cancellation);
        return read is ReadResult.Unavailable ? throw Failed("read", read) : read as ReadResult.Found;
    }

    protected override async Task<IReadOnlyList<(string Key, Value Value, long Revision)>> ListAsync(
        string prefix, CancellationToken cancellation)
    {
        var entries = await keys.ListAsync(prefix, cancellation)
            ?? throw new OrleansException("The membership cannot be read: no majority of the replicas answered.");
        return [.. entries.Select(entry => (entry.Name, entry.Value, entry.Revision))];
    }

    protected override async Task<bool> SetAsync(
        string key, Value value, Condition condition, CancellationToken cancellation) => IsCommitted(
        "written",
        await (condition == Condition.Always
            ? keys.SetAsync(key, value, cancellation)
            : keys.CompareAndSetAsync(
                key, value, condition == Condition.Absent ? null : condition.Revision, cancellation)));

    protected override async Task DeleteAsync(string key, long? revision, CancellationToken cancellation) =>
        IsCommitted("deleted", await keys.DeleteAsync(key, revision, cancellation));

    /// <returns>False if the condition failed.</returns>
    private static bool IsCommitted(string what, Outcome result) => result switch
    {
        Outcome.Committed => true,
        Outcome.ConditionFailed => false,
        _ => throw Failed(what, result),
    };

    private static OrleansException Failed(string what, object result) =>
        new($"The membership cannot be {what}: " + result switch
        {
            ReadResult.Unavailable read => read.Reason,
            Outcome.NotApplied refused => refused.Reason,
            Outcome.Unknown unknown => unknown.Reason,
            _ => $"{result}",
        });
}
