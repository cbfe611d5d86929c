using Microsoft.Extensions.Logging;
using OrleansKv.Hosting.Options;
using OrleansKv.Replication.Clocks;

namespace OrleansKv.Hosting.Tests;

public sealed class ClusterFileTests
{
    private const string Good = """{ "http": "127.0.0.1:3000", "peer": "127.0.0.1:3100" }""";

    [Fact]
    public void A_cluster_file_names_its_nodes()
    {
        var other = Good.Replace("3100", "3101", StringComparison.Ordinal);
        var file = Read($$"""{ "nodes": { "A": {{Good}}, "b": {{other}} } }""");
        Assert.Equal(new("127.0.0.1:3000", "127.0.0.1:3101"), file.Nodes[NodeId.Parse("B")]);
        Assert.Equal(new ReplicationTiming(), file.Timing);
    }

    [Fact]
    public void A_list_has_up_to_26_hosts_and_an_empty_one_keeps_its_letter()
    {
        static string List(int count) =>
            $$"""{ "nodes": ["", {{string.Join(',', Enumerable.Range(2, count - 1).Select(i => $"\"kv{i}\""))}}] }""";
        var nodes = Read(List(26)).Nodes;
        Assert.Equal("BCDEFGHIJKLMNOPQRSTUVWXYZ", string.Concat(nodes.Keys));
        Assert.Equal("kv26:3100", nodes[NodeId.Parse("Z")].Peer);
        Assert.Contains("use 1 to 26", Assert.Throws<StartException>(() => Read(List(27))).Message);
        Assert.Contains("names no nodes", Assert.Throws<StartException>(() => Read("""{ "nodes": [""] }""")).Message);
    }

    [Theory]
    [InlineData("", null)]
    [InlineData(", \"silo\": \"a:1\", \"gateway\": \"a:2\"", "quorum")]
    public void Without_a_membership_nodes_with_silo_addresses_keep_it_in_the_store_itself(
        string silo, string? invariant)
    {
        var node = Good.Replace(" }", $"{silo} }}", StringComparison.Ordinal);
        Assert.Equal(invariant, Read($$"""{ "nodes": { "A": {{node}} } }""").Membership?.Invariant);
        Assert.Equal(invariant, Read($$"""{ "nodes": { "A": {{node}} }, "membership": null }""").Membership?.Invariant);
        Assert.Null(Read($$"""{ "nodes": { "A": {{node}} }, "membership": "none" }""").Membership);
    }

    [Fact]
    public void The_membership_is_a_word_or_a_database()
    {
        Assert.Same(MembershipOptions.Quorum, With("\"quorum\"").Membership);
        Assert.Equal(
            new("Npgsql", "Host=db"), With("""{ "invariant": "Npgsql", "connectionString": "Host=db" }""").Membership);
        var error = Assert.Throws<StartException>(() => With("\"raft\""));
        Assert.Contains("is 'raft': use quorum, none, or a database", error.Message, StringComparison.Ordinal);
        Assert.Throws<StartException>(() => With("""{ "invariantt": "Npgsql" }"""));
        Assert.Throws<StartException>(() => With("3"));

        static ClusterSettings With(string membership) =>
            Read($$"""{ "nodes": { "A": {{Good}} }, "membership": {{membership}} }""");
    }

