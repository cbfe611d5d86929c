using System.Net.Security;

namespace OrleansKv.Hosting.Network;

/// <summary>TLS for connections to another node.</summary>
public static class PeerTls
{
    /// <param name="node">The node whose certificate the other side must have, whatever its address is.</param>
    public static SslClientAuthenticationOptions To(NodeId node, ClusterCertificates certificates) => new()
    {
        EnabledSslProtocols = ServerTls.Protocols,
        CertificateChainPolicy = ClusterCertificates.Trust([]),
        LocalCertificateSelectionCallback = (_, _, _, _, _) => certificates.Current.Own,
        RemoteCertificateValidationCallback = (_, remote, _, _) => certificates.OwnerOf(remote)?.Node == node,
    };
}
