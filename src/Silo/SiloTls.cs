using System.Net.Security;
using Microsoft.AspNetCore.Connections;
using Orleans.Configuration;
using Orleans.Connections.Security;
using Orleans.Hosting;
using OrleansKv.Engine;
using OrleansKv.Hosting.Network;
using OrleansKv.Replication;

namespace OrleansKv.Silo;

/// <summary>
/// Mutual TLS for the ports of a silo: only voters connect to the silo port, voters and clients to the gateway.
/// </summary>
internal static class SiloTls
{
    /// <summary>Anything: what a certificate names is checked, not the address.</summary>
    private const string AnyHost = "orleanskv";

    public static void UseCertificates(
        this ISiloBuilder silo, ClusterCertificates certificates, AccessControl access, ReplicaHost replica)
    {
        var nodes = Options(certificates, owner => owner.Node is not null && access.Trusts(owner.Node));
        var members = Options(certificates, owner => access.Trusts(owner.Node));
        silo.Configure<SiloConnectionOptions>(options =>
        {
            options.ConfigureSiloInboundConnection(connection => Recheck(connection, c => c.UseServerTls(nodes)));
            options.ConfigureSiloOutboundConnection(connection => Recheck(connection, c => c.UseClientTls(nodes)));
            options.ConfigureGatewayInboundConnection(connection => Recheck(connection, c => c.UseServerTls(members)));
        });

        void Recheck(IConnectionBuilder connections, Action<IConnectionBuilder> useTls)
        {
            useTls(connections);
            connections.Use(next => connection => ServeWhileTrustedAsync(connection, next));
        }

        // Orleans keeps a connection open for good, so it is closed when the node at its other end is removed.
        async Task ServeWhileTrustedAsync(ConnectionContext connection, ConnectionDelegate next)
        {
            var node = certificates.OwnerOf(connection.Features.Get<ITlsConnectionFeature>()?.RemoteCertificate)?.Node;
            replica.Switched += Check;
            try
            {
                Check();
                await next(connection);
            }
            finally
            {
                replica.Switched -= Check;
            }

            void Check()
            {
                if (!access.Trusts(node)) connection.Abort(new($"{node} was removed from the cluster."));
            }
        }
    }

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
