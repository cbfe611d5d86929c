using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace OrleansKv;

/// <summary>One version of the certificates in a folder.</summary>
internal sealed class CertificateSet
{
    private readonly X509Certificate2Collection _authorities;

    private CertificateSet(string[] texts, X509Certificate2Collection authorities, X509Certificate2 own)
    {
        (Texts, _authorities, Own) = (texts, authorities, own);
        // Named in the handshake, so that browsers do not offer certificates of others. Windows cannot do it.
        var trust = OperatingSystem.IsWindows()
            ? null
            : SslCertificateTrust.CreateForX509Collection(authorities, sendTrustInHandshake: true);
        // Clients know the CA: it need not be sent, and no other certificate is looked for.
        Context = SslStreamCertificateContext.Create(own, additionalCertificates: null, offline: true, trust);
    }

    /// <summary>The files as they were read, to notice changes.</summary>
    public IReadOnlyList<string> Texts { get; }

    /// <summary>The certificate of this process, with its private key.</summary>
    public X509Certificate2 Own { get; }

    public SslStreamCertificateContext Context { get; }

    /// <exception cref="IOException">A file cannot be read, or the certificate cannot be used.</exception>
    public static CertificateSet Load(string[] paths, CertificateOwner owner)
    {
        try
        {
            return Parse(Read(paths), owner);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new IOException($"{string.Join(", ", paths)}: not a valid certificate and its key ({e.Message})", e);
        }
    }

    /// <exception cref="IOException">A file cannot be read, perhaps because it belongs to another user.</exception>
    public static string[] Read(string[] paths)
    {
        try
        {
            return [.. paths.Select(File.ReadAllText)];
        }
        catch (UnauthorizedAccessException e)
        {
            throw new IOException(e.Message, e);
        }
    }

    /// <returns>The owner, if an authority of the cluster issued the certificate and it is valid now.</returns>
    public CertificateOwner? OwnerOf(X509Certificate2 certificate, string cluster) =>
        WhyNotTrusted(certificate) is null ? CertificateOwner.In(certificate, cluster) : null;

    private static CertificateSet Parse(string[] texts, CertificateOwner owner)
    {
        var authorities = new X509Certificate2Collection();
        authorities.ImportFromPem(texts[0]);
        if (authorities.Count == 0) throw new CryptographicException("the file of the CA has no certificate");
        var set = new CertificateSet(texts, authorities, WithKey(X509Certificate2.CreateFromPem(texts[1], texts[2])));
        if (set.WhyNotTrusted(set.Own) is { } problem) throw new CryptographicException(problem);
        return CertificateOwner.In(set.Own, owner.Cluster) is { } named && named.DnsName.Equals(
            owner.DnsName, StringComparison.OrdinalIgnoreCase)
            ? set
            : throw new CryptographicException($"the certificate is not that of {owner} in cluster '{owner.Cluster}'");
    }

    /// <summary>Windows cannot use a key that exists only in memory for TLS.</summary>
    /// <param name="certificate">Read from PEM files; do not use it afterwards.</param>
    internal static X509Certificate2 WithKey(X509Certificate2 certificate)
    {
        if (!OperatingSystem.IsWindows()) return certificate;
        using (certificate)
            return X509CertificateLoader.LoadPkcs12(certificate.Export(X509ContentType.Pkcs12), null);
    }

    private string? WhyNotTrusted(X509Certificate2 certificate)
    {
        using var chain = new X509Chain { ChainPolicy = ClusterCertificates.Trust(_authorities) };
        if (chain.Build(certificate)) return null;
        return chain.ChainStatus is [var first, ..]
            ? $"{first.StatusInformation.TrimEnd('.', ' ', '\n')}; valid until {certificate.NotAfter:yyyy-MM-dd HH:mm}"
            : "the certificate is not valid";
    }
}
