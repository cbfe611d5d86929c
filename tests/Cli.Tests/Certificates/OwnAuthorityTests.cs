using System.Security.Cryptography;
using System.Text;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Certificates;

/// <summary>A folder of certificates that kv has not made, or in which files are missing or damaged.</summary>
/// <remarks>docs/certificates.md, Your own CA.</remarks>
public sealed class OwnAuthorityTests : IDisposable
{
    private readonly TempFolder _home = new();
    private readonly CompanyCa _root = new("Root");

    public OwnAuthorityTests()
    {
        File.WriteAllText(_home["cluster.json"], """{ "nodes": ["10.0.0.1"], "tls": { "cluster": "prod" } }""");
        Directory.CreateDirectory(_home["certs"]);
        Use(_root, _root.Pem);
    }

    private string this[string file] => Path.Combine(_home["certs"], file);

    public void Dispose() => _home.Dispose();

    [Theory]
    [InlineData("ca.crt", "create --client web", "ca.crt is missing")]
    [InlineData("ca.crt", "create", "ca.crt is missing")]
    [InlineData("ca.crt", "renew", "ca.crt is missing")]
    [InlineData("ca.crt", "renew --ca", "ca.crt is missing")]
    [InlineData("ca.crt ca.key", "create --client web", "ca.crt is missing")]
    [InlineData("ca.key", "create --client web", "ca.key is missing")]
    [InlineData("A.crt", "create", "A.key without A.crt")]
    public async Task An_incomplete_folder_is_left_as_it_is(string missing, string command, string reason)
    {
        await OkAsync("create");
        foreach (var file in missing.Split(' ')) File.Delete(this[file]);
        await AssertRefusedAsync(command, reason);
    }

    [Fact]
    public async Task An_unusable_file_is_named_and_nothing_is_replaced()
    {
        var encryption = new PbeParameters(PbeEncryptionAlgorithm.Aes128Cbc, HashAlgorithmName.SHA256, 1);
        var encrypted = _root.Key.ExportEncryptedPkcs8PrivateKeyPem("x", encryption);
        await CheckAsync("ca.crt", "", "create", "ca.crt has no certificate");
        await CheckAsync("ca.crt", _root.Pem[..200], "create", "cut off");
        await CheckAsync("ca.crt", _root.Pem + _root.Pem[..200], "renew --ca", "ca.crt is damaged");
        await CheckAsync("ca.crt", _root.Key.ExportPkcs8PrivateKeyPem(), "renew --ca", "it is a private key");
        await CheckAsync("ca.key", "", "create", "ca.key has no private key");
        await CheckAsync("ca.key", encrypted, "create", "passphrase");
        await CheckAsync("ca.key", new CompanyCa("Other").Key.ExportPkcs8PrivateKeyPem(), "create", "ca.key is not");
        await CheckAsync("A.crt", "<html>", "show", "A.crt has no certificate");

        Task CheckAsync(string file, string content, string command, string reason)
        {
            Use(_root, _root.Pem);
            File.WriteAllText(this[file], content);
            return AssertRefusedAsync(command, reason);
        }
    }

    [Theory]
    [InlineData(-1, true, "it expired on"), InlineData(100, false, "CA:TRUE")]
    public async Task A_CA_that_cannot_issue_is_refused_with_the_reason(int days, bool mayIssue, string reason)
    {
        var authority = new CompanyCa("Unfit", days: days, mayIssue: mayIssue);
        Use(authority, authority.Pem);
        await AssertRefusedAsync("create", reason);
    }

    [Fact]
    public async Task Every_key_survives_any_number_of_renewals()
    {
        await OkAsync("create");
        await File.WriteAllTextAsync(this["ca.key.new"], "the key for next year");
        foreach (var command in new[] { "renew --ca", "renew", "renew --ca" })
        {
            var before = Files().Values.ToHashSet();
            Assert.Contains("The earlier files are in", await OkAsync(command));
            Assert.Superset(before, Files().Values.ToHashSet());
        }
    }

    [Fact]
    public async Task An_RSA_CA_below_a_root_issues_certificates_that_need_only_the_root()
    {
        var issuing = new CompanyCa("Issuing", _root, days: 3, isRsa: true);
        Use(issuing, _root.Pem + issuing.Pem);
        await File.WriteAllTextAsync(this["ca.key"], ((RSA)issuing.Key).ExportRSAPrivateKeyPem());
        Assert.Contains("The CA 'CN=Issuing' expires", await OkAsync("create"));
        Use(_root, _root.Pem);
        Assert.Equal(issuing.Certificate, Assert.Single(OpenNode().Current.Context.IntermediateCertificates));
    }

