using System.Net.Security;
using Microsoft.AspNetCore.Connections;
using Orleans;
using Orleans.Configuration;
using Orleans.Connections.Security;
using Orleans.Hosting;
using OrleansKv.Hosting.Network;

namespace OrleansKv.Silo;

/// <summary>
/// Mutual TLS for the ports of a silo: only nodes connect to the silo port, nodes and clients to the gateway.
/// </summary>
internal static class SiloTls
{
    /// <summary>Anything: what a certificate names is checked, not the address.</summary>
    private const string AnyHost = "orleanskv";

    public static void UseCertificates(this ISiloBuilder silo, ClusterCertificates certificates) =>
        silo.Configure<SiloConnectionOptions>(options =>
        {
            var nodes = Options(certificates, owner => owner.Node is not null);
            var members = Options(certificates, _ => true);
            options.ConfigureSiloInboundConnection(connection => connection.UseServerTls(nodes));
            options.ConfigureSiloOutboundConnection(connection => connection.UseClientTls(nodes));
            options.ConfigureGatewayInboundConnection(connection => connection.UseServerTls(members));
        });

    private static TlsOptions Options(
        ClusterCertificates certificates, Func<CertificateOwner, bool> isAccepted) => new()
        {
            HandshakeTimeout = ServerTls.HandshakeTimeout,
            SslProtocols = ServerTls.Protocols,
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
