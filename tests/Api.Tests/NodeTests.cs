using OrleansKv.Api.Http;
using OrleansKv.Api.Tests.Support;

namespace OrleansKv.Api.Tests;

public sealed class NodeTests : ApiTest
{
    [Fact]
    public async Task The_cluster_is_shown_in_camel_case()
    {
        var shown = (await GetAsync("/_/cluster")).Is(200);
        Assert.Equal(
            "{'node':'A','silo':'up','ready':true,'problem':null,'clusterId':'c1',"
            + "'configurationEpoch':3,'clearEpoch':2,"
            + "'nodes':[{'node':'A','state':'self','voter':true,'http':'127.0.0.1:3000',"
            + "'lag':0,'caughtUp':true,'keys':5,'diskBytes':4096,'silentSeconds':null,'diskFull':null,"
            + "'clockOffsetSeconds':null,'slow':null,'gateway':null,'membership':null}],"
            + "'process':null,'scrub':null,'fill':null,'verification':null,'mode':'orleans','problemCode':null,"
            + "'dataId':null,'certificateExpires':null,'expiringAuthority':null,"
            + "'featureLevel':null,'disk':null,'applicationKeys':null,"
            + "'refusedRedisCommands':null,'owners':null,"
            + "'voters':null,'change':null,'stuckLock':null,'timeStep':null,'removed':false,"
            + "'votersConfirmed':null,'fileProblem':null,"
            + "'backup':null,'busyKeys':[]}",
            shown.Text.Replace('"', '\''));
    }

    [Fact]
    public async Task Nodes_are_added_and_removed_and_a_change_is_canceled_on_request()
    {
        foreach (var query in new[] { "add=E,d", "remove=A", "add=D%2C+E&remove=B,B", "cancel", "cancel=true" })
            (await Node.SendAsync("POST", $"/_/cluster?{query}")).Is(204);
        Assert.Equal(["+D,E -", "+ -A", "+D,E -B", "cancel", "cancel"], Control.Changes);
        Control.Refusal = "D is not running.";
        Assert.Contains("D is not", (await Node.SendAsync("POST", "/_/cluster?add=D")).IsProblem(409, "not-changed"));
    }

    [Theory]
    [InlineData("add=D"), InlineData("replace=C"), InlineData("cancel")]
    public async Task A_change_of_nodes_that_may_still_take_effect_has_an_unknown_outcome(string query)
    {
        Control.Refusal = "No majority answered in time.";
        Control.IsUndecided = true;
        var answer = await Node.SendAsync("POST", $"/_/cluster?{query}");
        Assert.Equal(Control.Refusal, answer.IsProblem(504, "outcome-unknown"));
    }

    [Fact]
    public async Task A_change_of_nodes_that_saw_an_older_configuration_starts_nothing()
    {
        const string Remove = "/_/cluster?remove=A";
        (await Node.SendAsync("POST", Remove, null, ("If-Match", "\"2\""))).IsProblem(412, "condition-failed");
        (await Node.SendAsync("POST", Remove, null, ("If-Match", "*"))).IsProblem(400, "bad-request");
        Assert.Empty(Control.Changes);
        (await Node.SendAsync("POST", Remove, null, ("If-Match", "\"3\""))).Is(204);
    }

    [Fact]
    public async Task An_unclear_change_of_nodes_starts_nothing()
    {
        string[] queries =
        [
            "add", "add=", "add=D,", "add=DE", "add=D&add=E", "add=D&remove=D", "add=D&remov=A", "add=D&cancel",
            "add=D&replace=C", "replace=B,C", "replace=C&cancel", "cancel=false", "cancel=D",
        ];
        foreach (var query in queries)
            (await Node.SendAsync("POST", $"/_/cluster?{query}")).IsProblem(400, "bad-request");
        Assert.Empty(Control.Changes);
        Assert.Empty(Control.Replaced);
    }

    [Fact]
    public async Task The_disk_of_a_node_is_replaced_on_request()
    {
        (await Node.SendAsync("POST", "/_/cluster?replace=C")).Is(204);
        Assert.Equal([NodeId.Parse("C")], Control.Replaced);
        Control.Refusal = "C has the disk that the cluster knows.";
        var refused = await Node.SendAsync("POST", "/_/cluster?replace=C");
        Assert.Contains("C has the disk", refused.IsProblem(409, "not-replaced"));
        (await Node.SendAsync("POST", "/_/cluster")).IsProblem(400, "bad-request");
        (await Node.SendAsync("POST", "/_/cluster?replace=node1")).IsProblem(400, "bad-request");
        (await Node.SendAsync("POST", "/_/cluster?replace=C", Json("{}"))).IsProblem(400, "bad-request");
        Assert.Equal(2, Control.Replaced.Count);
    }

    [Fact]
    public async Task The_replicas_are_compared_on_request_at_a_rate()
    {
        (await Node.SendAsync("POST", "/_/verify")).Is(204);
        (await Node.SendAsync("POST", "/_/verify?rate=2")).Is(204);
        Assert.Equal([32L << 20, 2L << 20], Control.Verified);
        Control.Refusal = "A has no vote: ask another node.";
        Assert.Contains("no vote", (await Node.SendAsync("POST", "/_/verify")).IsProblem(409, "not-verified"));
        foreach (var rate in new[] { "0", "1025", "", "1.5", "-1", "99999999999" })
            (await Node.SendAsync("POST", "/_/verify?rate=" + rate)).IsProblem(400, "bad-request");
        (await Node.SendAsync("POST", "/_/verify", Json("{}"))).IsProblem(400, "bad-request");
        Assert.Equal(3, Control.Verified.Count);
    }

    [Fact]
    public async Task A_node_is_live_before_it_is_ready()
    {
        View.Status = View.Status with { Ready = false, Problem = "Met 1 of 3 voters.", ProblemCode = "not-formed" };
        Assert.Equal("""{"status":"live"}""", (await GetAsync("/_/health/live")).Is(200).Text);
        var waiting = await GetAsync("/_/health/ready");
        Assert.Contains("Met 1 of 3 voters.", waiting.IsProblem(503, "not-ready"));
        Assert.Equal("not-formed", waiting.Json.GetProperty("problemCode").GetString());
        Assert.Equal("1", waiting.Header("Retry-After"));
        View.Status = View.Status with { Ready = true, Problem = null };
        Assert.Equal("""{"status":"ready"}""", (await GetAsync("/_/health/ready")).Is(200).Text);
    }

    /// <summary>Anyone may send them, even to an overloaded node.</summary>
    [Fact]
    public async Task Health_checks_of_a_ready_node_do_not_need_its_whole_status()
    {
        await using var node = await ApiNode.StartAsync(CreateStore(), new ReadyView(), Clock);
        (await node.SendAsync("GET", "/_/health/live")).Is(200);
        (await node.SendAsync("GET", "/_/health/ready")).Is(200);
    }

    private sealed class ReadyView : IClusterView
    {
        public ClusterStatus Status => throw new InvalidOperationException("It takes a millisecond.");

        public bool IsReady => true;
    }
}