    [Theory]
    [InlineData("DER"), InlineData("UTF-16"), InlineData("Notepad"), InlineData("YAML"), InlineData("joined")]
    public async Task Files_are_read_however_they_were_saved(string form)
    {
        SaveAgain("ca.crt", "ca.key");
        await OkAsync("create");
        SaveAgain("A.crt", "A.key");
        Assert.Equal("CN=Root", OpenNode().Current.Own.Issuer);

        void SaveAgain(params string[] files)
        {
            foreach (var file in files) File.WriteAllBytes(this[file], Encode(File.ReadAllText(this[file])));
        }

        byte[] Encode(string pem) => form switch
        {
            "DER" => Convert.FromBase64String(pem[PemEncoding.Find(pem).Base64Data]),
            "UTF-16" => Encoding.Unicode.GetBytes("\uFEFF" + pem),
            "Notepad" => Encoding.UTF8.GetBytes("\uFEFF" + pem.ReplaceLineEndings("\r\n")),
            "YAML" => Encoding.UTF8.GetBytes("tls: |\n  " + pem.ReplaceLineEndings("\n  ")),
            _ => Encoding.UTF8.GetBytes(_root.Pem.TrimEnd() + pem),
        };
    }

    [Theory]
    [InlineData(3, 900, 365, "CN=Root"), InlineData(900, 3, 365, "CN=Issuing"), InlineData(900, 900, 3, null)]
    public async Task The_earliest_end_in_the_chain_counts(int rootDays, int issuingDays, int ownDays, string? ending)
    {
        var root = new CompanyCa("Root", days: rootDays);
        Use(root, new CompanyCa("Unrelated", days: 1).Pem + root.Pem);
        new CompanyCa("Issuing", root, issuingDays).Issue(this["A"], "a.prod.orleanskv", ownDays);
        var expiry = OpenNode().Current.Expiry;
        Assert.Equal(DateTimeOffset.UtcNow.AddDays(3), expiry.Time, TimeSpan.FromHours(1));
        Assert.Equal(ending, expiry.Authority);
        Assert.Contains($"A  expires {expiry.Time:yyyy-MM-dd}", await OkAsync("show"));
    }

    [Fact]
    public void An_issuing_CA_without_its_root_vouches_only_for_what_it_has_signed()
    {
        var issuing = new CompanyCa("Issuing", _root);
        Use(issuing, issuing.Pem);
        issuing.Issue(this["A"], "A.prod.orleanskv");
        Assert.Equal("CN=Issuing", OpenNode().Current.Own.Issuer);
        CompanyCa[] others =
            [_root, new("Sibling", _root), new("Issuing"), new("Issuing", _root), new("Web", issuing, mayIssue: false)];
        foreach (var other in others)
        {
            other.Issue(this["A"], "A.prod.orleanskv");
            File.AppendAllText(this["A.crt"], _root.Pem);
            Assert.DoesNotContain("renew", Assert.Throws<IOException>(OpenNode).Message);
        }

        var expired = new CompanyCa("Old", _root, days: -1);
        Use(expired, expired.Pem);
        expired.Issue(this["A"], "A.prod.orleanskv");
        Assert.Contains("its CA 'CN=Old' has expired", Assert.Throws<IOException>(OpenNode).Message);
    }

    private ClusterCertificates OpenNode() => ClusterCertificates.OfNode(_home["certs"], "prod", NodeId.Parse("A"));

    private void Use(CompanyCa issuer, string trusted)
    {
        File.WriteAllText(this["ca.crt"], trusted);
        File.WriteAllText(this["ca.key"], issuer.Key.ExportPkcs8PrivateKeyPem());
    }

    private Dictionary<string, string> Files() =>
        Directory.GetFiles(_home["certs"], "*", SearchOption.AllDirectories).ToDictionary(f => f, File.ReadAllText);

    private async Task AssertRefusedAsync(string command, string reason)
    {
        var before = Files();
        Assert.Contains(reason, await RunAsync(command, ExitCode.Usage));
        Assert.Equal(before, Files());
    }

    private Task<string> OkAsync(string command) => RunAsync(command, ExitCode.Ok);

    private async Task<string> RunAsync(string command, int expected)
    {
        var terminal = new FakeTerminal { Environment = { ["KV_HOME"] = _home.Path } };
        var code = await terminal.RunAsync(["certs", .. command.Split(' ')]);
        Assert.True(code == expected, $"exit {code}: {terminal.Error}");
        return $"{terminal.Out}{terminal.Error}";
    }
}
