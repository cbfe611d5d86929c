using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace OrleansKv.Cli.Certificates;

/// <summary>Makes the certificates of a cluster: its authority (CA), and those that the CA issues.</summary>
internal static class CertificateMaker
{
    /// <summary>How far a new certificate is backdated, so that machines with slow clocks accept it.</summary>
    private static readonly TimeSpan Tolerance = TimeSpan.FromHours(1);

    private static readonly OidCollection ServerAndClient =
        [new Oid("1.3.6.1.5.5.7.3.1"), new Oid("1.3.6.1.5.5.7.3.2")];

    public static X509Certificate2 MakeAuthority(string cluster, DateTimeOffset now, int days)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN=OrleansKv CA of {cluster}", key, HashAlgorithmName.SHA256);
        // With a path length of 0, this CA cannot issue intermediate CAs.
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, true, 0, critical: true));
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, critical: true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        return request.CreateSelfSigned(now - Tolerance, now.AddDays(days));
    }

    /// <param name="hosts">Host names and IP addresses at which HTTP clients call a node.</param>
    /// <returns>The certificate, bundled with its intermediate CAs. It ends with its CA at the latest.</returns>
    /// <exception cref="IOException">This CA cannot issue a certificate that nodes would accept.</exception>
    public static KeyedCertificate Issue(
        KeyedCertificate authority, CertificateOwner owner, IEnumerable<string> hosts, DateTimeOffset now, int days)
    {
        var issuer = authority.Certificate;
        if (now >= issuer.NotAfter)
            throw Unusable($"it expired on {issuer.NotAfter:yyyy-MM-dd}. Renew it, or run 'kv certs renew --ca'");
        if (now < issuer.NotBefore)
            throw Unusable($"it is not valid before {issuer.NotBefore.ToUniversalTime():u}. Check the clock");
        if (!IsAuthority(issuer)) throw Unusable("it lacks basicConstraints=CA:TRUE. Use the certificate of a CA");

        // The constraints of a company's CA may forbid these names. That must show before a good file is replaced.
        var issued = Sign(issuer, owner, hosts, now, days);
        var chain = CertificateChain.Of(issued, [], authority.Bundle, now);
        return chain.Problem is { } problem
            ? throw Unusable($"the certificate of {string.Join(", ", NamesIn(issued))} would be refused: {problem}")
            : new(issued, [.. chain.Intermediates]);

        IOException Unusable(string why) => new($"'{issuer.Subject}' in ca.crt cannot issue certificates: {why}.");
    }

    public static bool IsAuthority(X509Certificate2 certificate) =>
        certificate.Extensions.OfType<X509BasicConstraintsExtension>().Any(limits => limits.CertificateAuthority);

    private static X509Certificate2 Sign(
        X509Certificate2 authority, CertificateOwner owner, IEnumerable<string> hosts, DateTimeOffset now, int days)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={owner.DnsName}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(false, false, 0, critical: true));
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, critical: true));
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension(ServerAndClient, critical: false));
        if (authority.Extensions.OfType<X509SubjectKeyIdentifierExtension>().FirstOrDefault() is { } id)
            request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromSubjectKeyIdentifier(id));
        request.CertificateExtensions.Add(Names(owner, hosts));
        var end = now.AddDays(days);
        if (end > authority.NotAfter) end = authority.NotAfter;
        using var signingKey = (AsymmetricAlgorithm?)authority.GetRSAPrivateKey() ?? authority.GetECDsaPrivateKey();
        var signer = signingKey switch
        {
            RSA rsa => X509SignatureGenerator.CreateForRSA(rsa, RSASignaturePadding.Pkcs1),
            ECDsa curve => X509SignatureGenerator.CreateForECDsa(curve),
            _ => throw new IOException("ca.key cannot sign certificates: the CA needs an RSA or ECDSA key."),
        };
        using var issued = request.Create(
            authority.SubjectName, signer, now - Tolerance, end, RandomNumberGenerator.GetBytes(16));
        return issued.CopyWithPrivateKey(key);
    }

    /// <returns>The DNS names and IP addresses that a certificate is for.</returns>
    public static string[] NamesIn(X509Certificate2 certificate) =>
        [.. certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>()
            .SelectMany(e => e.EnumerateDnsNames().Concat(e.EnumerateIPAddresses().Select(ip => ip.ToString())))];

    private static X509Extension Names(CertificateOwner owner, IEnumerable<string> hosts)
    {
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(owner.DnsName);
        foreach (var host in hosts)
        {
            try
            {
                if (IPAddress.TryParse(host, out var address)) names.AddIpAddress(address);
                else names.AddDnsName(host);
            }
            catch (ArgumentException)
            {
                throw CliException.Usage($"'{host}' is neither a host name nor an IP address.");
            }
        }
        return names.Build();
    }
}
