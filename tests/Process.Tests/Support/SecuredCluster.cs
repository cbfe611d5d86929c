using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace OrleansKv.Processes;

/// <summary>Three nodes with TLS and silos, and certificates made by 'kv certs'.</summary>
public sealed class SecuredCluster : IAsyncLifetime
{
    public const string Name = "test";

    public LocalCluster Nodes { get; init; } = new(timing: PatientCluster.Timing, tls: new { cluster = Name });

    public string Folder => Path.Combine(Nodes.Home, "certs");

    public string Authority => Path.Combine(Folder, "ca.crt");

    /// <summary>Runs kv as the user of the nodes, who can read their keys.</summary>
    public async Task<string> OkAsync(string words)
    {
        var run = await KvCommand.RunAsync(Nodes.Home, words);
        Assert.True(run.Code == 0, $"kv {words} ended with {run}");
        return run.Output;
    }

    /// <summary>The certificate of a node or a client, from its files.</summary>
    public X509Certificate2 Own(string file) => X509Certificate2.CreateFromPemFile(
        Path.Combine(Folder, file + ".crt"), Path.Combine(Folder, file + ".key"));

    /// <summary>A certificate that names a member of this cluster.</summary>
    /// <param name="authority">The one who signs it; null: the CA of this cluster.</param>
    public X509Certificate2 Forge(
        string name, DateTimeOffset from, DateTimeOffset to, X509Certificate2? authority = null)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(name);
        request.CertificateExtensions.Add(names.Build());
        using var signed = request.Create(
            authority ?? Own("ca"), from, to, RandomNumberGenerator.GetBytes(8));
        return signed.CopyWithPrivateKey(key);
    }

    /// <summary>A client that trusts everyone and shows this certificate.</summary>
    public static SslClientAuthenticationOptions With(X509Certificate2? certificate) => new()
    {
        TargetHost = "localhost",
        RemoteCertificateValidationCallback = (_, remote, _, _) => remote is not null,
        LocalCertificateSelectionCallback = certificate is null ? null : (_, _, _, _, _) => certificate,
    };

    public async Task InitializeAsync()
    {
        Nodes.C.Environment["ORLEANSKV_REDIS"] = FreePorts.NextAddress();
        await OkAsync("certs create");
        foreach (var node in Nodes.Nodes) node.Tls = With(Own(node.Name));
        await Nodes.StartAsync();
    }

    public async Task DisposeAsync() => await Nodes.DisposeAsync();
}
