using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace OrleansKv.TestKit;

/// <summary>A CA that kv has not made: a root, or an intermediate CA below another.</summary>
public sealed class CompanyCa
{
    private readonly CompanyCa? _parent;
    private readonly X509SignatureGenerator _signer;

    /// <param name="days">How long it stays valid; negative if it has expired.</param>
    /// <param name="mayIssue">False: an ordinary certificate, whose key signs others all the same.</param>
    public CompanyCa(string name, CompanyCa? parent = null, int days = 1000, bool isRsa = false, bool mayIssue = true)
    {
        _parent = parent;
        Key = isRsa ? RSA.Create(2048) : ECDsa.Create(ECCurve.NamedCurves.nistP256);
        _signer = Key is RSA rsa
            ? X509SignatureGenerator.CreateForRSA(rsa, RSASignaturePadding.Pkcs1)
            : X509SignatureGenerator.CreateForECDsa((ECDsa)Key);
        var request = new CertificateRequest(new($"CN={name}"), _signer.PublicKey, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(mayIssue, false, 0, critical: true));
        Certificate = (parent ?? this).Sign(request, parent?.Certificate.SubjectName ?? request.SubjectName, days);
    }

    public AsymmetricAlgorithm Key { get; }

    public X509Certificate2 Certificate { get; }

    public string Pem => Certificate.ExportCertificatePem() + "\n";

    private string Intermediates => _parent is null ? "" : Pem + _parent.Intermediates;

    /// <summary>Writes FILE.key, and FILE.crt with the intermediate CAs after the certificate.</summary>
    /// <param name="name">The DNS name of a node or a client, on this machine.</param>
    public void Issue(string file, string name, int days = 365)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(name);
        names.AddIpAddress(IPAddress.Loopback);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(names.Build());
        using var issued = Sign(request, Certificate.SubjectName, days);
        File.WriteAllText(file + ".crt", issued.ExportCertificatePem() + "\n" + Intermediates);
        File.WriteAllText(file + ".key", key.ExportPkcs8PrivateKeyPem());
    }

    private X509Certificate2 Sign(CertificateRequest request, X500DistinguishedName issuer, int days)
    {
        var now = DateTimeOffset.UtcNow;
        var from = days > 0 ? now.AddMinutes(-1) : now.AddDays(days - 1);
        return request.Create(issuer, _signer, from, now.AddDays(days), RandomNumberGenerator.GetBytes(8));
    }
}
