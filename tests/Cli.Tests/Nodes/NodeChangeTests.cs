using Microsoft.AspNetCore.Http;
using OrleansKv.Cli.Clusters;
using OrleansKv.Cli.Commands;
using OrleansKv.Cli.Local;
using OrleansKv.Cli.Nodes;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Nodes;

/// <summary>What 'kv node' says about five voters that accept a change and never end it.</summary>
public sealed class NodeChangeTests : IAsyncLifetime
{
    private ApiCluster _cluster = null!;
    private FakeTerminal _terminal = null!;
    private bool _isReady = true;
    private string? _interruptedMethod;

    public async Task InitializeAsync()
    {
        _cluster = await ApiCluster.StartAsync();
        _terminal = _cluster.Terminal();
        _cluster.Fault = async context =>
        {
            if (context.Request.Method == _interruptedMethod) _terminal.Interrupts.Raise();
            context.Response.Headers["Served-By"] = "OrleansKv";
            var status = _cluster.A.Status with { Ready = _isReady, Voters = ["A", "B", "C", "D", "E"] };
            if (context.Request.Method == "POST") context.Response.StatusCode = 204;
            else await context.Response.WriteAsJsonAsync(status);
            return true;
        };
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    /// <summary>After a refusal, kv would stop the new nodes.</summary>
    [Theory]
    [InlineData(409, "not-changed", "F is not running.", 1)]
    [InlineData(500, "internal", "An internal error.", 5)]
    [InlineData(504, "outcome-unknown", "No majority answered in time.", 5)]
    public async Task Only_a_definite_refusal_counts_as_one(int status, string type, string detail, int code)
    {
        var usual = _cluster.Fault;
        _cluster.Fault = async context =>
        {
            await usual(context);
            if (context.Request.Method != "POST") return true;
            context.Response.StatusCode = status;
            var problem = new { type = $"urn:orleanskv:{type}", title = type, status, detail };
            await context.Response.WriteAsJsonAsync(problem, options: null, "application/problem+json");
            return true;
        };
        Assert.Equal(code, await _terminal.RunAsync("node", "remove", "B"));
    }

    [Theory]
    [InlineData("node remove B"), InlineData("backup old.backup")]
    public async Task Nodes_of_an_older_release_are_refused(string command)
    {
        _cluster.A.FeatureLevel = 5;
        Assert.Equal(1, await _terminal.RunAsync(command.Split(' ')));
        Assert.Contains("a release before 2.0", $"{_terminal.Error}", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("GET", "Interrupted before the change was requested.")]
    [InlineData("POST", "Interrupted. The cluster may still carry out the change")]
    public async Task An_interrupt_says_whether_the_change_may_continue(string method, string said)
    {
        _interruptedMethod = method;
        Assert.Equal(130, await _terminal.RunAsync("node", "remove", "B"));
        Assert.Contains(said, $"{_terminal.Error}");
    }

    [Theory]
    [InlineData("D,E", "1 failure instead of 2.")]
    [InlineData("B,C,D,E", "no failure, and one disk will have the only copy.")]
    public async Task Fewer_tolerated_failures_get_a_warning(string nodes, string tolerated)
    {
        Assert.Equal(0, await _terminal.RunAsync("node", "remove", nodes, "--detach"));
        Assert.Equal($"warning: The cluster will tolerate {tolerated}\n", $"{_terminal.Error}");
    }

    /// <summary>The change has ended, as for a repeated command. At first, F is still being filled.</summary>
    [Theory, Tier(2)]
    [InlineData("add", "up", 0), InlineData("add", "not a voter", 3)]
    [InlineData("replace", "up", 0), InlineData("replace", "unreachable", 3)]
    public async Task A_change_succeeds_only_if_its_new_disk_serves(string command, string lastState, int code)
    {
        var polls = 0;
        ReportNewVoter(_cluster.A.Status, () => Interlocked.Increment(ref polls) <= 30 ? "joining" : lastState);
        Assert.Equal(code, await _terminal.RunAsync("node", command, "F"));
        Assert.Equal(code != 0, $"{_terminal.Error}".Contains("F does not serve", StringComparison.Ordinal));
    }

    [Fact]
    public async Task If_only_the_removed_node_is_in_reach_the_new_one_is_left_unchecked_with_a_warning()
    {
        ReportNewVoter(_cluster.A.Status with { Ready = false, Removed = true }, () => "up");
        Assert.Equal(0, await _terminal.RunAsync("node", "add", "F"));
        Assert.Contains("no voter is in reach", $"{_terminal.Error}");
    }

    /// <summary>The remaining voters do not answer.</summary>
    [Theory, Trait("Tier", "2")]
    [InlineData(true, 0), InlineData(false, 5), InlineData(null, 5)]
    public async Task A_removed_node_is_dismissed_only_once_the_voters_know_of_it(bool? confirmed, int code)
    {
        _cluster.Fault = async context =>
        {
            context.Response.Headers["Served-By"] = "OrleansKv";
            var removed = _cluster.A.Status with { Ready = false, Removed = true, Voters = ["B"] };
            if (context.Request.Method == "POST") context.Response.StatusCode = 204;
            else await context.Response.WriteAsJsonAsync(removed with { VotersConfirmed = confirmed });
            return true;
        };
        Assert.Equal(code, await _terminal.RunAsync("node", "remove", "A", "--timeout", "3"));
        Assert.Equal(code == 0, $"{_terminal.Out}".Contains("You can stop A now", StringComparison.Ordinal));
        Assert.Equal(code != 0, $"{_terminal.Error}".Contains("Keep A running", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_data_folder_is_not_moved_on_the_word_of_a_node_without_a_majority()
    {
        _isReady = false;
        var home = new Home(_cluster.PathOf("home"));
        var file = home.MakeCluster(5000, isFree: _ => true);
        var store = Directory.CreateDirectory(Path.Combine(home.DataFolder("F"), "store")).FullName;
        var options = new ClientOptions();
        var command = new System.CommandLine.Command("add");
        options.AddTo(command);
        using var connection = options.Connect(command.Parse(""), _terminal.Terminal);
        using var seen = new ClusterWatch(TimeProvider.System, connection);
        await seen.PollAsync(default);
        using var own = new OwnNodes(_terminal.Terminal, new LocalCluster(home, file, TimeProvider.System), false);

        var refused = await Assert.ThrowsAsync<CliException>(() => own.StartAsync(["F"], seen, default));
        Assert.Contains("no node is ready to confirm", refused.Message, StringComparison.Ordinal);
        Assert.True(Directory.Exists(store));
    }

    [Fact]
    public async Task Without_a_majority_the_wait_ends_at_the_timeout()
    {
        _isReady = false;
        Assert.Equal(5, await _terminal.RunAsync("node", "cancel", "--timeout", "3"));
        Assert.Contains("No node has had a majority for 3 s", $"{_terminal.Error}");
    }

    private void ReportNewVoter(ClusterStatus status, Func<string> state) => _cluster.Fault = async context =>
    {
        context.Response.Headers["Served-By"] = "OrleansKv";
        var added = new NodeStatus("F", state(), true, null, null, null, null, null, null);
        string[] voters = status.Removed ? ["B", "C", "F"] : ["A", "B", "F"];
        var changed = status with { Voters = voters, Nodes = [added], VotersConfirmed = true };
        if (context.Request.Method == "POST") context.Response.StatusCode = 204;
        else await context.Response.WriteAsJsonAsync(changed);
        return true;
    };
}
