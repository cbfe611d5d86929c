using OrleansKv.Cli.Clusters;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Http;

/// <summary>docs/cli.md, Which server answers.</summary>
public class SlowServerTests
{
    [Fact]
    public async Task A_slow_node_is_passed_over_unless_it_is_named_has_recovered_or_is_the_last()
    {
        await using var cluster = await ApiCluster.StartAsync(2);
        Announce(cluster, slow: "A");
        var passed = await cluster.RunAsync("set", "k", "v");
        Assert.Equal("A is slow (its disk reads slowly); B answered\n", $"{passed.Error}");
        Assert.Empty(cluster.A.Requests);

        await cluster.RunAsync("get", "k", "--server", "A");
        Announce(cluster, slow: null);
        await cluster.RunAsync("get", "k");
        Announce(cluster, slow: "A");
        await cluster.B.GoDownAsync();
        await cluster.RunAsync("get", "k");
        Assert.Equal(3, cluster.A.Requests.Count);
    }

    [Fact]
    public async Task The_status_names_a_slow_node_once_and_still_succeeds()
    {
        await using var cluster = await ApiCluster.StartAsync(2);
        Announce(cluster, slow: "B");
        var terminal = cluster.Terminal();
        Assert.Equal(0, await terminal.RetryAsync("status"));
        Assert.Single($"{terminal.Out}".Split('\n'), "B is slow, and owns no keys: its disk reads slowly");
    }

    [Fact, Tier(2)]
    public async Task A_running_watch_moves_away_from_a_slow_node_and_misses_nothing()
    {
        await using var cluster = await ApiCluster.StartAsync(2);
        cluster.B.Fault = _ =>
        {
            cluster.Put("between", "v"u8.ToArray(), "text/plain");
            return Task.FromResult(false);
        };
        var terminal = cluster.Terminal();
        var watching = terminal.RunAsync("watch", "--count", "1");
        await Poll.UntilAsync("the watch is open", () => $"{terminal.Error}".Contains("Ctrl-C"));
        Announce(cluster, slow: "A");
        Assert.Equal(0, await watching.Soon());
        Assert.StartsWith("put between", $"{terminal.Out}");
        Assert.Contains("leaving A: the node is slow, because its disk reads slowly", $"{terminal.Error}");
    }

    [Fact, Tier(2)]
    public async Task No_command_is_sent_to_the_first_two_of_five_nodes_if_they_hang()
    {
        await using var cluster = await ApiCluster.StartAsync(5);
        cluster.A.Hangs = cluster.B.Hangs = true;
        await cluster.RunAsync("set", "k", "v");
        Assert.Equal("v", $"{(await cluster.RunAsync("get", "k")).Out}");
        Assert.Empty(cluster.A.Requests.Concat(cluster.B.Requests));
    }

    [Fact, Tier(2)]
    public async Task A_context_with_one_server_finds_another_if_that_is_slow_or_hangs()
    {
        await using var cluster = await ApiCluster.StartAsync(5);
        using var user = new TempFolder();
        Announce(cluster, slow: "A");
        await RunAsync("context", "add", "one", cluster.A.Address);
        await Poll.UntilAsync("the nodes are saved, and another one answers", async () =>
            (await RunAsync("set", "k", "v", "--context", "one")).Contains("is slow")
            && File.Exists(ContextServers.PathOf([cluster.A.Server], _ => user.Path)));
        Announce(cluster, slow: null);
        cluster.A.Hangs = cluster.B.Hangs = true;
        cluster.B.Requests.Clear();
        await RunAsync("set", "k", "v", "--context", "one");
        Assert.Empty(cluster.B.Requests);

        async Task<string> RunAsync(params string[] arguments)
        {
            var terminal = cluster.Terminal();
            foreach (var folder in new[] { "XDG_CONFIG_HOME", "XDG_STATE_HOME", "APPDATA", "LOCALAPPDATA" })
                terminal.Environment[folder] = user.Path;
            Assert.True(await terminal.RunAsync(arguments) == 0, $"{terminal.Error}");
            return $"{terminal.Error}";
        }
    }

    private static void Announce(ApiCluster cluster, string? slow) => cluster.Listed =
    [
        .. cluster.Servers.Select(server =>
            new NodeStatus(server.Name, "up", true, new Uri(server.Address).Authority, 0, true, 0, 0, 0)
            {
                Slow = server.Name == slow ? "its disk reads slowly" : null,
            }),
    ];
}
