using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Microsoft.Extensions.Time.Testing;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Certificates;

/// <summary>kv certs, and who accepts whose certificates.</summary>
/// <remarks>docs/installing.md, Securing a cluster.</remarks>
public sealed class CertificateCommandTests : IDisposable
{
    private readonly TempFolder _home = new();
    private FakeTimeProvider _time = new(DateTimeOffset.UtcNow);

    public CertificateCommandTests() => WriteConfig("""{ "cluster": "prod" }""");

    private string Folder => _home["certs"];

    public void Dispose() => _home.Dispose();

    [Fact]
    public async Task Create_makes_a_CA_and_a_certificate_for_each_node()
    {
        Assert.Equal($"Created in {Folder}: A.crt, B.crt\n", await OkAsync("create"));
        var (a, b) = (Of("A"), Of("B"));
        Assert.Equal(NodeId.Parse("B"), a.OwnerOf(b.Current.Own)?.Node);
        Assert.True(a.Current.Own.MatchesHostname("10.0.0.1"));
        Assert.True(a.Current.Own.MatchesHostname("kv.example.com"));
        Assert.True(a.Current.Own.MatchesHostname("localhost"));
        Assert.False(a.Current.Own.MatchesHostname("10.0.0.2"));
        Assert.Equal(_time.GetUtcNow().AddDays(365), a.Expires, TimeSpan.FromMinutes(1));
    }

    [Fact]
    public async Task The_nodes_of_the_cluster_file_may_be_hosts()
    {
        await File.WriteAllTextAsync(
            _home["cluster.json"],
            """
            {
              "nodes": ["kv1.example.com", "10.0.0.2", "2001:db8::3"], // three machines
              "tls": { "cluster": "prod" },
            }
            """);
        Assert.Equal($"Created in {Folder}: A.crt, B.crt, C.crt\n", await OkAsync("create"));
        Assert.True(Of("A").Current.Own.MatchesHostname("kv1.example.com"));
        Assert.True(Of("B").Current.Own.MatchesHostname("10.0.0.2"));
        Assert.True(Of("C").Current.Own.MatchesHostname("2001:db8::3"));
        await File.WriteAllTextAsync(_home["cluster.json"], """{ "nodes": ["kv1:3000"] }""");
        Assert.Contains("cluster.json has 'kv1:3000' among its nodes", await RefusedAsync("create"));
    }

    [UnixFact, System.Runtime.Versioning.UnsupportedOSPlatform("windows")]
    public async Task Only_their_owner_can_read_the_files()
    {
        const UnixFileMode file = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        await OkAsync("create");
        Assert.Equal(file | UnixFileMode.UserExecute, File.GetUnixFileMode(Folder));
        foreach (var path in Directory.GetFiles(Folder)) Assert.Equal(file, File.GetUnixFileMode(path));
        Assert.Equal(6, Directory.GetFiles(Folder).Length);
    }

    [Fact]
    public async Task No_symbolic_link_is_followed()
    {
        await OkAsync("create");
        var victim = _home["victim"];
        await File.WriteAllTextAsync(victim, "mine");
        File.Delete(Path.Combine(Folder, "A.key"));
        File.CreateSymbolicLink(Path.Combine(Folder, "A.key"), victim);
        File.CreateSymbolicLink(Path.Combine(Folder, "A.crt.new"), victim);
        await OkAsync("renew", "A");
        Assert.Equal("mine", await File.ReadAllTextAsync(victim));
        Assert.NotNull(Of("A").Current);

        File.Move(Path.Combine(Folder, "ca.key"), _home["ca.key"]);
        File.CreateSymbolicLink(Path.Combine(Folder, "ca.key"), _home["ca.key"]);
        Assert.Contains("is a symbolic link", await RefusedAsync("renew"));
    }

    [Fact]
    public async Task What_exists_is_replaced_only_by_renew()
    {
        await OkAsync("create");
        var before = Of("A").Current.Own.Thumbprint;
        Assert.Contains("has these certificates already", await RefusedAsync("create"));
        await OkAsync("renew", "B");
        Assert.Equal(before, Of("A").Current.Own.Thumbprint);
        await OkAsync("renew", "a", "--days", "30");
        Assert.NotEqual(before, Of("A").Current.Own.Thumbprint);
        Assert.Contains("has no such certificate", await RefusedAsync("renew", "D"));
        File.Delete(Path.Combine(Folder, "ca.key"));
        Assert.Contains("ca.key is missing", await RefusedAsync("renew"));
    }

    [Fact]
    public async Task A_renewed_certificate_keeps_its_host_names()
    {
        await OkAsync("create", "--host", "10.0.0.9");
        await OkAsync("renew", "--host", "node.internal");
        await OkAsync("renew");
        Assert.True(Of("A").Current.Own.MatchesHostname("10.0.0.9"));
        Assert.True(Of("A").Current.Own.MatchesHostname("node.internal"));
        WriteConfig("""{ "cluster": "test" }""");
        await OkAsync("renew", "A");
        using var moved = X509CertificateLoader.LoadCertificateFromFile(Path.Combine(Folder, "A.crt"));
        Assert.Null(CertificateOwner.In(moved, "prod")); // of a cluster it keeps no name
    }

    [Fact]
    public async Task A_client_is_no_node()
    {
        await OkAsync("create");
        await OkAsync("create", "--client", "A");
        var client = ClusterCertificates.OfClient(Folder, "prod", "A");
        var owner = Of("B").OwnerOf(client.Current.Own);
        Assert.Equal((true, null), (owner!.IsClient, owner.Node));
        Assert.Contains("cannot name a client", await RefusedAsync("create", "--client", "A.prod"));
    }

