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
/// <param name="store">The time of the store.</param>
internal sealed class SiloIdentity(
    TimeProvider store, IOptions<SiloOptions> silo, IOptions<ClusterOptions> cluster,
    IOptions<EndpointOptions> endpoints)
    : ILocalSiloDetails
{
    /// <summary>
    /// The highest silo generation that is derived from the clock. The cap leaves higher numbers for all later
    /// restarts.
    /// </summary>
    private const int LastByClock = 2_000_000_000;

    private static readonly DateTimeOffset Epoch = new(2022, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly IPEndPoint _endpoint = new(endpoints.Value.AdvertisedIPAddress, endpoints.Value.SiloPort);
    private int _generation = (int)Math.Clamp((store.GetUtcNow() - Epoch).TotalSeconds, 1, LastByClock);

    public string Name => silo.Value.SiloName;

    public string ClusterId => cluster.Value.ClusterId;

    public string DnsHostName { get; } = Dns.GetHostName();

    public SiloAddress SiloAddress => field ??= SiloAddress.New(_endpoint, _generation);

    public SiloAddress GatewayAddress => field ??= SiloAddress.New(_endpoint.Address, endpoints.Value.GatewayPort, 0);

    /// <summary>Makes this silo newer than all earlier ones at its address. Called before the silo starts.</summary>
    public async Task FollowEarlierSilosAsync(IMembershipTable table, CancellationToken cancellation)
    {
        var read = await table.ReadAllAsync(cancellation);
        var newest = read.Members.Select(row => row.Item1.SiloAddress)
            .Where(earlier => earlier.Endpoint.Equals(_endpoint))
            .Select(earlier => earlier.Generation).DefaultIfEmpty().Max();
        // Adding one could repeat the generation of a row that was removed. The version differs at each start.
        if (newest >= _generation) _generation = newest + Math.Max(1, read.Version.Version);
    }
}
