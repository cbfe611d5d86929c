using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Hosting;
using OrleansKv.Client;
using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>Certificates of a company's CA, at every port of real nodes.</summary>
/// <remarks>docs/certificates.md, Your own CA.</remarks>
[Tier(2)]
public sealed class OwnAuthorityTests(ITestOutputHelper output) : IAsyncLifetime
{
    private readonly LocalCluster _cluster = new(timing: PatientCluster.Timing, tls: new { cluster = "prod" });
    private readonly CompanyCa _root = new("Root", isRsa: true);

    private string Folder => Path.Combine(_cluster.Home, "certs");

    private string this[string file] => Path.Combine(Folder, file);

    public Task InitializeAsync()
    {
        Directory.CreateDirectory(Folder);
        return File.WriteAllTextAsync(this["ca.crt"], _root.Pem);
    }

    public async Task DisposeAsync()
    {
        output.WriteLine(_cluster.Log);
        await _cluster.DisposeAsync();
    }

    [Fact]
    public async Task Members_with_different_intermediates_connect_and_the_end_of_one_is_announced()
    {
        foreach (var node in _cluster.Nodes)
        {
            new CompanyCa($"Issuing {node.Name}", _root, days: node == _cluster.B ? 3 : 900)
                .Issue(this[node.Name], $"{node.Name}.prod.orleanskv");
            node.Tls = SecuredCluster.With(null);
            node.Tls.ClientCertificateContext = ContextOf(node.Name);
        }
        await _cluster.StartAsync();
        await _cluster.JoinedAsync();

        new CompanyCa("Clients", _root, days: 5).Issue(this["client-web"], "web.client.prod.orleanskv");
        var log = new NotedLog();
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.AddProvider(new OneLog(log));
        builder.Services.AddOrleansKvGrainClient(client => client
            .UseOrleansKvTls(ClusterCertificates.OfClient(Folder, "prod", "web")).UseGateways(_cluster.A.Gateway));
        using var host = builder.Build();
        await host.StartAsync().Soon();
        await host.Services.GetRequiredService<IKeyValueClient>().SetAsync("k", 1);
        await Poll.UntilAsync("the client warns", () => log.Lines.Any(line => line.Contains("its CA 'CN=Clients'")));
        await host.StopAsync();

        Assert.Equal("1", (await KvCommand.RunAsync(_cluster.Home, "get k --server C --timeout 60")).Output);
        await _cluster.DiagnoseAsync("The certificate of B expires", "Its CA 'CN=Issuing B' ends then");
        Assert.Contains(_cluster.B.Process.Output, line => line.Contains("its CA 'CN=Issuing B' ends then"));
        var metrics = await _cluster.B.Client.GetAsync("/_/metrics");
        Assert.Matches(@"orleanskv_certificate_remaining_seconds(\{.*\})? 2\d{5}\b", metrics.Body); // under three days
    }

    [Fact]
    public async Task A_file_with_the_root_and_one_issuing_CA_admits_no_other_CA_of_that_root()
    {
        var listed = new CompanyCa("Listed", _root);
        await File.WriteAllTextAsync(this["ca.crt"], $"{_root.Pem}\n{listed.Pem}");
        listed.Issue(this["A"], "A.prod.orleanskv");
        new CompanyCa("Other", _root).Issue(this["B"], "B.prod.orleanskv");

        Assert.NotNull(ContextOf("A"));
        Assert.Contains("is not among the issuing CAs", Assert.ThrowsAny<IOException>(() => ContextOf("B")).Message);
    }

    [Fact]
    public async Task An_issuing_CA_narrows_the_trust_from_two_levels_below_its_root()
    {
        var policy = new CompanyCa("Policy", _root);
        var listed = new CompanyCa("Listed", policy);
        await File.WriteAllTextAsync(this["ca.crt"], _root.Pem + listed.Pem);
        listed.Issue(this["A"], "A.prod.orleanskv");
        var own = ClusterCertificates.OfNode(Folder, "prod", NodeId.Parse("A"));
        foreach (var issuer in new CompanyCa[] { new("Sibling", policy), new("Uncle", _root), listed })
        {
            issuer.Issue(this["B"], "B.prod.orleanskv");
            using var presented = new X509Chain();
            presented.ChainPolicy.ExtraStore.ImportFromPemFile(this["B.crt"]);
            Assert.Equal(issuer == listed, own.OwnerOf(presented.ChainPolicy.ExtraStore[0], presented) is not null);
        }
    }

    [ProgramFact("openssl")]
    public async Task The_commands_of_the_manual_make_a_certificate_that_a_node_accepts()
    {
        var issuing = new CompanyCa("Issuing", _root);
        await File.WriteAllTextAsync(this["issuing.crt"], issuing.Pem);
        await File.WriteAllTextAsync(this["issuing.key"], issuing.Key.ExportPkcs8PrivateKeyPem());
        var commands = ManualPage.Read("docs/certificates.md").Section("### With openssl").Lines("sh");
        var run = await ProgramRun.EndAsync(
            new("sh", ["-ec", string.Join('\n', commands)]) { WorkingDirectory = Folder });
        Assert.True(run.Code == 0, $"{run}");
        Assert.True(ContextOf("A").TargetCertificate.MatchesHostname("kv1.example.com"));
    }

    private SslStreamCertificateContext ContextOf(string node) =>
        ClusterCertificates.OfNode(Folder, "prod", NodeId.Parse(node)).Current.Context;
}
