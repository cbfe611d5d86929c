using System.Net;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Logging;
using OrleansKv.Hosting;
using OrleansKv.Hosting.Network;
using OrleansKv.Hosting.Options;
using OrleansKv.Redis;
using OrleansKv.Redis.Commands;
using OrleansKv.Replication;
using OrleansKv.Replication.Cluster;

namespace OrleansKv.Silo;

/// <summary>The Redis port of a node: a second listener of the server that serves HTTP.</summary>
internal static class RedisPort
{
    /// <exception cref="StartException">The port is taken, by another program or by this node.</exception>
    public static void EnsureFree(NodeAddress self)
    {
        if (self.RedisListener is not { } redis) return;
        string?[] others =
            [self.HttpListener.Text, self.PeerListener.Text, self.Listen?.Silo ?? self.Silo,
            self.Listen?.Gateway ?? self.Gateway];
        if (others.OfType<string>().Any(other => new ListenAddress("", other).Port == redis.Port))
            throw new StartException($"the Redis address {redis.Text} reuses a port of this node: choose another");
        redis.EnsureFree();
    }

    /// <summary>Adds the Redis listener and its services to the node's server.</summary>
    /// <returns>The counters of refused commands; null if the node has no Redis port.</returns>
    public static RefusedCommands? Add(NodeHttp http, NodeSetup setup, ReplicaHost host, ClusterSettings settings)
    {
        var self = setup.Options.Self;
        if (self.RedisListener is not { } redis) return null;
        http.Builder.WebHost.ConfigureKestrel(kestrel => redis.Listen(kestrel, RespServer.UseRedis));
        var listensEverywhere = IPAddress.TryParse(redis.Host, out var address)
            && (address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any));
        var name = listensEverywhere ? new ListenAddress("http", self.Http).Host : redis.Host;
        var hosting = new RedisHosting(
            () => host.StoreTime is { Median: { IsKnown: true } clock }
                ? clock.Latest
                : host.StoreTime.OwnUnixNow,
            ConnectionLimit.ActivityOf)
        {
            Address = new(name.Trim('[', ']'), redis.Port),
            OrdersByKey = settings.RedisOrdersByKey,
        };
        var refused = new RefusedCommands(setup.Logs);
        http.Builder.Services.AddRedis(hosting, host.Messages, refused);
        return refused;
    }

    public static void Announce(NodeOptions options, ILogger log)
    {
        if (options.Self.Redis is { } address) Log.ServesRedis(log, options.Node, address);
    }
}
