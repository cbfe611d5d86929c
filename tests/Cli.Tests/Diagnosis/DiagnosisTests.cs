using System.Text.Json;
using OrleansKv.Cli.Diagnosis;
using OrleansKv.Cli.Http;
using OrleansKv.Cli.Local;
using OrleansKv.Cli.Tests.Support;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Cli.Tests.Diagnosis;

/// <summary>docs/troubleshooting.md.</summary>
public class DiagnosisTests
{
    private static readonly Dictionary<string, string> NoLogs = [];

    private static readonly Silence Down = new(SilenceKind.Down, "nothing listens");

    private static readonly DateTimeOffset Now = new(2026, 12, 1, 0, 0, 0, TimeSpan.Zero);

    [Fact]
    public void Stuck_subscribers_are_named_with_their_streams()
    {
        var stored = Value.FromText("""
            {"next":1,"lagging":[
            {"stream":"a/1","subscriber":"cart/1","failure":{"since":70000,"error":"No paper."}},
            {"stream":"a/2","subscriber":"cart/2","since":10000},
            {"stream":"a/3","subscriber":"cart/3","since":99000,"failure":{"since":99000}},{"stream":"a/4"},null]}
            """);
        Assert.Equal(
            [
                "The subscriber cart/1 of the stream a/1 (events) has been failing for 30 s. No paper.",
                "The subscriber cart/2 of the stream a/2 (events) is 90 s behind.",
            ],
            StreamChecks.Stuck("events", stored, DateTimeOffset.FromUnixTimeSeconds(100)).Select(each => each.Problem));
        Assert.Empty(StreamChecks.Stuck("events", Value.FromText("other"), Now));
    }

    [Fact]
    public void Refused_Redis_commands_are_named() => Assert.EndsWith(
        "does not support: XADD (1,200).",
        Assert.Single(Find(
            Healthy("A") with { RefusedRedisCommands = new Dictionary<string, long> { ["XADD"] = 1200 } },
            Healthy("B") with { RefusedRedisCommands = new Dictionary<string, long>() }, Healthy("C"))).Problem);

    [Fact]
    public void A_slow_node_is_a_warning_with_the_reason_and_what_to_look_at() => Check(
        Peer(peer => peer with { Slow = "it answers A, C late" }), "B is slow, and owns no keys: it answers A, C late.",
        "Look at its disk");

    [Fact]
    public void A_name_that_is_not_resolved_points_to_the_name_servers()
    {
        var silence = Silence.Of(new Attempt<KvReply>.Refused("DNS has not answered") { Cause = FailureCause.SlowDns });
        var examination = new Examination([new NodeReport("A", "http://a", null, null, null, silence)], NoLogs, Now);
        Assert.Contains("name servers", Assert.Single(examination.Findings).Advice);
    }

    [Fact]
    public void Backups_that_fail_or_have_stopped_are_named()
    {
        Check(node => node with { Backup = new(Now, false, new(60, Now, "no room")) }, "A failed: no room", "retries");
        Check(node => node with { Backup = new(Now, true, new(60, Now, null)) }, "since 2026-12-01", "majority");
        Check(node => node with { Backup = new(Now.AddDays(-9), true, null) }, "at 2026-11-22", "kv backup");
        Assert.Empty(Find(Healthy("A") with { Backup = new(null, false, null) }, Healthy("B"), Healthy("C")));
    }

    [Fact]
    public void A_healthy_cluster_has_no_findings()
    {
        Assert.Empty(Find(Healthy("A"), Healthy("B") with { Disk = new(50, 100, 3, 0.2, null) }, Healthy("C")));
        Assert.Equal("All 3 nodes serve. One more may fail without an interruption.", Summary(3, 0));
        Assert.Equal("2 of 3 nodes serve. If one more fails, nothing can be read or written.", Summary(2, 1));
        Assert.Equal("No node serves: nothing can be read or written.", Summary(0, 3));
    }