    [Fact]
    public async Task A_certificate_of_another_CA_or_cluster_and_an_expired_one_are_not_accepted()
    {
        await OkAsync("create");
        var own = Of("A");
        using var other = new CertificateCommandTests();
        await other.OkAsync("create");
        Assert.Null(own.OwnerOf(other.Of("B").Current.Own));

        WriteConfig("""{ "cluster": "test" }""");
        await OkAsync("renew", "B");
        using var renamed = X509CertificateLoader.LoadCertificateFromFile(Path.Combine(Folder, "B.crt"));
        Assert.Null(own.OwnerOf(renamed));
        Assert.Contains("not that of node B", Assert.Throws<IOException>(() => Of("B")).Message);

        WriteConfig("""{ "cluster": "prod" }""");
        using var past = new CertificateCommandTests { _time = new(DateTimeOffset.UtcNow.AddDays(-2)) };
        await past.OkAsync("create", "--days", "1");
        Assert.Contains("valid until", Assert.Throws<IOException>(() => past.Of("B")).Message);
    }

    [Fact]
    public async Task A_new_CA_is_added_and_the_old_certificates_stay_valid()
    {
        await OkAsync("create");
        await OkAsync("renew", "--ca");
        await OkAsync("renew", "A");
        Assert.Equal(NodeId.Parse("A"), Of("B").OwnerOf(Of("A").Current.Own)?.Node);
        Assert.Equal(NodeId.Parse("B"), Of("A").OwnerOf(Of("B").Current.Own)?.Node);
        // Without the old CA only what the new one has issued is valid.
        var ca = Path.Combine(Folder, "ca.crt");
        var text = await File.ReadAllTextAsync(ca);
        await File.WriteAllTextAsync(ca, text[..text.LastIndexOf("-----BEGIN", StringComparison.Ordinal)]);
        Assert.NotNull(Of("A"));
        Assert.Throws<IOException>(() => Of("B"));
    }

    [Fact]
    public async Task Changed_files_are_used_and_broken_ones_are_not()
    {
        await OkAsync("create");
        var a = Of("A");
        Assert.False(a.Refresh());
        var before = a.Current.Own.Thumbprint;
        var key = Path.Combine(Folder, "A.key");
        File.Copy(Path.Combine(Folder, "B.key"), key, overwrite: true);
        Assert.Throws<IOException>(() => a.Refresh());
        Assert.Equal(before, a.Current.Own.Thumbprint);
        File.Delete(key);
        Directory.CreateDirectory(key); // as unreadable as a file of another user, for root too
        Assert.Throws<IOException>(() => a.Refresh());
        Assert.Equal(before, a.Newest().Own.Thumbprint);
        Directory.Delete(key);
        await OkAsync("renew", "A");
        Assert.True(a.Refresh());
        Assert.NotEqual(before, a.Current.Own.Thumbprint);
    }

    [Fact]
    public async Task Show_has_names_and_expiries()
    {
        await OkAsync("create", "--host", "node.internal");
        var lines = (await OkAsync("show")).TrimEnd().Split('\n');
        Assert.Equal(["ca", "A", "B"], lines.Select(line => line.Split(' ')[0]));
        Assert.Contains("(in 364 days)", lines[1]);
        Assert.Contains("A.prod.orleanskv", lines[1]);
        var json = JsonElement.Parse((await OkAsync("show", "--json")).Split('\n')[1]);
        Assert.Contains("node.internal", json.GetProperty("hosts").EnumerateArray().Select(h => h.GetString()));
        _time.Advance(TimeSpan.FromDays(364.5));
        Assert.Contains("(in 12 hours)", await OkAsync("show"));
        _time.Advance(TimeSpan.FromDays(1));
        Assert.Contains("(expired)", await OkAsync("show"));
    }

    [Theory]
    [InlineData("null", "has no \"tls\"")]
    [InlineData("{}", "does not name the cluster")]
    [InlineData("""{ "cluster": "my.cluster" }""", "does not name the cluster")]
    public async Task Without_the_name_of_the_cluster_the_message_says_what_to_write(string tls, string reason)
    {
        WriteConfig(tls);
        Assert.Contains(reason, await RefusedAsync("create"));
    }

    private ClusterCertificates Of(string node) => ClusterCertificates.OfNode(Folder, "prod", NodeId.Parse(node));

    private void WriteConfig(string tls) => File.WriteAllText(_home["cluster.json"], $$"""
        { "nodes": { "A": { "http": "10.0.0.1:3000" }, "B": { "http": "0.0.0.0:3000" } }, "tls": {{tls}},
          "hosts": ["kv.example.com"] }
        """);

    private async Task<string> OkAsync(params string[] arguments)
    {
        var (code, terminal) = await RunAsync(arguments);
        Assert.True(code == 0, $"{terminal.Error}");
        return terminal.Out.ToString();
    }

    private async Task<string> RefusedAsync(params string[] arguments)
    {
        var (code, terminal) = await RunAsync(arguments);
        Assert.Equal(ExitCode.Usage, code);
        return terminal.Error.ToString();
    }

    private async Task<(int Code, FakeTerminal Terminal)> RunAsync(string[] arguments)
    {
        var terminal = new FakeTerminal { Environment = { ["KV_HOME"] = _home.Path } };
        return (await App.RunAsync(["certs", .. arguments], terminal.Terminal with { Time = _time }), terminal);
    }
}
