using System.Buffers;
using System.Buffers.Binary;
using System.Net.Security;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Orleans;
using Orleans.Configuration;
using Orleans.Connections.Security;
using Orleans.Hosting;
using OrleansKv.Engine;
using OrleansKv.Hosting.Network;
using OrleansKv.Storage;

namespace OrleansKv.Silo;

/// <summary>
/// Closes connections to the silo and gateway ports that do not begin as Orleans does. Orleans refuses them as well,
/// but keeps receiving until the connection is closed, without a bound: garbage would fill the memory of the node.
/// </summary>
internal static class SiloPortGuard
{
    /// <summary>Orleans begins with a preamble: its length in four bytes, then at most this many bytes.</summary>
    private const int LongestPreamble = 1024;

    /// <summary>Connections to a port: the process may not open more files.</summary>
    private static readonly int MaxOpen = OpenFiles.Current.Silos;

    /// <summary>Connections that have not sent anything yet; the next one is closed.</summary>
    private static readonly int MaxSilent = Math.Min(256, MaxOpen / 2);

    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(5);

    /// <summary>Must be configured before TLS, to count connections that never finish the handshake.</summary>
    public static void LimitConnections(ISiloBuilder silo)
    {
        // Orleans registers the listeners of the silo port and of the gateway under keys that are not public.
        foreach (var port in silo.Services.Where(s => s.ServiceType == typeof(IConnectionListenerFactory)).ToArray())
        {
            silo.Services.Remove(port);
            silo.Services.AddKeyedSingleton<IConnectionListenerFactory>(port.ServiceKey, (provider, key) =>
                new LimitedListeners(
                    (IConnectionListenerFactory)port.KeyedImplementationFactory!(provider, key),
                    ConnectionLimit.Within(MaxOpen, MaxOpen)));
        }
        silo.Configure<SiloConnectionOptions>(options =>
        {
            options.ConfigureSiloInboundConnection(connections => connections.Use(ConnectionLimit.Release));
            options.ConfigureGatewayInboundConnection(connections => connections.Use(ConnectionLimit.Release));
        });
    }

    /// <summary>Must be configured after TLS, to see what is inside it.</summary>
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
}

/// <summary>
/// Mutual TLS for the ports of a silo: only voters connect to the silo port, voters and clients to the gateway.
/// </summary>
internal static class SiloTls
{
    /// <summary>Anything: what a certificate names is checked, not the address.</summary>
    private const string AnyHost = "orleanskv";

    public static void UseCertificates(
        this ISiloBuilder silo, ClusterCertificates certificates, AccessControl access) =>
        silo.Configure<SiloConnectionOptions>(options =>
        {
            var nodes = Options(certificates, owner => owner.Node is not null && access.Trusts(owner.Node));
            var members = Options(certificates, owner => access.Trusts(owner.Node));
            options.ConfigureSiloInboundConnection(connection => connection.UseServerTls(nodes));
            options.ConfigureSiloOutboundConnection(connection => connection.UseClientTls(nodes));
            options.ConfigureGatewayInboundConnection(connection => connection.UseServerTls(members));
        });

    private static TlsOptions Options(
        ClusterCertificates certificates, Func<CertificateOwner, bool> isAccepted) => new()
        {
            HandshakeTimeout = NodeTls.HandshakeTimeout,
            SslProtocols = NodeTls.Protocols,
            LocalServerCertificateSelector = (_, _) => certificates.Current.Own,
            LocalClientCertificateSelector = (_, _, _, _, _) => certificates.Current.Own,
            RemoteCertificateMode = RemoteCertificateMode.RequireCertificate,
            ClientCertificateMode = RemoteCertificateMode.AllowCertificate, // of the selector, for each connection
            RemoteCertificateValidation = (remote, _, _) =>
                certificates.OwnerOf(remote) is { } owner && isAccepted(owner),
            OnAuthenticateAsClient = (_, client) =>
            {
                client.TargetHost = AnyHost;
                ((SslClientAuthenticationOptions)client.SslClientAuthenticationOptions).CertificateChainPolicy =
                    ClusterCertificates.Trust([]);
            },
            OnAuthenticateAsServer = (_, server) =>
                ((SslServerAuthenticationOptions)server.SslServerAuthenticationOptions).CertificateChainPolicy =
                    ClusterCertificates.Trust([]),
        };
}