    [Fact]
    public void Each_problem_is_named_with_what_to_do()
    {
        Check(a => a with { ClusterId = "other" }, "different clusters: A to other; B, C to id", "data folder", true);
        Check(a => a with { Silo = "down" }, "A serves without grains, because its silo is down", "Orleans clients");
        Check(a => a with { CertificateExpires = Now.AddDays(3) }, "of A expires on 2026-12-04", "certs renew", true);
        Check(
            a => a with { CertificateExpires = Now.AddDays(20), ExpiringAuthority = "CN=Issuing" },
            "of A expires on 2026-12-21", "'CN=Issuing' ends then, so replace the CA");
        Check(a => a with { CertificateExpires = Now.AddDays(20) }, "of A expires on 2026-12-21", "kv certs renew");
        Check(a => a with { StuckLock = "The key 'k' is locked" }, "The key 'k' is locked.", "cannot be changed", true);
        Check(a => a with { TimeStep = new(-60, 5) }, "stepped 60 s back, 5 s ago", "expire that much late");
        Check(a => a with { Disk = new(5, 100, 0, 0, null) }, "The disk of A has 5 B left", "Free some space");
        Check(a => a with { Disk = new(50, 100, 1, 1.5, null) }, "the last minute took 1.5 s", "a faster one");
        Check(a => a with { Disk = new(50, 100, 12, 0.2, null) }, "and 12 took over 100 ms", "a faster one");
        Check(a => a with { Scrub = new(null, Now, 1, 5, "a row is damaged") }, "a row is damaged", null);
        Check(
            a => a with { Ready = false, Problem = "the disk of A hangs", Disk = new(50, 100, 0, 0, 9) },
            "The disk of A hangs.", "dmesg", true);
        Check(
            a => Peer(b => b with { State = "unreachable" })(a) with
            {
                Ready = false,
                Problem = "A has not met all",
                ClusterId = null,
            },
            "A has not met all.", "A new cluster is formed as soon as", true);
        Check(
            a => a with { Ready = false, Problem = "reworded", ProblemCode = "no-vote", ClusterId = null },
            "Reworded", null, true);
        Check(a => a with { Problem = "the clock of B is 3 s ahead" }, "The clock of B is 3 s ahead.", null);
        Check(
            Peer(b => b with { State = "unreachable" }), "A cannot reach B, which does answer", "peer port of B", true);
        Check(Peer(b => b with { CaughtUp = false, Lag = 1200 }), "with B: up to 1,200 changes", "Do not stop");
        Check(Peer(b => b with { Http = "elsewhere:1" }), "differ: A has A at a:3000, B at elsewhere:1", "same file");
    }

    [Fact]
    public void A_change_of_nodes_an_even_number_and_an_ignored_file_are_warnings()
    {
        Check(a => a with { FileProblem = "it is empty" }, "A ignores its cluster file: it is empty.", "config check");
        Check(
            a => a with { Voters = ["A"], Change = new(["A", "B", "C"], ["B", "C"], "filling", 0.4) },
            "The voters are changing from A to A, B, C: filling, 40 %.", "kv node cancel");
        var two = Healthy("A") with { Voters = ["A", "B"] };
        var down = new NodeReport("C", "http://x", null, null, null, Down);
        var examination = new Examination([Report(two), Report(two with { Node = "B" }), down], NoLogs, Now);
        Assert.Equal(
            [
                "C is in the cluster file, but is not a voter and does not answer.",
                "2 voters tolerate no more failures than 1: use an odd number.",
            ],
            examination.Findings.Where(finding => !finding.IsUrgent).Select(finding => finding.Problem));
        Assert.StartsWith("All 2 nodes serve. If one more fails", examination.Summary, StringComparison.Ordinal);
    }

    /// <summary>Alone it matters to nobody yet; with another one, writes fail.</summary>
    [Fact]
    public void A_full_disk_is_urgent_as_soon_as_the_others_are_no_majority()
    {
        Check(Full("A"), "A stores no new values: its disk is nearly full", "disk.quotaMiB");
        Check(
            a => Full("AB")(a) with { Problem = "The disk of A, B is nearly full: delete keys." },
            "The disk of A, B is nearly full: delete keys.", null, true);

        static Func<ClusterStatus, ClusterStatus> Full(string names) => node => node with
        {
            Nodes = [.. node.Nodes.Select(peer => peer with { DiskFull = names.Contains(peer.Node) })],
        };
    }

    [Fact]
    public void A_node_that_refuses_the_caller_is_not_called_silent()
    {
        var report = new NodeReport("A", "https://a", null, null, null, new(SilenceKind.RefusesCaller, "Sign in"));
        var examination = new Examination([report], NoLogs, Now);
        var finding = Assert.Single(examination.Findings);
        Assert.Equal("A runs, but refuses this caller: Sign in.", finding.Problem);
        Assert.Contains("KV_TOKEN_FILE", finding.Advice, StringComparison.Ordinal);
        Assert.Equal("No node shows its state to this caller.", examination.Summary);
    }

    [Fact]
    public void A_node_that_does_not_answer_is_named_with_the_reason()
    {
        var hangs = Silent(Silence.Of(new Attempt<KvReply>.Lost("no answer within 2 s")));
        Assert.Equal("C does not answer at http://c: no answer within 2 s.", hangs.Problem);
        Assert.Contains("overloaded or suspended, or a firewall", hangs.Advice, StringComparison.Ordinal);
        var expired = Silent(Silence.Of(new Attempt<KvReply>.Refused("errors in the chain: NotTimeValid")));
        Assert.Contains("kv certs renew", expired.Advice, StringComparison.Ordinal);
        var alone = Silent(new(SilenceKind.CannotCheckToken, "The request was not carried out."));
        Assert.EndsWith("was not carried out.", alone.Problem, StringComparison.Ordinal);
        Assert.Contains("Start the other nodes", alone.Advice, StringComparison.Ordinal);
        var elsewhere = Silent(Down);
        Assert.Equal("C is down: nothing listens at http://c.", elsewhere.Problem);
        Assert.StartsWith("Start it on its machine", elsewhere.Advice, StringComparison.Ordinal);

        static Finding Silent(Silence why)
        {
            var silent = new NodeReport("C", "http://c", null, null, null, why);
            var examination = new Examination(
                [Report(Healthy("A")), Report(Healthy("B")), silent], NoLogs, Now);
            var finding = Assert.Single(examination.Findings);
            Assert.True(finding.IsUrgent);
            return finding;
        }
    }

