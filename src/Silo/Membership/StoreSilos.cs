using System.Net;
using System.Net.Sockets;
using Orleans;
using Orleans.Runtime;
using OrleansKv.Grains.Placement;
using OrleansKv.Hosting.Network;
using OrleansKv.Hosting.Options;

namespace OrleansKv.Silo.Membership;

/// <summary>
/// Recognizes this store's silos by the addresses in its cluster file. Silo names and the cluster id are not enough,
/// because a copy of a cluster has the same ones.
/// </summary>
/// <remarks>
/// A host name is resolved again when its silo appears at an unknown IP address, since the node may have moved. While
/// the name cannot be resolved, only the port is compared.
/// </remarks>
internal sealed class StoreSilos : IStoreSilos
{
    /// <summary>The pause between two lookups of the same names.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(2);

    private readonly TimeProvider _time;
    private readonly Func<string, Task<IPAddress[]>> _resolve;
    private volatile IReadOnlyDictionary<NodeId, IPAddress[]> _found = new Dictionary<NodeId, IPAddress[]>();
    private volatile Dictionary<NodeId, ListenAddress> _addresses = [];
    private int _version;
    private int _isLooking;

    /// <param name="resolve">Resolves a host name; null to use DNS.</param>
    public StoreSilos(NodeOptions options, TimeProvider time, Func<string, Task<IPAddress[]>>? resolve = null)
    {
        _time = time;
        _resolve = resolve ?? (host => HostNames.System.ResolveCurrentAsync(host, CancellationToken.None));
        Update(options.Nodes);
    }

    public int Version => Volatile.Read(ref _version);

    /// <summary>The silo addresses of all nodes as one string, which identifies the cluster to an operator.</summary>
    public string Text => string.Join(", ", _addresses.OrderBy(node => node.Key).Select(node => node.Value.Text));

    /// <summary>Replaces the silo addresses after the cluster file has changed.</summary>
    public void Update(IReadOnlyDictionary<NodeId, NodeAddress> nodes)
    {
        _addresses = nodes.Where(node => node.Value.Silo is not null)
            .ToDictionary(node => node.Key, node => new ListenAddress("silo", node.Value.Silo!));
        Interlocked.Increment(ref _version);
    }

    public bool Contains(NodeId node, SiloAddress silo)
    {
        var (ip, port) = (silo.Endpoint.Address, silo.Endpoint.Port);
        if (!_addresses.TryGetValue(node, out var address) || address.Port != port) return false;
        if (address.IsFixed) return address.EndPoint.Address.Equals(ip);
        var found = _found.GetValueOrDefault(node);
        if (found?.Contains(ip) == true) return true;
        if (Interlocked.Exchange(ref _isLooking, 1) == 0) _ = LookUpAsync();
        return found is null;
    }

    public bool Contains(MembershipEntry silo) =>
        NodeId.TryParse(silo.SiloName, out var node) && Contains(node, silo.SiloAddress);

    /// <summary>Resolves the host names now.</summary>
    public async Task ResolveAsync()
    {
        var names = _addresses.Where(node => !node.Value.IsFixed).ToArray();
        var all = await Task.WhenAll(names.Select(node => ResolveAsync(node.Value.Host)));
        _found = names.Zip(all).Where(found => found.Second.Length > 0)
            .ToDictionary(found => found.First.Key, found => found.Second);
        Interlocked.Increment(ref _version);
    }

    private async Task LookUpAsync()
    {
        await ResolveAsync();
        await Task.Delay(Pause, _time);
        Volatile.Write(ref _isLooking, 0);
        Interlocked.Increment(ref _version); // whoever meets the same silo again starts the next look-up
    }

    private async Task<IPAddress[]> ResolveAsync(string host)
    {
        try
        {
            return await _resolve(host);
        }
        catch (SocketException)
        {
            return [];
        }
    }
}
