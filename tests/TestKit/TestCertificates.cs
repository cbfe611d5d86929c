using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace OrleansKv.TestKit;

public static class TestCertificates
{
    /// <summary>Writes the files of a cluster whose nodes are on this machine.</summary>
    public static void Create(string folder, string cluster, string nodes = "A")
    {
        var now = DateTimeOffset.UtcNow;
        using var authorityKey = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=CA", authorityKey, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        using var authority = request.CreateSelfSigned(now.AddDays(-1), now.AddDays(400));

        File.WriteAllText(Path.Combine(folder, "ca.crt"), authority.ExportCertificatePem());
        foreach (var name in nodes)
        {
            using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
            var names = new SubjectAlternativeNameBuilder();
            names.AddDnsName($"{name}.{cluster}.orleanskv");
            names.AddIpAddress(IPAddress.Loopback);
            request = new($"CN={name}", key, HashAlgorithmName.SHA256) { CertificateExtensions = { names.Build() } };
            using var node = request.Create(authority, now.AddDays(-1), now.AddDays(365), [(byte)name]);
            File.WriteAllText(Path.Combine(folder, $"{name}.crt"), node.ExportCertificatePem());
            File.WriteAllText(Path.Combine(folder, $"{name}.key"), key.ExportPkcs8PrivateKeyPem());
        }
    }
}
