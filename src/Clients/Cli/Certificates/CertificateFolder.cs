using System.Security.Cryptography.X509Certificates;
using OrleansKv.Cli.Clusters;

namespace OrleansKv.Cli.Certificates;

/// <summary>
/// The folder with the certificates of a cluster. Only its owner can read it, and no symbolic link is followed: a
/// private key must not end up in, or come from, a file that another user has chosen. No file is replaced before a copy
/// of it is on the disk. A file that cannot be used is an <see cref="IOException"/>.
/// </summary>
internal sealed class CertificateFolder(string folder)
{
    public const string Authority = "ca";

    public string Path { get; } = folder;

    /// <summary>The folder with copies of the files that this object has replaced; null if there are none.</summary>
    public string? Replaced { get; private set; }

    /// <summary>
    /// Whether the folder has neither certificates nor a CA key, so nothing suggests that the cluster has a CA.
    /// </summary>
    public bool IsUnused => !Has(Authority) && !HasKey(Authority) && !Names().Any();

    /// <summary>Returns the file names of the node and client certificates, without their extension.</summary>
    public IEnumerable<string> Names() => !Directory.Exists(Path) ? [] : Directory.EnumerateFiles(Path, "*.crt")
        .Select(file => System.IO.Path.GetFileNameWithoutExtension(file)!)
        .Where(name => name != Authority).Order(StringComparer.Ordinal);

    public bool Has(string name) => System.IO.Path.Exists(CertificateOf(name));

    public bool HasKey(string name) => System.IO.Path.Exists(KeyOf(name));

    /// <returns>The certificate of a node or a client first, and then the CAs that its file has.</returns>
    public X509Certificate2[] Read(string name) =>
        [.. Open(CertificateOf(name)).Certificates().OrderBy(CertificateMaker.IsAuthority)];

    /// <summary>The certificates of the CA; empty only if there is no such file.</summary>
    public X509Certificate2Collection Authorities() =>
        Has(Authority) ? Open(CertificateOf(Authority)).Certificates() : [];

    /// <summary>Loads the CA that signs new certificates: the one in ca.crt that matches ca.key.</summary>
    public KeyedCertificate AuthorityWithKey()
    {
        if (!Has(Authority)) throw MissingAuthority();
        if (!HasKey(Authority))
            throw new IOException(
                $"{KeyOf(Authority)} is missing: certificates are created on the machine that has the key of the CA.");
        return Open(CertificateOf(Authority)).WithKey(Open(KeyOf(Authority)));
    }

    /// <summary>Saves a new CA, which signs all future certificates. Those that the old CA issued stay valid.</summary>
    /// <param name="isFirst">Whether the caller has found the folder unused.</param>
    public void WriteAuthority(X509Certificate2 authority, bool isFirst)
    {
        using var held = Lock();
        if (isFirst && !IsUnused) throw new IOException($"Another kv has just created a CA in {Path}: try again.");

        // In both cases the new ca.crt would lack an old CA, and shut out every certificate that it has issued.
        if (!Has(Authority) && HasKey(Authority)) throw MissingAuthority();
        if (Has(Authority) && Open(CertificateOf(Authority)).HasDamagedPart)
            throw new IOException($"A certificate in {CertificateOf(Authority)} is damaged: copy the file again.");
        Write(Authority, authority, Authorities());
    }

    /// <param name="others">The certificates that follow it in its file.</param>
    public void Write(string name, X509Certificate2 certificate, IEnumerable<X509Certificate2> others)
    {
        using var key = certificate.GetECDsaPrivateKey()!;
        var text = string.Concat(others.Prepend(certificate).Select(each => each.ExportCertificatePem() + "\n"));
        Home.MakePrivate(Path);
        foreach (var file in new[] { CertificateOf(name), KeyOf(name) })
        {
            KeepCopy(file);
            KeepCopy(file + DurableFile.Unfinished); // a name that people also give to their next key
        }
        // In this order, a CA survives a crash in between: the old key still has its certificate in the new file.
        DurableFile.WriteKeepingReaders(CertificateOf(name), text);
        DurableFile.WritePrivate(KeyOf(name), key.ExportPkcs8PrivateKeyPem() + "\n");
    }

    private static CertificateFile Open(string path) => new FileInfo(path).LinkTarget is null
        ? CertificateFile.Read(path)
        : throw new IOException($"{path} is a symbolic link, and certificates are not read through links.");

    private IOException MissingAuthority() => new(
        $"{CertificateOf(Authority)} is missing, but the other files there show that the cluster has a CA: copy ca.crt "
        + "back, for example from a node. To start over with a new CA, move the whole folder away.");

    /// <summary>
    /// Takes an exclusive lock on the CA's files. Two commands that write a CA at the same time would overwrite each
    /// other's key.
    /// </summary>
    private FileStream Lock()
    {
        Home.MakePrivate(Path);
        return new(
            System.IO.Path.Combine(Path, "ca.lock"), FileMode.OpenOrCreate, FileAccess.Write, FileShare.None,
            bufferSize: 0, FileOptions.DeleteOnClose);
    }

    private void KeepCopy(string path)
    {
        // Replacing a link leaves the file behind it alone.
        if (new FileInfo(path) is not { Exists: true, LinkTarget: null } file) return;
        var content = File.ReadAllBytes(path);
        Replaced ??= Home.FreeName(System.IO.Path.Combine(Path, "replaced"));
        Home.MakePrivate(Replaced);
        DurableFile.WritePrivate(System.IO.Path.Combine(Replaced, file.Name), content);
    }

    private string CertificateOf(string name) => System.IO.Path.Combine(Path, name + ".crt");

    private string KeyOf(string name) => System.IO.Path.Combine(Path, name + ".key");
}
