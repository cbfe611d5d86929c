using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Redis.Commands;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis;

/// <summary>The store over the protocol of Redis. The contract for clients is docs/redis.md.</summary>
public static class RespServer
{
    /// <summary>The host registers <see cref="StoreEngine"/> and <see cref="IClusterView"/>.</summary>
    public static IServiceCollection AddRedis(
        this IServiceCollection services, RedisHosting hosting, IPeerMessages peers, RefusedCommands refused) =>
        services.AddSingleton(hosting).AddSingleton(refused).AddSingleton(new PeerPorts(peers))
            .AddSingleton<ChannelHub>().AddSingleton<Sentinel>().AddSingleton<RedisClients>().AddSingleton<RedisNode>()
            .AddHostedService(provider => provider.GetRequiredService<RedisClients>())
            .AddHostedService(provider => provider.GetRequiredService<Sentinel>());

    /// <summary>Makes a listener speak RESP instead of HTTP. TLS and the limit of connections come before it.</summary>
    public static void UseRedis(this ListenOptions listen) => listen.Run(async connection =>
    {
        if (connection.Features.Get<IConnectionSocketFeature>()?.Socket is { } socket) KeepAlive(socket);
        using var client = new RespConnection(connection, listen.ApplicationServices.GetRequiredService<RedisNode>());
        await client.RunAsync();
    });

    /// <summary>RESP has no heartbeat: a subscriber that has vanished would hold its watches forever.</summary>
    private static void KeepAlive(Socket socket)
    {
        try
        {
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, RedisLimits.ProbeSeconds);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // It is closed already, which the first read will find.
        }
    }
}
