using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace OrleansKv;

/// <summary>
/// The content of a file with certificates or a private key, in PEM or DER. Nodes, clients and kv all parse their files
/// here, so they accept the same forms. Every failure is an <see cref="IOException"/> that names the file.
/// </summary>
internal sealed class CertificateFile(string path, byte[] content)
{
    private const string Begin = "-----BEGIN ";

    /// <summary>The ASN.1 SEQUENCE tag, with which every certificate and key in DER begins.</summary>
    private const byte DerSequence = 0x30;

    private static readonly string[] KeyLabels = ["PRIVATE KEY", "RSA PRIVATE KEY", "EC PRIVATE KEY"];

    public string Path => path;

    public ReadOnlySpan<byte> Content => content;

    /// <summary>Whether the file has a certificate that is truncated or garbled. The PEM reader skips those.</summary>
    public bool HasDamagedPart => Text.AsSpan().Count(Begin + "CERTIFICATE-") > Certificates().Count;

    private bool IsDer => content is [DerSequence, ..] && !Has(Begin);

    private string Text => field ??= Decode(content);

    /// <exception cref="IOException">The file cannot be read, perhaps because it belongs to another user.</exception>
    public static CertificateFile Read(string path)
    {
        try
        {
            return new(path, File.ReadAllBytes(path));
        }
        catch (UnauthorizedAccessException e)
        {
            throw new IOException(FileOwner.Explain(e), e);
        }
    }

    /// <returns>At least one certificate, in the order of the file.</returns>
    public X509Certificate2Collection Certificates()
    {
        var found = new X509Certificate2Collection();
        try
        {
            if (IsDer) found.Add(X509CertificateLoader.LoadCertificate(content));
            else found.ImportFromPem(Text);
        }
        catch (CryptographicException e)
        {
            throw new IOException($"{path} cannot be used: {Advice()}", e);
        }
        return found.Count > 0 ? found : throw new IOException($"{path} has no certificate: {Advice()}");
    }

    /// <summary>Finds the certificate that a private key belongs to, wherever it is in this file.</summary>
    public KeyedCertificate WithKey(CertificateFile key)
    {
        var certificates = Certificates();
        foreach (var keyText in key.KeysAsPem())
            foreach (var certificate in certificates)
                if (TryPair(certificate, keyText) is { } paired)
                    return new(paired, certificates);
        throw new IOException(
            $"{key.Path} is not the RSA or ECDSA key of a certificate in {path}: copy both files again. Keys of other "
            + "types, such as Ed25519 or RSA-PSS, and .pfx files are not supported.");
    }

    private static X509Certificate2? TryPair(X509Certificate2 certificate, string key)
    {
        try
        {
            return X509Certificate2.CreateFromPem(certificate.ExportCertificatePem(), key);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException or NotSupportedException)
        {
            return null;
        }
    }

    /// <summary>
    /// Converts the file to text, and repairs what editors and 'cat' do to PEM. .NET would silently skip such blocks.
    /// </summary>
    private static string Decode(byte[] content)
    {
        // PEM is ASCII, so this drops byte order marks, no-break spaces, and the zeros of UTF-16.
        char[] ascii = [.. content.Where(next => next is > 0 and < 0x80).Select(next => (char)next)];
        // Files without a final line break may have been joined.
        return new string(ascii).Replace(Begin, "\n" + Begin, StringComparison.Ordinal);
    }

    /// <summary>
    /// The private key as PEM. DER does not label its key format, so it yields one candidate for each format.
    /// </summary>
    private string[] KeysAsPem()
    {
        if (IsDer) return [.. KeyLabels.Select(label => PemEncoding.WriteString(label, content))];
        if (Has(Begin + "ENCRYPTED") || Has("Proc-Type: 4,ENCRYPTED"))
            throw new IOException(
                $"{path} is protected by a passphrase: 'openssl pkey -in FILE -out COPY' writes a copy without one.");
        return KeyLabels.Any(label => Has(Begin + label))
            ? [Text]
            : throw new IOException($"{path} has no private key in PEM or DER: copy it again.");
    }

    /// <summary>Says what a file without a readable certificate is, and what to do with it.</summary>
    private string Advice()
    {
        if (IsDer)
            return "it is damaged, or a bundle. 'openssl pkcs12 -in FILE -nokeys' converts a .pfx or .p12, and "
                + "'openssl pkcs7 -inform der -in FILE -print_certs' a .p7b.";
        if (Has(Begin + "PKCS7")) return "it is a bundle, which 'openssl pkcs7 -in FILE -print_certs' converts.";
        if (Has(Begin + "TRUSTED")) return "it has trust settings, which 'openssl x509 -in FILE' removes.";
        if (Has("CERTIFICATE REQUEST-")) return "it is a request, which your CA has yet to sign.";
        if (Has(Begin + "CERTIFICATE")) return "it is damaged or cut off, so copy it again.";
        if (Has("PRIVATE KEY-")) return "it is a private key. Were two files exchanged?";
        return "it must be in PEM, with a line '-----BEGIN CERTIFICATE-----', or in DER.";
    }

    private bool Has(string text) => Text.Contains(text, StringComparison.Ordinal);
}
