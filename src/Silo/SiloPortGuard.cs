using System.Buffers;
using System.Buffers.Binary;
using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Orleans;
using Orleans.Configuration;
using Orleans.Hosting;
using OrleansKv.Hosting.Network;
using OrleansKv.Storage;

namespace OrleansKv.Silo;

/// <summary>
/// Closes connections to the silo and gateway ports that do not begin with Orleans' preamble. Orleans refuses them as
/// well, but keeps receiving until the connection is closed, without a bound: garbage would fill the memory of the
/// node.
/// </summary>
internal static class SiloPortGuard
{
    /// <summary>
    /// The maximum length of the preamble that opens an Orleans connection, after its four-byte length prefix.
    /// </summary>
    private const int LongestPreamble = 1024;

    /// <summary>The connection limit for each port, derived from the process's limit on open files.</summary>
    private static readonly int MaxOpen = OpenFiles.Current.Silos;

    /// <summary>The limit on connections that have not sent their first bytes yet. Further ones are closed.</summary>
    private static readonly int MaxSilent = Math.Min(256, MaxOpen / 2);

    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Limits the connections to the silo and gateway ports. Must be configured before TLS, to count connections that
    /// never finish the handshake.
    /// </summary>
    /// <param name="closing">
    /// When canceled, closes both ports and their connections, even if the silo has not stopped.
    /// </param>
    public static void LimitConnections(ISiloBuilder silo, CancellationToken closing)
    {
        // Orleans registers the listeners of the silo port and of the gateway under keys that are not public.
        foreach (var port in silo.Services.Where(s => s.ServiceType == typeof(IConnectionListenerFactory)).ToArray())
        {
            silo.Services.Remove(port);
            silo.Services.AddKeyedSingleton<IConnectionListenerFactory>(port.ServiceKey, (provider, key) =>
                new LimitedListeners(
                    new Closable((IConnectionListenerFactory)port.KeyedImplementationFactory!(provider, key), closing),
                    ConnectionLimit.Within(MaxOpen, MaxOpen)));
        }
        silo.Configure<SiloConnectionOptions>(options =>
        {
            options.ConfigureSiloInboundConnection(Use);
            options.ConfigureGatewayInboundConnection(Use);
        });

        void Use(IConnectionBuilder connections) => connections.Use(ConnectionLimit.Release).Use(
            next => async connection =>
            {
                await using var closed = closing.Register(connection.Abort);
                await next(connection);
            });
    }

    /// <summary>
    /// Adds the preamble check to both ports. Must be configured after TLS, to see the decrypted bytes.
    /// </summary>
    public static void Guard(ISiloBuilder silo) => silo.Configure<SiloConnectionOptions>(options =>
    {
        options.ConfigureSiloInboundConnection(Add);
        options.ConfigureGatewayInboundConnection(Add);
    });

    private static void Add(IConnectionBuilder connections)
    {
        var silent = 0;
        connections.Use(next => async connection =>
        {
            if (!await IsOrleansAsync(connection))
            {
                connection.Abort();
                return;
            }
            ConnectionLimit.ActivityOf(connection)(true); // it is never closed to make room
            await next(connection);
        });

        async Task<bool> IsOrleansAsync(ConnectionContext connection)
        {
            try
            {
                return Interlocked.Increment(ref silent) <= MaxSilent && await BeginsAsOrleansAsync(connection);
            }
            finally
            {
                Interlocked.Decrement(ref silent);
            }
        }
    }

    private static async Task<bool> BeginsAsOrleansAsync(ConnectionContext connection)
    {
        var input = connection.Transport.Input;
        using var limit = new CancellationTokenSource(MaxWait, TimeProvider.System);
        try
        {
            var read = await input.ReadAtLeastAsync(sizeof(int), limit.Token);
            var begin = read.Buffer;
            var isOrleans = begin.Length >= sizeof(int) && LengthIn(begin) is > 0 and <= LongestPreamble;
            input.AdvanceTo(begin.Start); // Orleans reads it again
            return isOrleans;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return false;
        }
    }

    private static int LengthIn(ReadOnlySequence<byte> begin)
    {
        Span<byte> length = stackalloc byte[sizeof(int)];
        begin.Slice(0, sizeof(int)).CopyTo(length);
        return BinaryPrimitives.ReadInt32LittleEndian(length);
    }

    private sealed class Closable(IConnectionListenerFactory listeners, CancellationToken closing)
        : IConnectionListenerFactory
    {
        public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken)
        {
            var listener = await listeners.BindAsync(endpoint, cancellationToken);
            closing.Register(() => _ = listener.UnbindAsync(CancellationToken.None).AsTask());
            return listener;
        }
    }
}
