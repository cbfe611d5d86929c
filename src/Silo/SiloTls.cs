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
    /// <summary>
    /// A placeholder for the TLS target host. Peers are verified by the identity in their certificates, not by host
    /// name.
    /// </summary>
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
            // Orleans demands a selector. That cannot send intermediate CAs, so each handshake gets a context instead.
            LocalServerCertificateSelector = (_, _) => certificates.Current.Own,
            RemoteCertificateMode = RemoteCertificateMode.RequireCertificate,
            ClientCertificateMode = RemoteCertificateMode.AllowCertificate, // it is set for each connection
            RemoteCertificateValidation = (remote, sent, _) =>
                certificates.OwnerOf(remote, sent) is { } owner && isAccepted(owner),
            OnAuthenticateAsClient = (_, client) =>
            {
                var tls = (SslClientAuthenticationOptions)client.SslClientAuthenticationOptions;
                tls.TargetHost = AnyHost;
                tls.ClientCertificateContext = certificates.Current.Context;
                tls.CertificateChainPolicy = ClusterCertificates.Trust([]);
            },
            OnAuthenticateAsServer = (_, server) =>
            {
                var tls = (SslServerAuthenticationOptions)server.SslServerAuthenticationOptions;
                tls.ServerCertificateSelectionCallback = null;
                tls.ServerCertificateContext = certificates.Current.Context;
                tls.CertificateChainPolicy = ClusterCertificates.Trust([]);
            },
        };
}
