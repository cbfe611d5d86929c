using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;

namespace OrleansKv.Hosting.Network;

/// <summary>TLS for the ports of a node and its connections to peers, always with the newest certificate.</summary>
internal static class NodeTls
{
    public const SslProtocols Protocols = SslProtocols.Tls12 | SslProtocols.Tls13;

    /// <summary>The time limit for a TLS handshake, so that a stalled client cannot hold a socket.</summary>
    public static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(5);

    /// <summary>The TLS options for one connection to another node, with the current certificate.</summary>
    /// <param name="node">The node whose certificate the other side must have, whatever its address is.</param>
    public static SslClientAuthenticationOptions ToPeer(NodeId node, ClusterCertificates certificates) => new()
    {
        EnabledSslProtocols = Protocols,
        CertificateChainPolicy = ClusterCertificates.Trust([]),
        ClientCertificateContext = certificates.Current.Context,
        RemoteCertificateValidationCallback = (_, remote, sent, _) => certificates.OwnerOf(remote, sent)?.Node == node,
    };

    /// <summary>Enables mutual TLS on a listener, so that only nodes of the cluster may connect.</summary>
    /// <param name="refused">Called with the address and the reason when a certificate is refused.</param>
    internal static void UseTlsForNodes(
        this ListenOptions listen, ClusterCertificates certificates, Action<IPAddress?, string> refused) =>
        listen.UseHttps(Callback(certificates, (connection, owner) =>
        {
            if (owner?.Node is not null) return true;
            var remote = (connection.RemoteEndPoint as IPEndPoint)?.Address;
            refused(remote, "It has no valid certificate of a node of this cluster.");
            return false;
        }));

    /// <summary>
    /// Enables TLS on a listener that anyone may connect to. A client certificate of this cluster is recorded as the
    /// connection's <see cref="CertificateOwner"/> feature; other certificates are ignored.
    /// </summary>
    public static void UseTlsForClients(this ListenOptions listen, ClusterCertificates certificates)
    {
        listen.Protocols = HttpProtocols.Http1; // the limits of connections and requests are those without TLS
        var tls = Callback(certificates, (connection, owner) =>
        {
            if (owner is not null) connection.Features.Set(owner);
            return true;
        });
        var answerHello = tls.OnConnection;
        tls.OnConnection = async handshake =>
        {
            await HandshakeTurns.WaitAsync(handshake.Connection.ConnectionClosed, handshake.CancellationToken);
            return await answerHello(handshake);
        };
        listen.UseHttps(tls);
    }

    private static TlsHandshakeCallbackOptions Callback(
        ClusterCertificates certificates, Func<ConnectionContext, CertificateOwner?, bool> isAccepted) => new()
        {
            HandshakeTimeout = HandshakeTimeout,
            OnConnection = handshake => new(new SslServerAuthenticationOptions
            {
                ServerCertificateContext = certificates.Current.Context,
                ClientCertificateRequired = true, // asked for; the callback decides
                CertificateChainPolicy = ClusterCertificates.Trust([]),
                EnabledSslProtocols = Protocols,
                RemoteCertificateValidationCallback = (_, remote, sent, _) =>
                    isAccepted(handshake.Connection, certificates.OwnerOf(remote, sent)),
            }),
        };
}
