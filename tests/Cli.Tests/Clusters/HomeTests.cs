using System.Text;
using System.Text.Json;
using OrleansKv.Cli.Clusters;

namespace OrleansKv.Cli.Tests.Clusters;

/// <summary>The folder of a local cluster can have any path, and be moved and copied.</summary>
public sealed class HomeTests : IDisposable
{
    private const string Sqlite = "System.Data.SQLite";

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("Host=db;Username=kv;Password=secret", "Host=db;Username=kv;Password=secret")]
    [InlineData("server = db; pwd='secret;'", "server = db; pwd='secret;'")]
    [InlineData("postgres://kv:secret%3B@db:54/s", "Host=db;Port=54;Username=kv;Password=\"secret;\";Database=s")]
    [InlineData("postgresql://[::1]?sslmode=verify-full", "Host=::1;SSL Mode=verifyfull")]
    public void A_connection_string_goes_into_a_private_file_and_into_no_message(string given, string stored)
    {
        var home = New("home");
        home.MakeCluster(null, given.Replace("secret", "mistyped"));
        Assert.Equal(stored, home.MakeCluster(null, given).Membership?.GetProperty("connectionString").GetString());
        if (!OperatingSystem.IsWindows())
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(home.ConfigurationPath));
        foreach (var other in new[] { "quorum", "sqlite", "Host=other;Password=secret" })
            Assert.DoesNotContain("secret", Assert.Throws<CliException>(() => home.MakeCluster(null, other)).Message);
    }

    [Theory]
    [InlineData("secret"), InlineData("Password=secret"), InlineData("host=db password=secret")]
    [InlineData("Host=db;Password='secret"), InlineData("mysql://kv:secret@db"), InlineData("postgres://k:1/secret@db")]
    [InlineData("postgres://db?password=secret"), InlineData("Host=db;Username=kv Password=secret")]
    public void A_membership_that_is_not_understood_is_not_repeated(string given)
    {
        var home = New("home");
        Assert.DoesNotContain("secret", Assert.Throws<CliException>(() => home.MakeCluster(null, given)).Message);
        Assert.Null(home.Existing());
    }

    [Fact]
    public void A_new_cluster_keeps_its_membership_in_the_store()
    {
        var home = New("home");
        Assert.Equal("quorum", $"{home.MakeCluster(null).Membership}");
        Assert.Equal("quorum", $"{home.MakeCluster(null, "quorum").Membership}");
        var error = Assert.Throws<CliException>(() => home.MakeCluster(null, "sqlite"));
        Assert.Contains("already exists with another membership", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_new_cluster_gets_free_Redis_ports_and_an_earlier_one_keeps_its_file()
    {
        static string PortsOf(ClusterFile file) => string.Join(' ', file.Nodes.Values.Select(n => n.Redis?[10..]));
        Assert.Equal("5063 5064 5065", PortsOf(New("free").MakeCluster(5000, isFree: _ => true)));
        Assert.Equal("5073 5074 5075", PortsOf(New("taken").MakeCluster(5000, isFree: port => port != 5064)));
        var earlier = New("earlier");
        earlier.MakeCluster(5000, isFree: _ => false);
        Assert.Equal("  ", PortsOf(earlier.MakeCluster(5000, isFree: _ => true)));
        Assert.DoesNotContain("redis", File.ReadAllText(earlier.ConfigurationPath), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("plain")]
    [InlineData("a;b")]
    [InlineData("with space = and 'quotes' and \"more\"")]
    [InlineData("50% #1 größer 日本")]
    public void The_membership_file_of_a_home_is_named_so_that_databases_understand_it(string name)
    {
        var home = New(name);
        home.MakeCluster(null, "sqlite");
        Assert.Equal(Path.Combine(home.Folder, "membership.db"), FileIn(home));
    }

    /// <summary>As versions before have written it, and with what people add.</summary>
    [Theory]
    [InlineData(false, "moved")]
    [InlineData(true, "copied")]
    [InlineData(false, "moved; with a semicolon")]
    public void A_home_that_was_moved_or_copied_uses_its_own_membership_file(bool isCopy, string name)
    {
        var (old, home) = (New("old"), New(name));
        Directory.CreateDirectory(old.Folder);
        string Text(string connection) => $$"""
            { // a comment
              "nodes": ["127.0.0.1"],
              "membership": { "invariant": "{{Sqlite}}", "connectionString": {{connection}} },
              "hosts": ["kv.example.com"],
            }
            """;
        File.WriteAllText(old.ConfigurationPath, Text($"\"Data Source={old.Folder}/membership.db\""));
        if (isCopy)
        {
            Directory.CreateDirectory(home.Folder);
            File.Copy(old.ConfigurationPath, home.ConfigurationPath);
        }
        else Directory.Move(old.Folder, home.Folder);

        home.MakeCluster(null);
        Assert.Equal(Path.Combine(home.Folder, "membership.db"), FileIn(home));
        var connection = JsonSerializer.Serialize(MembershipFile.In(home.Folder).ConnectionString);
        Assert.Equal(Text(connection), File.ReadAllText(home.ConfigurationPath));
        if (isCopy) Assert.Equal(Path.Combine(old.Folder, "membership.db"), FileIn(old));
    }

    [Theory]
    [InlineData("Npgsql", "Host=db;Database=kv")]
    [InlineData(Sqlite, "Data Source=/tmp/silos.db")]
    [InlineData(Sqlite, "Data Source=/usr/membership.db")]
    [InlineData(Sqlite, "Data Source=membership.db")]
    [InlineData(Sqlite, "Data Source=/nowhere/membership.db;Cache=Shared")]
    public void A_database_that_the_user_has_chosen_stays(string invariant, string connection)
    {
        var home = New("home");
        Directory.CreateDirectory(home.Folder);
        HomeNodes.New(3000, new(invariant, connection)).Write(home.ConfigurationPath);
        var before = File.ReadAllText(home.ConfigurationPath);
        home.MakeCluster(null);
        Assert.Equal(before, File.ReadAllText(home.ConfigurationPath));
    }

    [Theory]
    [InlineData("""{ "nodes": ["kv1"], "tls": { "cluster": "prod", "folder": null }, /* as usual */ }""")]
    [InlineData("""{ "Nodes": { "A": { "HTTP": "kv1:3000", "Peer": "kv1:3100" } }, "TLS": { "Cluster": "prod" } }""")]
    [InlineData("""{ "nodes": { "A": "kv1" }, "tls.cluster": "prod", "tls": { "folder": "certs" }, "hosts": null }""")]
    [InlineData("""{ "nodes": { "A": { "http": "kv1:3000", "new": 1 } }, "tls": { "cluster": "prod" }, "new": 1 }""")]
    public void A_cluster_file_is_read_as_the_nodes_read_it_and_may_have_only_what_a_client_needs(string json)
    {
        foreach (var encoding in new[] { Encoding.ASCII, Encoding.UTF8, Encoding.Unicode })
        {
            var home = new Home(_folder.Path);
            File.WriteAllText(home.ConfigurationPath, json, encoding);
            Assert.Equal([new("A", "https://kv1:3000")], home.Cluster().Servers());
            Assert.Equal(("prod", _folder["certs"]), (home.Cluster().Tls?.Cluster, home.CertificateFolder));
        }
    }

    [Theory]
    [InlineData("{", "cluster.json is not valid: ")]
    [InlineData("[]", "cluster.json is not valid: it must be an object")]
    [InlineData("{\n  \"nodes\": [\"kv1\"],\n  tls\n}", "(line 3, byte 3).")]
    [InlineData("{\n\0}", "cluster.json is not valid: line 2 has zero bytes")]
    [InlineData("# nodes\nnodes:\n  - kv1\n", "cluster.json is not valid: it looks like YAML")]
    [InlineData("""{ "nodes": ["kv1"], "tls": true }""", "cluster.json is not valid: \"tls\" has the wrong type.")]
    [InlineData("""{ "nodes": { "A": {} } }""", "cluster.json names no nodes with an \"http\" address.")]
    [InlineData("""{ "nodes": ["kv1:3000"] }""", "cluster.json has 'kv1:3000' among its nodes")]
    public void The_error_names_what_is_wrong_with_a_cluster_file(string json, string message)
    {
        var home = new Home(_folder.Path);
        File.WriteAllText(home.ConfigurationPath, json);
        Assert.Contains(message, Assert.Throws<CliException>(home.Cluster).Message, StringComparison.Ordinal);
    }

    private Home New(string name) => new(_folder[name]);

    /// <summary>The path that SQLite will open.</summary>
    private static string FileIn(Home home)
    {
        var connection = home.Cluster().Membership!.Value
            .GetProperty("connectionString").GetString();
        var parts = new System.Data.Common.DbConnectionStringBuilder { ConnectionString = connection };
        return (string)Assert.Single(parts.Values.Cast<object>());
    }
}
