using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Messaging;

namespace OrleansKv.Providers.Membership;

/// <summary>The membership table of an application's cluster.</summary>
internal class ApplicationMembershipTable(ProviderStore store) : KeyValueMembershipTable(store.ClusterId)
{
    protected override string KeyOf(string clusterId) => ProviderKeys.Members(ProviderKeys.Cluster(clusterId));

    protected override SiloRow RowOf(MembershipEntry entry, int version) =>
        SiloRow.Of(entry, version) with { Role = new(entry.RoleName, entry.UpdateZone, entry.FaultZone) };

    protected override Task<ReadResult.Found?> GetAsync(string key, CancellationToken cancellation) =>
        store.GetAsync(key, cancellation);

    protected override async Task<IReadOnlyList<(string Key, Value Value, long Revision)>> ListAsync(
        string prefix, CancellationToken cancellation) =>
        await store.ListAsync(prefix, cancellation).Select(entry => (entry.Key, entry.Value!, entry.Revision))
            .ToListAsync(cancellation);

    protected override async Task<bool> SetAsync(
        string key, Value value, Condition condition, CancellationToken cancellation) =>
        await store.SetAsync(key, value, new() { Condition = condition }, cancellation) is not null;

    protected override Task DeleteAsync(string key, long? revision, CancellationToken cancellation) =>
        store.DeleteAsync(key, revision, cancellation);
}

/// <summary>The gateways of the active silos, for an Orleans client.</summary>
internal sealed class MembershipGateways(ApplicationMembershipTable table, IOptions<GatewayOptions> options)
    : IGatewayListProvider
{
    public TimeSpan MaxStaleness => options.Value.GatewayListRefreshPeriod;

    public bool IsUpdatable => true;

    public Task InitializeGatewayListProvider() => InitializeGatewayListProviderAsync(CancellationToken.None);

    public Task<IList<Uri>> GetGateways() => GetGatewaysAsync(CancellationToken.None);

    public Task InitializeGatewayListProviderAsync(CancellationToken cancellationToken) =>
        table.InitializeMembershipTableAsync(false, cancellationToken);

    public async Task<IList<Uri>> GetGatewaysAsync(CancellationToken cancellationToken) =>
    [
        .. from member in (await table.ReadAllAsync(cancellationToken)).Members
           let silo = member.Item1
           where silo.Status == SiloStatus.Active && silo.ProxyPort != 0
           let address = silo.SiloAddress
           select SiloAddress.New(address.Endpoint.Address, silo.ProxyPort, address.Generation).ToGatewayUri(),
    ];
}
