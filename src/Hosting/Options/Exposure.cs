using System.Net;
using OrleansKv.Hosting.Network;
using OrleansKv.Replication.Cluster;

namespace OrleansKv.Hosting.Options;

/// <summary>A node without credentials listens only on this machine, unless the operator says otherwise.</summary>
internal static class Exposure
{
    /// <exception cref="StartException">Another machine could reach a port that asks for no credentials.</exception>
    public static void Check(NodeOptions options, ClusterFile file)
    {
        if (file.Tls is not null || file.Insecure) return;
        var self = options.Self;
        IEnumerable<ListenAddress> ports = [self.HttpListener, self.PeerListener];
        if (self.RedisListener is { } redis) ports = ports.Append(redis);
        if (file.Membership is not null)
            ports = ports.Concat(
                new[] { self.Listen?.Silo ?? self.Silo, self.Listen?.Gateway ?? self.Gateway }
                    .OfType<string>().Select(text => new ListenAddress("silo", text)));
        foreach (var port in ports)
            if (!IPAddress.IsLoopback(port.EndPoint.Address))
                throw new StartException(
                    $"other machines could read and change everything at {port.Text}, because the cluster file has no"
                    + " \"tls\" (see 'Securing a cluster' in docs/operations.md); --insecure allows it");
    }
}
