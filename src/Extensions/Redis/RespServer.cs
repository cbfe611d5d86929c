using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Redis.Commands;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis;

/// <summary>
/// Serves the store over the Redis protocol (RESP). docs/redis.md describes what clients can rely on.
/// </summary>
internal static class RespServer
{
    /// <summary>
    /// Adds the services of the Redis port. The host must register <see cref="StoreEngine"/> and
    /// <see cref="IClusterView"/>.
    /// </summary>
    public static IServiceCollection AddRedis(
        this IServiceCollection services, RedisHosting hosting, IPeerMessages peers, RefusedCommands refused) =>
        services.AddSingleton(hosting).AddSingleton(refused).AddSingleton(new PeerPorts(peers))
            .AddSingleton<ChannelHub>().AddSingleton<Sentinel>().AddSingleton<RedisClients>().AddSingleton<RedisNode>()
            .AddHostedService(provider => provider.GetRequiredService<RedisClients>())
            .AddHostedService(provider => provider.GetRequiredService<Sentinel>());

    /// <summary>
    /// Makes a listener speak RESP instead of HTTP. Add TLS and the connection limit before calling this.
    /// </summary>
    public static void UseRedis(this ListenOptions listen) => listen.Run(async connection =>
    {
        if (connection.Features.Get<IConnectionSocketFeature>()?.Socket is { } socket) KeepAlive(socket);
        using var client = new RespConnection(connection, listen.ApplicationServices.GetRequiredService<RedisNode>());
        await client.RunAsync();
    });

    /// <summary>
    /// Turns on TCP keep-alive. RESP has no heartbeat, so a vanished subscriber would otherwise hold its watches
    /// forever.
    /// </summary>
    private static void KeepAlive(Socket socket)
    {
        try
        {
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, RedisLimits.ProbeSeconds);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The socket is already closed, which the first read will notice.
        }
    }
}
