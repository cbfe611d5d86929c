using Microsoft.Extensions.Logging;

namespace OrleansKv.Hosting.Tests;

/// <summary>The command line overrides the environment, which overrides the cluster file.</summary>
/// <remarks>docs/configuration.md, Options.</remarks>
public sealed class SettingsTests : IDisposable
{
    private static readonly (string, string) Nodes = ("ORLEANSKV_NODES", "kv1, kv2,kv3");

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Without_a_cluster_file_the_nodes_are_in_a_variable()
    {
        var start = NodeStart.With([], Nodes);
        Assert.Equal("kv3:3100", start.File.Nodes[NodeId.Parse("C")].Peer);
        Assert.Equal(("B", "/var/lib/orleanskv"), ($"{start.Node}", start.Data));
        Assert.Null(start.LogLimit);
    }

    [Fact]
    public void Every_flag_has_a_variable_which_it_overrides()
    {
        var config = File("");
        (string, string)[] variables =
        [
            ("ORLEANSKV_CONFIG", config), ("ORLEANSKV_NODE", "c"), ("ORLEANSKV_DATA", "here"),
            ("ORLEANSKV_LOG_LEVEL", "Debug"), ("ORLEANSKV_LOG_LIMIT", "10"), ("ORLEANSKV_INSECURE", "true"),
        ];
        var start = NodeStart.With([], variables);
        Assert.Equal(("C", "here", 10), ($"{start.Node}", start.Data, start.LogLimit));
        Assert.Equal((LogLevel.Debug, true), (start.File.Level, start.File.Insecure));

        start = NodeStart.With(
            ["--log-level", "error", "--node", "A", "--log-limit", "20", "--data", "there"], variables);
        Assert.Equal(("A", "there", 20), ($"{start.Node}", start.Data, start.LogLimit));
        Assert.Equal(LogLevel.Error, start.File.Level);
        variables[0] = ("ORLEANSKV_CONFIG", "missing");
        Assert.Equal(3, NodeStart.With(["--config", config], variables).File.Nodes.Count);
        Assert.True(NodeStart.With(["--insecure"], Nodes).File.Insecure);
    }

    [Theory]
    [InlineData("info", LogLevel.Information)]
    [InlineData("Information", LogLevel.Information)]
    [InlineData("notice", LogLevel.Information)]
    [InlineData("WARN", LogLevel.Warning)]
    [InlineData("warning", LogLevel.Warning)]
    [InlineData("err", LogLevel.Error)]
    [InlineData("error", LogLevel.Error)]
    [InlineData("fatal", LogLevel.Critical)]
    [InlineData("crit", LogLevel.Critical)]
    [InlineData("critical", LogLevel.Critical)]
    [InlineData("verbose", LogLevel.Trace)]
    [InlineData("trace", LogLevel.Trace)]
    [InlineData("debug", LogLevel.Debug)]
    public void A_log_level_may_have_the_name_that_other_programs_use(string name, LogLevel level)
    {
        Assert.Equal(level, NodeStart.With(["--log-level", name], Nodes).File.Level);
        var config = File($", \"log\": {{ \"level\": \"{name}\" }}");
        Assert.Equal(level, NodeStart.With(["--config", config]).File.Level);
    }

    [Fact]
    public void A_variable_overrides_an_entry_of_the_cluster_file_and_no_other()
    {
        var config = File("""
            , "disk": { "quotaMiB": 100, "scrubMiBPerSecond": 7 }, "limits": { "maxRequests": 3 },
            "hosts": ["a.example"],
            "log": { "level": "warning" }, "insecure": true
            """);
        var file = NodeStart.With(
            ["--config", config], ("orleanskv_disk__QuotaMib", "1024"), ("ORLEANSKV_TIMING__CATCHUP", "70"),
            ("ORLEANSKV_LIMITS__MAXREQUESTS", "5"), ("ORLEANSKV_HOSTS", "b.example, *.c.example"),
            ("ORLEANSKV_LOG__LEVEL", "trace"), ("ORLEANSKV_INSECURE", "false")).File;
        Assert.Equal((1024, 7), (file.Disk!.QuotaMiB, file.Disk.ScrubMiBPerSecond));
        Assert.Equal((70, 200), (file.Timing.CatchUp, file.Timing.Ping));
        Assert.Equal("""{"maxRequests":5}""", file.Limits.ToString());
        Assert.Equal(["b.example", "*.c.example"], file.Hosts);
        Assert.Equal((LogLevel.Trace, false), (file.Level, file.Insecure));
    }