    [Fact]
    public void The_machines_of_the_nodes_are_named_if_there_are_several()
    {
        Assert.Null(MachinesOf("http://127.0.0.1:3000", "http://127.0.0.1:3001"));
        Assert.Equal("A is kv-0.kv, B is kv-1.kv.", MachinesOf("http://kv-0.kv:3000", "http://kv-1.kv:3000"));

        static string? MachinesOf(string a, string b) =>
            new Examination([new("A", a, 1, null, null), new("B", b, 1, null, null)], NoLogs, Now).Machines;
    }

    [Fact]
    public void What_several_nodes_report_is_said_once()
    {
        var nodes = "ABC".Select(name =>
            Healthy($"{name}") with { Problem = $"the clock of C is {name - 60}.1 s ahead" });
        Assert.Single(Find([.. nodes]));
    }

    [Fact]
    public async Task A_node_that_is_down_is_found_with_the_end_of_its_log()
    {
        await using var cluster = await ApiCluster.StartAsync(2);
        await DiagnoseAsync(cluster, ExitCode.Ok, "All 2 nodes serve.");
        await cluster.B.GoDownAsync();
        await File.WriteAllTextAsync(cluster.PathOf("B.log"), "old\nB stopped after 0.1 s\n\n");
        await DiagnoseAsync(
            cluster, ExitCode.Unhealthy,
            $"""
            error: B is down: nothing listens at {cluster.B.Address}.
              Start it with 'kv server start B'. Its log ends with: B stopped after 0.1 s

            1 of 2 nodes serve.
            """);
        var json = cluster.Terminal();
        Assert.Equal(7, await json.RunAsync("doctor", "--json", "--server", cluster.B.Address));
        var found = JsonElement.Parse($"{json.Out}")[0];
        Assert.True(found.GetProperty("isUrgent").GetBoolean());
        Assert.Contains("is down", found.GetProperty("problem").GetString(), StringComparison.Ordinal);
    }

    /// <summary>Runs the command until it begins with this: a server may be too busy to answer in time.</summary>
    private static async Task DiagnoseAsync(ApiCluster cluster, int code, string start)
    {
        var output = "";
        await Poll.UntilAsync(
            "the diagnosis is right",
            async () =>
            {
                var terminal = cluster.Terminal();
                var ended = await terminal.RunAsync("doctor");
                output = $"{terminal.Out}";
                return ended == code && output.StartsWith(start, StringComparison.Ordinal);
            },
            state: () => output);
    }

    private static void Check(
        Func<ClusterStatus, ClusterStatus> harm, string problem, string? advice, bool isUrgent = false)
    {
        var finding = Assert.Single(Find(harm(Healthy("A")), Healthy("B"), Healthy("C")));
        Assert.Equal(isUrgent, finding.IsUrgent);
        Assert.Contains(problem, finding.Problem, StringComparison.Ordinal);
        if (advice is null) Assert.Null(finding.Advice);
        else Assert.Contains(advice, finding.Advice, StringComparison.Ordinal);
    }

    private static Func<ClusterStatus, ClusterStatus> Peer(Func<NodeStatus, NodeStatus> harm) =>
        node => node with { Nodes = [.. node.Nodes.Select(peer => peer.Node == "B" ? harm(peer) : peer)] };

    private static IReadOnlyList<Finding> Find(params ClusterStatus[] answers) =>
        new Examination([.. answers.Select(Report)], NoLogs, Now).Findings;

    private static string Summary(int serving, int down) => new Examination(
        [
            .. "ABC".Take(serving).Select(name => Report(Healthy($"{name}"))),
            .. Enumerable.Repeat(new NodeReport("X", "http://x", null, null, null, Down), down),
        ],
        NoLogs, Now).Summary;

    private static NodeReport Report(ClusterStatus status) => new(status.Node, "http://x", 1, null, status);

    private static ClusterStatus Healthy(string name) => new(
        name, "up", true, null, "id", 1, 0,
        [
            .. "ABC".Select(node => new NodeStatus(
                $"{node}", $"{node}" == name ? "self" : "up", true, $"{char.ToLowerInvariant(node)}:3000", 0, true, 1,
                4096, 0)),
        ])
    {
        CertificateExpires = Now.AddDays(100),
        Disk = new(50, 100, 0, 0, null),
    };
}
