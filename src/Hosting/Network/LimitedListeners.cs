using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace OrleansKv.Hosting.Network;

/// <summary>
/// Listeners that apply a <see cref="ConnectionLimit"/> before they accept the next connection. Middleware would be too
/// late: it runs on another thread, and by then a burst of connections could have used all file descriptors of the
/// process.
/// </summary>
internal sealed class LimitedListeners(IConnectionListenerFactory listeners, ConnectionLimit limit)
    : IConnectionListenerFactory
{
    /// <summary>
    /// Makes Kestrel use these listeners. The endpoints of the server must use <see cref="ConnectionLimit.Release"/>.
    /// </summary>
    public static void UseInKestrel(IServiceCollection services, ConnectionLimit limit) =>
        services.RemoveAll<IConnectionListenerFactory>().AddSingleton<IConnectionListenerFactory>(provider =>
            new LimitedListeners(ActivatorUtilities.CreateInstance<SocketTransportFactory>(provider), limit));

    public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken) =>
        new Listener(await listeners.BindAsync(endpoint, cancellationToken), limit);

    private sealed class Listener(IConnectionListener listener, ConnectionLimit limit) : IConnectionListener
    {
        /// <summary>
        /// How many connections are accepted before the loop yields to the node's other work, such as pings.
        /// </summary>
        private const int Batch = 32;

        private long _accepted;

        public EndPoint EndPoint => listener.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken)
        {
            if (++_accepted % Batch == 0) await Task.Yield();
            while (await listener.AcceptAsync(cancellationToken) is { } connection)
            {
                if (limit.TryAdmit(connection)) return connection;
                await connection.DisposeAsync();
            }
            return null;
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken) => listener.UnbindAsync(cancellationToken);

        public ValueTask DisposeAsync() => listener.DisposeAsync();
    }
}