    [Fact]
    public void Certificates_are_beside_the_cluster_file_or_below_the_working_folder()
    {
        var config = File(""", "tls": { "cluster": "prod" }""");
        Assert.Equal(_folder["certs"], NodeStart.With(["--config", config]).File.Tls!.Folder);
        (string, string) cluster = ("ORLEANSKV_TLS__CLUSTER", "prod");
        Assert.Equal(
            Path.Combine(Directory.GetCurrentDirectory(), "certs"),
            NodeStart.With([], Nodes, cluster).File.Tls!.Folder);
        var elsewhere = NodeStart.With([], Nodes, cluster, ("ORLEANSKV_TLS__FOLDER", "/tls"));
        Assert.Equal(new("prod", "/tls"), elsewhere.File.Tls);
    }

    [Theory]
    [InlineData("hunter2")]
    [InlineData("0123456789 0123456789 0123456789 0123456789")]
    public void A_first_token_that_could_be_guessed_is_refused(string token) => Refused(
        "ORLEANSKV_TLS__FIRSTTOKEN must have at least 32 printable ASCII characters",
        ("ORLEANSKV_TLS__CLUSTER", "prod"), ("ORLEANSKV_TLS__FIRSTTOKEN", token));

    [Fact]
    public void A_secret_may_be_in_a_file()
    {
        System.IO.File.WriteAllText(_folder["secret"], "Host=db;Password=p\n");
        (string, string) secret = ("ORLEANSKV_MEMBERSHIP__CONNECTIONSTRING_FILE", _folder["secret"]);
        var config = File(""", "membership": { "invariant": "Npgsql" }""");
        var start = NodeStart.With(["--config", config], secret);
        Assert.Equal(new("Npgsql", "Host=db;Password=p"), start.File.Membership);
        Refused("names a file that cannot be read: ", (secret.Item1, _folder["missing"]));
        Refused("are the same option", secret, ("ORLEANSKV_MEMBERSHIP__CONNECTIONSTRING", "Host=db"));
        Refused("ORLEANSKV_CONFIG_FILE is unknown: the closest is ORLEANSKV_CONFIG", ("ORLEANSKV_CONFIG_FILE", "x"));
        System.IO.File.WriteAllBytes(_folder["secret"], [.. "Password=p"u8, 0xE4]);
        Refused("line 1 is not UTF-8", secret);
    }

    [Fact]
    public void A_membership_in_a_higher_layer_replaces_the_whole()
    {
        var config = File(""", "membership": { "invariant": "Npgsql", "connectionString": "Host=db" }""");
        var start = NodeStart.With(["--config", config], ("ORLEANSKV_MEMBERSHIP", "quorum"));
        Assert.Same(MembershipOptions.Quorum, start.File.Membership);
        start = NodeStart.With(
            ["--config", File(""", "membership": "none" """)], ("ORLEANSKV_MEMBERSHIP__INVARIANT", "Npgsql"),
            ("ORLEANSKV_MEMBERSHIP__CONNECTIONSTRING", "Host=db"));
        Assert.Equal(new("Npgsql", "Host=db"), start.File.Membership);
        Refused(
            "ORLEANSKV_MEMBERSHIP and ORLEANSKV_MEMBERSHIP__INVARIANT exclude each other",
            ("ORLEANSKV_MEMBERSHIP", "none"), ("ORLEANSKV_MEMBERSHIP__INVARIANT", "Npgsql"));
    }

    [Theory]
    [InlineData("ORLEANSKV_DISK__QUOTAMIB", "15", " is 15: set it to a value from 16 to 1,048,576 MiB")]
    [InlineData("ORLEANSKV_DISK__QUOTAMIB", "1 GiB", " is '1 GiB', which is not a whole number in digits: set it to")]
    [InlineData("ORLEANSKV_LIMITS__MAXREQUESTS", "101", " is 101: set it to a value from 1 to 100 requests")]
    [InlineData("ORLEANSKV_LOG_LEVEL", "loud", " is 'loud': use trace, debug, information, warning, error")]
    [InlineData("ORLEANSKV_LOG_LIMIT", "1.5", " is '1.5', which is not a whole number in digits: set it to")]
    [InlineData("ORLEANSKV_INSECURE", "yes", " is 'yes': use true, false")]
    [InlineData("ORLEANSKV_NODE", "AB", " is 'AB': use A to Z")]
    [InlineData("ORLEANSKV_HOSTS", "a.example,http://b", " has 'http://b', which is not a host name")]
    [InlineData("ORLEANSKV_TLS__CLUSTER", "a b", ", the name of the cluster, is 'a b'")]
    [InlineData("ORLEANSKV_TIMING__PING", "400", " 400 ms: a peer is suspected after three pings")]
    [InlineData("ORLEANSKV_MEMBERSHIP", "raft", " is 'raft': use quorum, none, or a database")]
    [InlineData("ORLEANSKV_DISK__QUOTA", "100", " is unknown: the closest is ORLEANSKV_DISK__QUOTAMIB")]
    [InlineData("ORLEANSKV_LOGLEVEL", "debug", " is unknown: the closest is ORLEANSKV_LOG_LEVEL")]
    [InlineData("ORLEANSKV_PORT", "4000", " is unknown: the closest is ORLEANSKV_")]
    public void An_error_names_the_variable(string name, string value, string reason) =>
        Refused($"{name}{reason}", (name, value));

