using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace OrleansKv.Providers.Tests.Support;

internal static class Certificates
{
    /// <summary>Writes the files of a cluster whose only node, A, is on this machine.</summary>
    public static void Create(string folder, string cluster)
    {
        var now = DateTimeOffset.UtcNow;
        using var authorityKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=CA", authorityKey, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        using var authority = request.CreateSelfSigned(now.AddDays(-1), now.AddDays(400));

        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName($"A.{cluster}.orleanskv");
        names.AddIpAddress(IPAddress.Loopback);
        request = new("CN=A", key, HashAlgorithmName.SHA256) { CertificateExtensions = { names.Build() } };
        using var node = request.Create(authority, now.AddDays(-1), now.AddDays(365), [1]);

        File.WriteAllText(Path.Combine(folder, "ca.crt"), authority.ExportCertificatePem());
        File.WriteAllText(Path.Combine(folder, "A.crt"), node.ExportCertificatePem());
        File.WriteAllText(Path.Combine(folder, "A.key"), key.ExportPkcs8PrivateKeyPem());
    }
}
