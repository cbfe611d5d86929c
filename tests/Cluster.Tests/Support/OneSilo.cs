using System.Net;
using Orleans.Runtime;

namespace OrleansKv.Cluster.Tests.Support;

/// <summary>A table with one row.</summary>
internal sealed class OneSilo(string name, IPEndPoint address) : IMembershipTable
{
    private DateTime _heartbeat = new(2025, 1, 2, 3, 4, 5, DateTimeKind.Utc);

    public IPEndPoint Address => address;

    /// <summary>Whether there is a new heartbeat at each read.</summary>
    public bool Beats { get; init; }

    /// <summary>The number of updates that fail because another silo has changed the table since it was read.</summary>
    public int Races { get; set; }

    public SiloStatus Status { get; private set; } = SiloStatus.Active;

    public Task InitializeMembershipTable(bool tryInitTableVersion) => Task.CompletedTask;

    public Task<MembershipTableData> ReadAll()
    {
        if (Beats) _heartbeat += TimeSpan.FromSeconds(5);
        var row = new MembershipEntry
        {
            SiloAddress = SiloAddress.New(address, 7),
            SiloName = name,
            Status = Status,
            IAmAliveTime = _heartbeat,
        };
        return Task.FromResult(new MembershipTableData(Tuple.Create(row, "1"), new(1, "1")));
    }

    public Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion)
    {
        if (Races-- > 0) return Task.FromResult(false);
        Status = entry.Status;
        return Task.FromResult(true);
    }

    public Task<MembershipTableData> ReadRow(SiloAddress key) => throw new NotSupportedException();

    public Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion) =>
        throw new NotSupportedException();

    public Task UpdateIAmAlive(MembershipEntry entry) => throw new NotSupportedException();

    public Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) => throw new NotSupportedException();

    public Task DeleteMembershipTableEntries(string clusterId) => throw new NotSupportedException();
}
