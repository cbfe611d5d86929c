using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace OrleansKv.Hosting.Tests;

/// <summary>A node without credentials listens on this machine only, unless the operator allows more.</summary>
/// <remarks>SECURITY.md.</remarks>
public sealed class ExposureTests : IDisposable
{
    private const string Local =
        """{"http":"localhost:1","peer":"127.0.0.1:2","silo":"[::1]:3","gateway":"127.9.9.9:4"}""";
    private const string Silos = """, "membership": { "invariant": "Npgsql", "connectionString": "Host=db" }""";

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("localhost:1")]
    [InlineData("127.0.0.1:2")]
    [InlineData("[::1]:3")]
    [InlineData("127.9.9.9:4")]
    public void Another_address_than_loopback_is_refused_at_each_port(string replaced)
    {
        Start(Local, Silos);
        foreach (var address in new[] { "10.0.0.1:5", "0.0.0.0:5", "[::]:5" })
        {
            var node = Local.Replace(replaced, address);
            var refusal = Assert.Throws<StartException>(() => Start(node, Silos)).Message;
            Assert.Contains($"at {address}", refusal);
            Assert.Contains("--insecure", refusal);
            Start(node, Silos, "--insecure");
            Start(node, Silos + ", \"insecure\": true");
        }
    }

    [Fact]
    public void The_ports_of_a_silo_that_does_not_run_are_not_open()
    {
        Start(Local.Replace("127.9.9.9", "10.0.0.1"), ", \"membership\": \"none\"");
        Assert.Throws<StartException>(() => Start(Local.Replace("127.9.9.9", "10.0.0.1"), Silos));
    }

    [Theory]
    [InlineData("""{ "cluster": "prod" }""", "kv certs create")]
    [InlineData("""{ "cluster": "" }""", "the name of the cluster")]
    [InlineData("""{ "cluster": "a.b" }""", "the name of the cluster")]
    [InlineData("""{ "clustre": "prod" }""", "clustre")]
    public void With_TLS_a_node_needs_its_certificate(string tls, string reason) =>
        Assert.Contains(reason, Assert.Throws<StartException>(() => Start(Local, $", \"tls\": {tls}")).Message);

    /// <remarks>docs/troubleshooting.md, An expired certificate.</remarks>
    [Fact]
    public void An_expired_certificate_is_to_be_renewed_because_it_cannot_be_created_again()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var expired = new CertificateRequest("CN=A", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddDays(1));
        var certs = Directory.CreateDirectory(_folder["certs"]).FullName;
        File.WriteAllText(Path.Combine(certs, "ca.crt"), expired.ExportCertificatePem());
        File.WriteAllText(Path.Combine(certs, "A.crt"), expired.ExportCertificatePem());
        File.WriteAllText(Path.Combine(certs, "A.key"), key.ExportPkcs8PrivateKeyPem());
        var refusal = Assert.Throws<StartException>(() => Start(Local, """, "tls": { "cluster": "prod" }"""));
        Assert.Contains("valid until 1970-01-0", refusal.Message);
        Assert.Contains("'./kv certs renew A'", refusal.Message);
    }

    private void Start(string node, string more, params string[] arguments)
    {
        var path = _folder["cluster.json"];
        File.WriteAllText(path, $$"""{ "nodes": { "A": {{node}} }{{more}} }""");
        NodeStart.With(["--config", path, "--node", "A", "--data", "d", .. arguments]).Options();
    }
}
