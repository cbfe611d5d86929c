using System.Net;
using System.Text.Json;
using System.Text.RegularExpressions;
using OrleansKv.Hosting.Options;
using OrleansKv.Replication.Cluster;
using OrleansKv.Storage;

namespace OrleansKv.Silo.Tests.Configuration;

/// <summary>--check, which 'kv config check' runs, and the exit codes of a node.</summary>
/// <remarks>docs/configuration.md, Checking the options; docs/troubleshooting.md, Exit codes.</remarks>
public sealed class ConfigurationCheckTests : IDisposable
{
    private const string Nodes = "\"nodes\": [\"kv1\", \"kv2\", \"kv3\"]";

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("backups", 0, "backups\n"), InlineData("a/b", 0, "whose parent does not exist")]
    [InlineData("s3://bucket/kv", 78, "only to folders of this system")]
    [InlineData("/var/lib/orleanskv/b", 78, "is in the data folder")]
    public void A_backup_folder_is_checked_on_a_machine_that_is_no_node(string folder, int code, string said)
    {
        var config = File($$"""{ {{Nodes}}, "insecure": true, "backup": { "folder": "{{folder}}" } }""");
        var run = Check("laptop", ["--config", config]);
        Assert.Equal(code, run.Code);
        Assert.Contains(folder == "backups" ? _folder[said] : said, run.Output + run.Error);
    }

    [Fact]
    public void Each_option_is_shown_with_its_source()
    {
        var config = File($$"""{ {{Nodes}}, "insecure": true, "timing": { "ping": 100 } }""");
        var (code, output, error) = Check(
            ["--config", config], ("ORLEANSKV_LIMITS__MAXREQUESTS", "500"),
            ("ORLEANSKV_MEMBERSHIP__INVARIANT", "Npgsql"),
            ("ORLEANSKV_MEMBERSHIP__CONNECTIONSTRING", "Host=db;Password=hidden"));
        Assert.Equal(0, code);
        var lines = Regex.Replace(output, " +", " ").Split('\n');
        Assert.Contains("node default B", lines);
        Assert.Contains($"nodes.B {config} http kv2:3000, peer kv2:3100, silo kv2:3200, gateway kv2:3300", lines);
        Assert.Contains($"timing.ping {config} 100 ms", lines);
        Assert.Contains("timing.round default 1,000 ms", lines);
        Assert.Contains("limits.maxRequests ORLEANSKV_LIMITS__MAXREQUESTS 500 requests", lines);
        Assert.Contains("membership.connectionString ORLEANSKV_MEMBERSHIP__CONNECTIONSTRING (secret)", lines);
        Assert.DoesNotContain("hidden", output + error, StringComparison.Ordinal);
        Assert.StartsWith("warning: insecure in ", error, StringComparison.Ordinal);
    }

    [Fact]
    public void Everything_that_is_wrong_is_reported_together()
    {
        var config = File($$"""{ {{Nodes}}, "limits": { "maxRequests": 0 }, "timing": { "ping": 1 } }""");
        var (code, output, error) = Check(["--config", config], ("ORLEANSKV_QUOTA", "1"));
        Assert.Equal((78, ""), (code, output));
        Assert.Equal(3, error.Split("error: ").Length - 1);
        Assert.Contains("limits.maxRequests in ", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--colour", "'--colour' is not a valid argument")]
    [InlineData("--config no-such.json", "the cluster file no-such.json cannot be read")]
    public void What_makes_the_rest_meaningless_is_reported_alone(string arguments, string reason)
    {
        ArgumentNullException.ThrowIfNull(arguments);
        var (code, _, error) = Check(arguments.Split(' '));
        Assert.Equal(78, code);
        Assert.StartsWith($"error: {reason}", Assert.Single(error.TrimEnd().Split('\n')), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("kv2")]
    [InlineData("elsewhere")]
    public void A_file_without_TLS_is_wrong_wherever_it_is_checked(string machine)
    {
        var (code, _, error) = Check(machine, ["--config", File($"{{ {Nodes} }}")]);
        Assert.Equal(78, code);
        Assert.Contains("other machines could read and change everything", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("127.0.0.1:6379", "", "redis 127.0.0.1:6379")]
    [InlineData("127.0.0.1:6379", ", \"redis\": \"localhost:7000\"", "redis localhost:7000")]
    [InlineData("0.0.0.0:6379", "", "other machines could read and change everything at 0.0.0.0:6379")]
    [InlineData("6379", "", "use a host and a port")]
    [InlineData("127.0.0.1:6379", ", \"redis\": \"on\"", "address 'on' of node A")]
    public void The_Redis_address_of_a_node_is_its_own_or_the_common_one(string common, string own, string shown)
    {
        var node = $$"""{ "http": "127.0.0.1:1", "peer": "127.0.0.1:2"{{own}} }""";
        var config = File($$"""{ "nodes": { "A": {{node}} }, "redis": "{{common}}" }""");
        var (_, output, error) = Check(["--config", config]);
        Assert.Contains(shown, output + error, StringComparison.Ordinal);
    }

    [Fact]
    public void The_certificates_are_checked_only_where_the_node_runs()
    {
        var config = File($$"""{ {{Nodes}}, "tls": { "cluster": "prod" } }""");
        var (code, _, error) = Check("elsewhere", ["--config", config]);
        Assert.Equal(0, code);
        Assert.Contains("warning: this machine, elsewhere, is not among the nodes", error, StringComparison.Ordinal);
        (code, _, error) = Check("kv1", ["--config", config]);
        Assert.Equal(78, code);
        Assert.Contains("'./kv certs create' creates certificates", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("\"nodes\": [\"kv1\", \"kv2\"]", "2 of the 3 recommended nodes")]
    [InlineData("\"nodes\": [\"kv1\", \"kv2\", \"kv3\", \"kv4\"]", "4 nodes tolerate no more failures than 3 nodes do")]
    [InlineData(Nodes + ", \"timing\": { \"grace\": 1000 }", "may be applied twice")]
    [InlineData(Nodes + ", \"disk\": { \"scrubMiBPerSecond\": 0 }", "damage is found only when a client reads it")]
    [InlineData(Nodes + ", \"disk\": { \"verifyMiBPerSecond\": 0 }", "replicas are compared only by 'kv verify'")]
    [InlineData(
        Nodes + ", \"membership\": { \"invariant\": \"System.Data.SQLite\", \"connectionString\": \"Data Source=m\" }",
        "a file on one machine")]
    [InlineData(
        Nodes + ", \"membership\": { \"invariant\": \"Npgsql\", \"connectionString\": \"Host=a;Password=b\" }",
        "there is a password in ")]
    public void A_value_that_is_allowed_and_unwise_is_a_warning(string content, string warning)
    {
        var config = File($$"""{ {{content}}, "insecure": true }""");
        var (code, output, _) = Check(["--config", config, "--json"]);
        Assert.Equal(0, code);
        var warnings = JsonElement.Parse(output).GetProperty("warnings").EnumerateArray();
        Assert.Contains(warnings, found => found.GetString()!.Contains(warning, StringComparison.Ordinal));
    }

    [Fact]
    public void Only_what_may_pass_is_worth_another_start()
    {
        Assert.Equal(78, ExitCodes.Of(new StartException("wrong"), hasStarted: false));
        Assert.Equal(1, ExitCodes.Of(new StartException("busy") { IsTransient = true }, hasStarted: false));
        Assert.Equal(1, ExitCodes.Of(new StoreException("disk full"), hasStarted: true));
        Assert.Equal(78, ExitCodes.Of(new StoreException("unknown version") { IsLasting = true }, hasStarted: false));
        var damage = new StoreException("damaged") { IsDamage = true };
        Assert.Equal((78, 1), (ExitCodes.Of(damage, hasStarted: false), ExitCodes.Of(damage, hasStarted: true)));
    }

    private static (int Code, string Output, string Error) Check(
        string[] arguments, params (string Name, string Value)[] variables) => Check("kv2", arguments, variables);

    private static (int Code, string Output, string Error) Check(
        string machine, string[] arguments, params (string Name, string Value)[] variables)
    {
        var here = new Machine(machine, [IPAddress.Loopback], variables.ToDictionary(v => v.Name, v => v.Value));
        using var output = new StringWriter();
        using var error = new StringWriter();
        return (new ConfigurationCheck(here, output, error).Run(arguments), output.ToString(), error.ToString());
    }

    private string File(string content)
    {
        System.IO.File.WriteAllText(_folder["cluster.json"], content);
        return _folder["cluster.json"];
    }
}
