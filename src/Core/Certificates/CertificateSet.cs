using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace OrleansKv;

/// <summary>The validated CAs, certificate and key, as loaded at one time. Changed files produce a new set.</summary>
internal sealed class CertificateSet
{
    private readonly CertificateFile[] _files;

    /// <param name="files">The files of the CA, of the certificate, and of its key.</param>
    /// <exception cref="IOException">The certificate cannot be used; the message says what to do.</exception>
    public CertificateSet(CertificateFile[] files, CertificateOwner owner)
    {
        _files = files;
        Authorities = files[0].Certificates();
        var own = files[1].WithKey(files[2]);
        var chain = CertificateChain.Of(own.Certificate, own.Bundle, Authorities);
        if (chain.Problem is { } problem)
            throw new IOException($"{files[1].Path} is not valid: {problem}. {Advice(chain, owner)}", CauseIn(chain));
        var named = CertificateOwner.In(own.Certificate, owner.Cluster);
        if (!owner.DnsName.Equals(named?.DnsName, StringComparison.OrdinalIgnoreCase))
            throw new IOException(
                $"The certificate in {files[1].Path} is not that of {owner} in cluster '{owner.Cluster}': its subject "
                + $"alternative names must have the DNS name {owner.DnsName}, and that of no other node or client.");
        Issuers = [.. chain.Issuers];
        Expiry = chain.Expiry;
        // The handshake names our CAs, so that browsers do not offer unrelated certificates. Windows cannot do that.
        var trust = SslCertificateTrust.CreateForX509Collection(
            Authorities, sendTrustInHandshake: !OperatingSystem.IsWindows());
        Context = own.ToContext(trust);
    }

    public X509Certificate2Collection Authorities { get; }

    /// <summary>The CAs above the certificate of this process.</summary>
    public IReadOnlyList<X509Certificate2> Issuers { get; }

    /// <summary>The certificate of this process, with its private key.</summary>
    public X509Certificate2 Own => Context.TargetCertificate;

    /// <summary>
    /// The certificate and intermediate CAs that this process presents in TLS handshakes, as a server and as a client.
    /// </summary>
    public SslStreamCertificateContext Context { get; }

    public CertificateExpiry Expiry { get; }

    /// <summary>Whether the given files have the same content as those from which this set was loaded.</summary>
    public bool IsMadeOf(CertificateFile[] files) =>
        files.Zip(_files).All(pair => pair.First.Content.SequenceEqual(pair.Second.Content));

    private static CertificateDatesException? CauseIn(CertificateChain chain) =>
        chain.IsEarly || chain.IsExpired ? new(chain.ValidFrom, chain.Expiry.Time) : null;

    private static string Advice(CertificateChain chain, CertificateOwner owner) => chain switch
    {
        { IsExpired: true, Expiry.Authority: not null } => "Replace the CA: docs/certificates.md has the steps.",
        { IsExpired: true } =>
            $"'./kv certs renew {(owner.IsClient ? "--client " : "")}{owner.Name}' or your own CA creates a new one.",
        { IsEarly: true } => "Check the clock of this machine.",
        _ => "Check that ca.crt has its CA, that any intermediate CAs are in one of the two files, and that the clock "
            + "is right.",
    };
}
