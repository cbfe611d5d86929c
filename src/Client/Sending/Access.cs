using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace OrleansKv.Client;

/// <summary>How a client recognizes nodes with TLS, and what it shows them.</summary>
/// <param name="CaFile">The certificates of the cluster's CA; null: those that the operating system trusts.</param>
/// <param name="Token">Sent over TLS only.</param>
/// <param name="Certificate">
/// A certificate of the cluster, with its key: it needs no token. Not used without a CA file.
/// </param>
internal sealed record Access(string? CaFile = null, string? Token = null, X509Certificate2? Certificate = null)
{
    public static readonly Access None = new();

    /// <summary>The application whose keys the requests mean; null: the ordinary keys.</summary>
    public string? Application { get; init; }

    /// <exception cref="IOException">The file cannot be read, or has no certificate.</exception>
    public SslClientAuthenticationOptions TlsOptions()
    {
        var options = new SslClientAuthenticationOptions();
        if (CaFile is null) return options;
        var authorities = Read(CaFile);
        options.CertificateChainPolicy = ClusterCertificates.Trust(authorities);
        // With this trust the certificates of the system are not loaded, which takes longer than a command.
        if (Certificate is not null)
            options.ClientCertificateContext = SslStreamCertificateContext.Create(
                Certificate, additionalCertificates: null, offline: true,
                SslCertificateTrust.CreateForX509Collection(authorities));
        return options;
    }

    public void Authorize(HttpRequestMessage message)
    {
        if (Token is not null && message.RequestUri?.Scheme == Uri.UriSchemeHttps)
            message.Headers.Authorization = new("Bearer", Token);
    }

    private static X509Certificate2Collection Read(string path)
    {
        var found = new X509Certificate2Collection();
        try
        {
            found.ImportFromPemFile(path);
        }
        catch (Exception e) when (e is CryptographicException or UnauthorizedAccessException)
        {
            throw new IOException($"The CA file {path} cannot be used: {e.Message}", e);
        }
        return found.Count > 0 ? found : throw new IOException($"The CA file {path} has no certificate.");
    }
}
