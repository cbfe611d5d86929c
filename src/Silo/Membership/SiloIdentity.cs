using System.Net;
using Microsoft.Extensions.Options;
using Orleans;
using Orleans.Configuration;
using Orleans.Runtime;

namespace OrleansKv.Silo.Membership;

/// <summary>
/// The name and the addresses of this node's silo, with a generation that increases even if the clock is wrong.
/// </summary>
/// <remarks>
/// Orleans takes a silo for dead if its address has had a higher generation. Its own generations are the seconds since
/// 2022, so they fall when a clock is corrected, and overflow in 2090.
/// </remarks>
internal sealed class SiloIdentity(
    IOptions<SiloOptions> silo, IOptions<ClusterOptions> cluster, IOptions<EndpointOptions> endpoints)
    : ILocalSiloDetails
{
    /// <summary>The highest generation that is taken from the clock. It leaves room for all later starts.</summary>
    private const int LastByClock = 2_000_000_000;

    private readonly IPEndPoint _endpoint = new(endpoints.Value.AdvertisedIPAddress, endpoints.Value.SiloPort);
    private int _generation = Math.Clamp(SiloAddress.AllocateNewGeneration(), 1, LastByClock);

    public string Name => silo.Value.SiloName;

    public string ClusterId => cluster.Value.ClusterId;

    public string DnsHostName { get; } = Dns.GetHostName();

    public SiloAddress SiloAddress => field ??= SiloAddress.New(_endpoint, _generation);

    public SiloAddress GatewayAddress => field ??= SiloAddress.New(_endpoint.Address, endpoints.Value.GatewayPort, 0);

    /// <summary>Makes this silo newer than all earlier ones at its address. Called before the silo starts.</summary>
    public async Task FollowEarlierSilosAsync(IMembershipTable table, CancellationToken cancellation)
    {
        foreach (var (earlier, _) in (await table.ReadAllAsync(cancellation)).Members)
            if (earlier.SiloAddress.Endpoint.Equals(_endpoint))
                _generation = Math.Max(_generation, earlier.SiloAddress.Generation + 1);
    }
}
