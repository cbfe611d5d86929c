using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Orleans.Messaging;

namespace OrleansKv.Client;

/// <summary>
/// Gives Orleans its gateway list, from configured addresses and the cluster status. It is needed when the membership
/// table is in the store itself, where a client cannot read it.
/// </summary>
internal sealed class GatewayAddresses(IReadOnlyList<(string Host, int Port)> addresses) : IGatewayListProvider
{
    private const int HighestPort = 65_535;

    private volatile Learned? _learned;
    private IPEndPoint[] _lastVoters = [];

    /// <summary>
    /// How often host names are resolved and the cluster's voters are fetched. Both also happen whenever no gateway is
    /// left.
    /// </summary>
    public static TimeSpan RefreshPeriod => NodeDirectory.Period;

    /// <summary>
    /// How long Orleans avoids a gateway that refused a connection. The next refresh after that restores it.
    /// </summary>
    public TimeSpan MaxStaleness => RefreshPeriod / 2;

    public bool IsUpdatable => true;

    /// <summary>
    /// Fetches the cluster status to update the gateways. Null while the Orleans client is not running.
    /// </summary>
    public Func<Task>? Update { get; set; }

    /// <summary>Called when the Orleans client begins to connect.</summary>
    public Action? Connecting { get; set; }

    public NodeHealth<EndPoint> Health { get; } = GatewayProbe.NewHealth();

    /// <summary>The monitor of connections, which is given every gateway address that Orleans may use.</summary>
    public GatewayWatch? Watch { get; set; }

    public IReadOnlyList<(string Host, int Port)> Given => addresses;

    /// <exception cref="ArgumentException">An address is not host:port, or there is none.</exception>
    public static GatewayAddresses Parse(IReadOnlyList<string> addresses)
    {
        if (addresses.Count == 0) throw new ArgumentException("Name at least one gateway.", nameof(addresses));
        return new([.. addresses.Select(Parse)]);
    }

    public Task InitializeGatewayListProvider()
    {
        Connecting?.Invoke();
        return Task.CompletedTask;
    }

    public override string ToString() => string.Join(", ", addresses.Select(given => $"{given.Host}:{given.Port}"));

    /// <summary>
    /// Learns the gateway addresses from a cluster status, provided that one of them matches a configured address.
    /// Behind NAT they could lead to another store, and Orleans cannot tell stores apart.
    /// </summary>
    public async Task LearnAsync(ClusterStatus status)
    {
        var known = _learned?.Status is { } last && last.ClusterId == status.ClusterId ? last : null;
        if (!(status.Ready || status.Removed) || status.ConfigurationEpoch < known?.ConfigurationEpoch) return;
        var voting = status.Nodes.Where(node => status.Voters?.Contains(node.Node) ?? node.Voter);
        var (all, voters) = (GatewaysOf(status.Nodes), GatewaysOf(voting));
        var isDirect = known is not null || (await ResolveAsync(addresses)).Intersect(await ResolveAsync(all)).Any();
        _learned = isDirect ? new(status, voters, all) : null;
    }

    /// <returns>
    /// The gateways of the voters. If none of them answers, all known addresses, including those of new nodes that have
    /// no vote yet. A gateway that is down stays in the list, because it may be the only one that is up before the next
    /// refresh.
    /// </returns>
    /// <exception cref="SocketException">No name can be resolved.</exception>
    public async Task<IList<Uri>> GetGateways()
    {
        var before = _learned;
        // Orleans also asks when all its gateways have been removed. Only they can name their successors.
        if (Update is { } update) await update();
        var learned = _learned;
        var voters = await ResolveAsync(learned?.Voters ?? []);
        // Former voters stay for one more refresh: Orleans closes unlisted gateways, even with calls in flight.
        IPEndPoint[] gateways = [.. voters.Union(Interlocked.Exchange(ref _lastVoters, voters))];
        var hasHeardVoter = !ReferenceEquals(learned, before) && learned is { Status.Ready: true } && voters.Length > 0;
        if (!hasHeardVoter && !await Health.AnyServesAsync(gateways))
            gateways = await ResolveAsync([.. addresses, .. learned?.All ?? []]);
        if (gateways.Length == 0)
            throw new SocketException((int)SocketError.HostNotFound, $"DNS resolves none of {this}.");
        Watch?.Add(gateways);
        // Orleans would wait for each address that drops packets, at its start or during a call.
        var usable = await Health.ScreenAsync([.. gateways]);
        return [.. usable.Select(ip => new Uri($"gwy.tcp://{ip}/0"))];
    }

    private static (string Host, int Port)[] GatewaysOf(IEnumerable<NodeStatus> nodes) =>
        [.. nodes.Select(node => TryParse(node.Gateway ?? "")).OfType<(string, int)>()];

    /// <summary>Resolves the names. One whose first lookup lags behind the others is left to a later refresh.</summary>
    private static async Task<IPEndPoint[]> ResolveAsync(IReadOnlyList<(string Host, int Port)> named)
    {
        var lookups = named.Select(ResolveOneAsync).ToArray();
        await foreach (var lookup in Task.WhenEach(lookups))
            if (await lookup is not [])
                break;
        // Long enough for the last answer to stand in: Orleans would close a gateway that is missing from the list.
        await Task.WhenAll(lookups).WaitAtMostAsync(2 * HostNames.SlowLookup, RealClock.Time, CancellationToken.None);
        var resolved = await Task.WhenAll(lookups.Where(lookup => lookup.IsCompleted));
        return [.. resolved.SelectMany(found => found).Distinct()];
    }

    private static async Task<IPEndPoint[]> ResolveOneAsync((string Host, int Port) address) =>
        Array.ConvertAll(await HostNames.System.TryResolveAsync(address.Host), ip => new IPEndPoint(ip, address.Port));

    private static (string Host, int Port) Parse(string address) => TryParse(address)
        ?? throw new ArgumentException(
            $"'{address}' is not the address of a gateway: use host:port, as \"gateway\" in the cluster file.",
            nameof(address));

    private static (string Host, int Port)? TryParse(string address)
    {
        var colon = address.LastIndexOf(':');
        var host = address[..Math.Max(0, colon)];
        var isPort = int.TryParse(
            address.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port);
        return isPort && port is >= 1 and <= HighestPort && Uri.CheckHostName(host) != UriHostNameType.Unknown
            ? (host, port)
            : null;
    }

    private sealed record Learned(
        ClusterStatus Status, (string Host, int Port)[] Voters, (string Host, int Port)[] All);
}