    [Fact]
    public void A_node_may_listen_elsewhere_than_where_it_is_reached()
    {
        const string Node = """
            { "http": "a.example:80", "peer": "[2001:db8::1]:3100", "listen": { "http": "0.0.0.0:3000" } }
            """;
        var address = Read($$"""{ "nodes": { "A": {{Node}} } }""").Nodes[NodeId.Parse("A")];
        Assert.Equal("0.0.0.0:3000", address.HttpListener.Text);
        Assert.Equal("[2001:db8::1]:3100", $"{address.PeerListener.EndPoint}");
        var wrong = Node.Replace("0.0.0.0", "b.example", StringComparison.Ordinal);
        var error = Assert.Throws<StartException>(() => Read($$"""{ "nodes": { "A": {{wrong}} } }"""));
        Assert.Contains("cannot listen on 'b.example:3000': use an IP", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_cluster_file_may_name_additional_hosts()
    {
        var file = Read($$"""{ "nodes": { "A": {{Good}} }, "hosts": ["kv.example.com", "*.b\u00fccher.example"] }""");
        Assert.Equal(["kv.example.com", "*.b\u00fccher.example"], file.Hosts);
        Assert.Empty(Read($$"""{ "nodes": { "A": {{Good}} } }""").Hosts!);
    }

    [Theory]
    [InlineData("kv.example.com:3000")]
    [InlineData("http://kv.example.com")]
    [InlineData("kv.example.com/")]
    [InlineData("*")]
    [InlineData("*.*.example.com")]
    [InlineData("10.0.0.1")]
    [InlineData("[::1]")]
    [InlineData("")]
    [InlineData("a b")]
    public void An_invalid_host_name_is_refused(string host)
    {
        var error = Assert.Throws<StartException>(
            () => Read($$"""{ "nodes": { "A": {{Good}} }, "hosts": ["{{host}}"] }"""));
        Assert.Contains($"has '{host}', which is not a host name", error.Message, StringComparison.Ordinal);
        Assert.Contains("such as kv.example.com", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "not valid")]
    [InlineData("{}", "names no nodes")]
    [InlineData("""{ "nodes": {} }""", "names no nodes")]
    [InlineData("""{ "nodes": { "AB": GOOD } }""", "'AB'")]
    [InlineData("""{ "nodes": { "A": null } }""", "node A")]
    [InlineData("""{ "nodes": { "A": { "http": "127.0.0.1:1" } } }""", "node A")]
    [InlineData("""{ "nodes": { "A": GOOD, "a": GOOD } }""", "twice")]
    [InlineData("""{ "nodes": { "A": GOOD, "A": GOOD } }""", "not valid")]
    [InlineData("""{ "nodes": { "A": GOOD, "B": GOOD } }""", "same peer address")]
    [InlineData("""{ "nodes": { "A": { "http": "3000", "peer": "127.0.0.1:1" } } }""", "'3000'")]
    [InlineData("""{ "nodes": { "A": { "http": "127.0.0.1:1", "peer": "http://b:1" } } }""", "'http://b:1'")]
    [InlineData("""{ "nodes": { "A": { "http": "127.0.0.1:1", "peer": "127.0.0.1:99999" } } }""", "99999")]
    [InlineData("""{ "nodes": { "A": { "http": "127.0.0.1:1", "peer": "[::1]:0" } } }""", "'[::1]:0'")]
    [InlineData("""{ "nodes": { "A": GOOD }, "timming": {} }""", "timming")]
    public void The_error_names_what_is_wrong_with_a_cluster_file(string json, string named)
    {
        ArgumentNullException.ThrowIfNull(json);
        var error = Assert.Throws<StartException>(
            () => Read(json.Replace("GOOD", Good, StringComparison.Ordinal)));
        Assert.Contains(named, error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData("/nowhere/cluster.json")]
    public void A_missing_cluster_file_is_named(string path)
    {
        var error = Assert.Throws<StartException>(() => ClusterSettings.Read(path));
        Assert.Contains("cannot be read", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{ "quotaMiB": 100 }""", 4 << 20)]
    [InlineData("""{ "scrubMiBPerSecond": 100 }""", 100 << 20)]
    [InlineData("""{ "scrubMiBPerSecond": 0 }""", 0)]
    public void The_cluster_file_may_say_how_fast_the_disks_are_scrubbed(string disk, long expected)
    {
        Assert.Equal(expected, Read($$"""{ "nodes": { "A": {{Good}} }, "disk": {{disk}} }""").Disk!.ScrubBytes);
        var error = Assert.Throws<StartException>(
            () => Read($$"""{ "nodes": { "A": {{Good}} }, "disk": { "scrubMiBPerSecond": 1025 } }"""));
        Assert.EndsWith("is 1025: set it to a value from 1 to 1,024 MiB/s, or 0 for no scrub", error.Message);
    }

    [Fact]
    public void The_cluster_file_may_say_how_much_is_logged()
    {
        Assert.Equal(LogLevel.Information, Read($$"""{ "nodes": { "A": {{Good}} } }""").Level);
        Assert.Equal(
            LogLevel.Warning,
            Read($$"""{ "nodes": { "A": {{Good}} }, "log": { "level": "warning" } }""").Level);
        var error = Assert.Throws<StartException>(
            () => Read($$"""{ "nodes": { "A": {{Good}} }, "log": { "level": "loud" } }"""));
        Assert.Contains("'loud': use trace, debug, information, warning, error", error.Message);
    }

    [Theory]
    [InlineData("timing", "operation", 99, "100 to 30,000 ms")]
    [InlineData("timing", "hedge", 0, "1 to 10,000 ms")]
    [InlineData("disk", "quotaMiB", 15, "16 to 1,048,576 MiB")]
    [InlineData("disk", "cacheMiB", 15, "16 to 1,048,576 MiB")]
    [InlineData("disk", "catchUpRecordsPerSecond", 99, "100 to 1,000,000 records per second, or 0 for no bound")]
    public void A_number_outside_its_range_is_named_with_the_range(string section, string name, int value, string range)
    {
        var error = Assert.Throws<StartException>(
            () => Read($$"""{ "nodes": { "A": {{Good}} }, "{{section}}": { "{{name}}": {{value}} } }"""));
        Assert.StartsWith($"{section}.{name} in ", error.Message, StringComparison.Ordinal);
        Assert.EndsWith($"cluster.json is {value}: set it to a value from {range}", error.Message);
    }

    [Fact]
    public void A_peer_is_suspected_after_three_pings_at_the_earliest()
    {
        var error = Assert.Throws<StartException>(
            () => Read($$"""{ "nodes": { "A": {{Good}} }, "timing": { "ping": 500 } }"""));
        Assert.StartsWith("timing.suspicion is 1000 ms and timing.ping in ", error.Message, StringComparison.Ordinal);
        Assert.Contains("three pings", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_number_may_be_in_quotes() => Assert.Equal(
        300, Read($$"""{ "nodes": { "A": {{Good}} }, "timing": { "ping": "300" } }""").Timing.Ping);

    [Theory]
    [InlineData("""{}""")]
    [InlineData("""{ "cluster": null }""")]
    public void An_empty_section_for_TLS_does_not_turn_it_off(string tls)
    {
        var error = Assert.Throws<StartException>(
            () => Read($$"""{ "nodes": { "A": {{Good}} }, "tls": {{tls}} }"""));
        Assert.Contains("cluster.json is empty: write \"tls\"", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""["kv1.example.com", "10.0.0.2", "2001:db8::3"]""")]
    [InlineData("""{ "A": "kv1.example.com", "b": "10.0.0.2", "C": "[2001:db8::3]" }""")]
    public void Hosts_stand_for_nodes_with_the_default_ports(string nodes)
    {
        var file = Read($$"""{ "nodes": {{nodes}} }""");
        Assert.Equal(
            new("kv1.example.com:3000", "kv1.example.com:3100", "kv1.example.com:3200", "kv1.example.com:3300"),
            file.Nodes[NodeId.Parse("A")]);
        Assert.Equal("10.0.0.2:3100", file.Nodes[NodeId.Parse("B")].Peer);
        Assert.Equal("[2001:db8::3]:3000", file.Nodes[NodeId.Parse("C")].Http);
        Assert.Same(MembershipOptions.Quorum, file.Membership);
    }

    [Theory]
    [InlineData("""["kv1:3000"]""", "has 'kv1:3000' among its nodes: use a host name or an IP address without a port")]
    [InlineData("""["kv1", null]""", "has '' among its nodes")]
    [InlineData("""["kv1", 2]""", "has '2' among its nodes")]
    [InlineData("""["kv1", "kv1"]""", "same peer address")]
    [InlineData("""[]""", "names no nodes")]
    [InlineData("3", "names no nodes")]
    public void A_list_with_anything_but_hosts_is_refused(string nodes, string reason)
    {
        var error = Assert.Throws<StartException>(() => Read($$"""{ "nodes": {{nodes}} }"""));
        Assert.Contains("cluster.json ", error.Message, StringComparison.Ordinal);
        Assert.Contains(reason, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_node_that_the_file_does_not_name_cannot_start()
    {
        var start = new NodeArguments(Read($$"""{ "nodes": { "A": {{Good}} } }"""), NodeId.Parse("Z"), "d");
        Assert.Contains("has no node Z", Assert.Throws<StartException>(start.Options).Message);
    }

    private static ClusterSettings Read(string json)
    {
        using var folder = new TempFolder();
        var path = System.IO.Path.Combine(folder.Path, "cluster.json");
        File.WriteAllText(path, json);
        return ClusterSettings.Read(path);
    }
}
