using OrleansKv.Grains;
using OrleansKv.Providers.Membership;

namespace OrleansKv.TestingHost.Nodes;

/// <summary>
/// An in-memory membership table for test nodes. Like an external database, it lets a silo join while the store has no
/// majority.
/// </summary>
internal sealed class MemoryMembership() : KeyValueMembershipTable(ClusterName.Default)
{
    private readonly Dictionary<string, ReadResult.Found> _keys = [];
    private long _revision;

    /// <summary>
    /// Marks a silo dead immediately. The other silos would take seconds to do so, and too few may be left.
    /// </summary>
    public async Task DeclareDeadAsync(SiloAddress silo)
    {
        while (await ReadAll() is var table && table.TryGet(silo) is { Item1.Status: not SiloStatus.Dead } row)
        {
            row.Item1.Status = SiloStatus.Dead;
            await UpdateRow(row.Item1, row.Item2, table.Version.Next());
        }
    }

    protected override string KeyOf(string clusterId) => clusterId;

    protected override Task<ReadResult.Found?> GetAsync(string key, CancellationToken cancellation)
    {
        lock (_keys) return Task.FromResult(_keys.GetValueOrDefault(key));
    }

    protected override Task<IReadOnlyList<(string Key, Value Value, long Revision)>> ListAsync(
        string prefix, CancellationToken cancellation)
    {
        lock (_keys)
            return Task.FromResult<IReadOnlyList<(string, Value, long)>>(
            [
                .. _keys.Where(row => row.Key.StartsWith(prefix, StringComparison.Ordinal))
                    .Select(row => (row.Key, row.Value.Value, row.Value.Revision)),
            ]);
    }

    protected override Task<bool> SetAsync(string key, Value value, Condition condition, CancellationToken cancellation)
    {
        lock (_keys)
        {
            var current = _keys.TryGetValue(key, out var found) ? Condition.At(found.Revision) : Condition.Absent;
            var holds = condition == Condition.Always || condition == current;
            if (holds) _keys[key] = new(value, ++_revision, null);
            return Task.FromResult(holds);
        }
    }

    protected override Task DeleteAsync(string key, long? revision, CancellationToken cancellation)
    {
        lock (_keys)
            if (revision is null || revision == _keys.GetValueOrDefault(key)?.Revision)
                _keys.Remove(key);
        return Task.CompletedTask;
    }
}