    [Theory]
    [InlineData("OrleansKv__Nodes"), InlineData("OrleansKv__Gateways__0"), InlineData("ORLEANSKV__DATA")]
    public void The_settings_of_the_clients_are_not_options(string name) =>
        Assert.Equal("/var/lib/orleanskv", NodeStart.With([], Nodes, (name, "127.0.0.1:3000")).Data);

    [Fact]
    public void The_variables_that_Kubernetes_adds_for_a_service_are_not_options()
    {
        var start = NodeStart.With(
            [], Nodes, ("ORLEANSKV_SERVICE_HOST", "10.1.0.1"), ("ORLEANSKV_SERVICE_PORT", "3000"),
            ("ORLEANSKV_SERVICE_PORT_HTTP", "3000"), ("ORLEANSKV_PORT", "tcp://10.1.0.1:3000"),
            ("ORLEANSKV_PORT_3000_TCP", "tcp://10.1.0.1:3000"), ("ORLEANSKV_PORT_3000_TCP_PROTO", "tcp"),
            ("ORLEANSKV_CLIENT_PORT_3000_TCP_ADDR", "10.1.0.1"), ("ORLEANSKV_DATA", ""));
        Assert.Equal("/var/lib/orleanskv", start.Data);
    }

    [Theory]
    [InlineData("--colour red", "'--colour' is not a valid argument: use --config, --node, --data")]
    [InlineData("--data", "'--data' is not a valid argument without a value: use a folder")]
    [InlineData("--node AB", "--node is 'AB': use A to Z")]
    [InlineData("--log-limit 0", "--log-limit is 0: set it to a value from 1 to 10,000 MiB")]
    [InlineData("--log-level loud", "--log-level is 'loud': use trace, debug")]
    public void The_error_names_what_is_wrong_with_the_arguments(string line, string reason)
    {
        ArgumentNullException.ThrowIfNull(line);
        var error = Assert.Throws<StartException>(() => NodeStart.With(line.Split(' '), Nodes));
        Assert.StartsWith(reason, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void All_problems_are_reported_together()
    {
        var config = File(""", "timing": { "ping": 1, "pong": 2 }, "disk": 3, "hosts": ["a:1"] """);
        var error = Assert.Throws<StartException>(
            () => NodeStart.With(["--config", config, "--log-limit", "0"], ("ORLEANSKV_NODE", "1")));
        Assert.Equal(
            [
                $"{config} has the unknown option timing.pong: the closest is timing.ping",
                $"disk in {config} is 3: use an object",
                $"timing.ping in {config} is 1: set it to a value from 10 to 10,000 ms",
                "ORLEANSKV_NODE is '1': use A to Z",
                "--log-limit is 0: set it to a value from 1 to 10,000 MiB",
                $"hosts in {config} has 'a:1', which is not a host name such as kv.example.com or *.example.com: write"
                    + " no scheme, port or path; IP addresses need no entry",
            ],
            error.Problems);
    }

    [Fact]
    public void Without_nodes_the_error_says_where_to_name_them()
    {
        var error = Assert.Throws<StartException>(() => NodeStart.With([]));
        Assert.Contains("--config or ORLEANSKV_CONFIG, or set ORLEANSKV_NODES=kv1,kv2,kv3", error.Message);
    }

    private static void Refused(string reason, params (string, string)[] variables)
    {
        var error = Assert.Throws<StartException>(() => NodeStart.With([], [Nodes, .. variables]));
        Assert.Contains(reason, error.Message, StringComparison.Ordinal);
    }

    private string File(string more)
    {
        var path = _folder["cluster.json"];
        System.IO.File.WriteAllText(path, $$"""{ "nodes": ["kv1", "kv2", "kv3"]{{more}} }""");
        return path;
    }
}
