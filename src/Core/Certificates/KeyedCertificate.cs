using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace OrleansKv;

/// <summary>A certificate with its private key.</summary>
/// <param name="Bundle">The certificates that came with it, among which its intermediate CAs are looked for.</param>
internal sealed record KeyedCertificate(X509Certificate2 Certificate, X509Certificate2Collection Bundle)
{
    /// <summary>Creates what TLS presents: the certificate and its intermediate CAs.</summary>
    /// <param name="trust">
    /// The trusted CAs. Passing them avoids loading the system's CAs, which takes longer than a whole kv command.
    /// </param>
    /// <exception cref="IOException">TLS cannot use this kind of key.</exception>
    public SslStreamCertificateContext ToContext(SslCertificateTrust trust)
    {
        try
        {
            // Windows cannot use a key that exists only in memory for TLS.
            var usable = OperatingSystem.IsWindows()
                ? X509CertificateLoader.LoadPkcs12(Certificate.Export(X509ContentType.Pkcs12), null)
                : Certificate;
            return SslStreamCertificateContext.Create(usable, Bundle, offline: true, trust);
        }
        catch (Exception e) when (e is CryptographicException or NotSupportedException)
        {
            throw new IOException(
                $"TLS cannot use the certificate of '{Certificate.Subject}': it needs an RSA or ECDSA key that may "
                + $"sign ({e.Message})", e);
        }
    }
}
