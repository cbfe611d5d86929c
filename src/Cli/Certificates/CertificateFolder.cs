using System.Security.Cryptography.X509Certificates;
using OrleansKv.Cli.Clusters;

namespace OrleansKv.Cli.Certificates;

/// <summary>
/// The folder with the certificates of a cluster. Only its owner can read it, and no symbolic link is followed: a
/// private key must not end up in, or come from, a file that another user has chosen.
/// </summary>
internal sealed class CertificateFolder(string folder)
{
    private const string Authority = "ca";

    public string Path { get; } = folder;

    /// <summary>The certificates, without those of the CA, by the name of their files.</summary>
    public IEnumerable<string> Names() => !Directory.Exists(Path) ? [] : Directory.EnumerateFiles(Path, "*.crt")
        .Select(file => System.IO.Path.GetFileNameWithoutExtension(file)!)
        .Where(name => name != Authority).Order(StringComparer.Ordinal);

    public bool HasAuthorityKey => new FileInfo(KeyOf(Authority)) is { Exists: true, LinkTarget: null };

    public bool Has(string name) => File.Exists(CertificateOf(name));

    public X509Certificate2 Read(string name) => X509Certificate2.CreateFromPem(ReadText(CertificateOf(name)));

    /// <summary>The certificates of the CA, the one that issues first; empty if there is none.</summary>
    public X509Certificate2Collection Authorities()
    {
        var all = new X509Certificate2Collection();
        if (Has(Authority)) all.ImportFromPem(ReadText(CertificateOf(Authority)));
        return all;
    }

    /// <exception cref="CliException">The key of the CA is not here.</exception>
    public X509Certificate2 AuthorityWithKey()
    {
        if (File.Exists(KeyOf(Authority)))
            return X509Certificate2.CreateFromPem(ReadText(CertificateOf(Authority)), ReadText(KeyOf(Authority)));
        throw CliException.Usage(
            $"{KeyOf(Authority)} is missing: certificates are created on the machine that has the key of the CA.");
    }

    /// <summary>Replaces the CA. The certificates that the old one has issued stay valid.</summary>
    public void WriteAuthority(X509Certificate2 authority)
    {
        var old = Authorities().Select(certificate => certificate.ExportCertificatePem());
        Write(Authority, authority, string.Join('\n', old.Prepend(authority.ExportCertificatePem())));
    }

    public void Write(string name, X509Certificate2 certificate) =>
        Write(name, certificate, certificate.ExportCertificatePem());

    private void Write(string name, X509Certificate2 certificate, string text)
    {
        using var key = certificate.GetECDsaPrivateKey()!;
        Home.MakePrivate(Path);
        DurableFile.WritePrivate(KeyOf(name), key.ExportPkcs8PrivateKeyPem() + "\n");
        DurableFile.WritePrivate(CertificateOf(name), text + "\n");
    }

    private static string ReadText(string path) => new FileInfo(path).LinkTarget is null
        ? File.ReadAllText(path)
        : throw CliException.Usage($"{path} is a symbolic link, and certificates are not read through links.");

    private string CertificateOf(string name) => System.IO.Path.Combine(Path, name + ".crt");

    private string KeyOf(string name) => System.IO.Path.Combine(Path, name + ".key");
}
