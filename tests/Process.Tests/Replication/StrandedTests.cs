using System.Globalization;
using System.Text.Json;
using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>Real nodes, of which A is cut off with writes that only it has stored, and then returns.</summary>
/// <remarks>docs/internals/protocol/stranded.md.</remarks>
[Tier(2)]
public sealed class StrandedTests(ITestOutputHelper output) : IAsyncLifetime
{
    /// <summary>A node repeats the text of its metrics for 300 ms.</summary>
    private static readonly TimeSpan MetricsAge = TimeSpan.FromMilliseconds(350);

    /// <summary>These rounds leave time for relays that read A's metrics before they pass anything on.</summary>
    private static readonly object Timing = new { operation = 7000, round = 4000, suspicion = 4000 };

    private PeerRelays _relays = null!;

    private LocalCluster Cluster { get; set; } = null!;

    private NodeClient A => Cluster.A.Client;

    private NodeClient B => Cluster.B.Client;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        output.WriteLine(Cluster.Log);
        _relays?.Dispose();
        await Cluster.DisposeAsync();
    }

    [LongFact]
    public async Task Stranded_writes_change_no_key_that_was_written_or_settled_since()
    {
        Cluster = new(timing: Timing);
        await StartAsync();
        var expiring = KeysOfA("expiring", 120);
        var put = KeysOfA("put", 8);
        var deleted = KeysOfA("deleted", 8);
        await EachAsync([.. expiring, .. put, .. deleted], key => A.PutAsync(key, "1"), 201);
        await CaughtUpAsync();
        await EachAsync([.. expiring, .. put, .. deleted], key => A.PutAsync(key, "1"), 200);

        _relays.Cut();
        await Task.WhenAll(
            EachAsync(expiring, key => A.PutAsync(key, "2", ttl: 2), 504),
            EachAsync(put, key => A.PutAsync(key, "2"), 504), EachAsync(deleted, A.DeleteAsync, 504));
        await Cluster.NoticeLossAsync(Cluster.A);
        await WriteBacklogAsync();
        await EachAsync(expiring, key => B.PutAsync(key, "3"), 200);
        await EachAsync([.. put[1..], .. deleted], key => B.GetAsync($"{key}?consistency=settled"), 200);
        Assert.Equal("1", (await KvCommand.RunAsync(Cluster.Home, $"get --settled --server B {put[0]}")).Output);

        await ReturnAsync();
        await ExpectAsync(expiring, "3");
        await ExpectAsync([.. put, .. deleted], "1");
    }

    [Fact]
    public async Task Failed_writes_never_take_effect_after_a_partition_a_crash_or_a_pause()
    {
        Cluster = new(timing: Timing);
        await StartAsync();
        await FailWritesAsync("cut", () => Task.CompletedTask, () => { });
        await FailWritesAsync("crash", Cluster.A.KillAsync, () => _relays.Start(Cluster.A));
        await FailWritesAsync("pause", () => Task.Run(Cluster.A.Pause), Cluster.A.Resume);
    }

    [Fact]
    public async Task A_stranded_clear_does_not_take_effect_when_its_node_returns()
    {
        Cluster = new(timing: Timing);
        await StartAsync();
        (await B.PutAsync("before", "1")).MustBe(201);
        await StrandAsync(passedAccepts: 0, async () => (await A.ClearAsync()).MustBe(504));
        var later = KeysOfA("later", 100);
        foreach (var key in later) (await B.PutAsync(key, "1")).MustBe(201);
        await ReturnAsync();
        await ExpectAsync(["before", .. later], "1");
    }

    [Fact]
    public async Task A_stranded_token_does_not_take_effect_when_its_node_returns()
    {
        Cluster = new(timing: Timing, tls: new { cluster = SecuredCluster.Name });
        var secured = new SecuredCluster { Nodes = Cluster };
        await secured.OkAsync("certs create");
        foreach (var node in Cluster.Nodes) node.Tls = SecuredCluster.With(secured.Own(node.Name));
        await StartAsync();

        // The first accept only settles the table of tokens.
        var draft = JsonSerializer.Serialize(new { name = "stranded", hash = new string('a', 64), role = "admin" });
        await StrandAsync(passedAccepts: 1, async () => (await A.PostAsync("/_/tokens", draft)).MustBe(504));
        (await B.DeleteAsync("/_/tokens?name=stranded")).MustBe(404);
        await ReturnAsync();
        Assert.DoesNotContain("stranded", (await A.ReadAsync("/_/tokens")).MustBe(200).Body, StringComparison.Ordinal);
    }

    private static string[] KeysOfA(string prefix, int count)
    {
        NodeId[] nodes = [new(1), new(2), new(3)];
        var keys = Enumerable.Range(0, int.MaxValue).Select(i => $"{prefix}/{i}");
        return [.. keys.Where(key => Rendezvous.Owner(key, nodes) == nodes[0]).Take(count)];
    }

    private static async Task EachAsync(string[] keys, Func<string, Task<Answer>> send, int status) =>
        Assert.All(await Task.WhenAll(keys.Select(send)), answer => answer.MustBe(status));

    private async Task ExpectAsync(string[] keys, string value)
    {
        foreach (var key in keys) Assert.Equal(value, (await B.ReadAsync(key)).MustBe(200).Value());
    }

    private async Task StartAsync()
    {
        _relays = new(Cluster);
        _relays.StartNodes();
        await Cluster.JoinedAsync();
        await LocalCluster.SeeSilosAsync(3, Cluster.Nodes);
    }

    /// <summary>
    /// Strands puts, deletes and new keys at A. No read of the survivors settles a key, and none shows a failed write,
    /// before or after A returns.
    /// </summary>
    private async Task FailWritesAsync(string fault, Func<Task> leave, Action comeBack)
    {
        var put = KeysOfA($"{fault}/put", 8);
        var deleted = KeysOfA($"{fault}/deleted", 8);
        var created = KeysOfA($"{fault}/created", 8);
        await EachAsync([.. put, .. deleted], key => A.PutAsync(key, "1"), 201);
        await CaughtUpAsync();
        await Poll.UntilAsync("A writes without prepares", () => NeedsNoPrepareAsync(fault));
        var decisions = Cluster.AllBut(Cluster.A).ToDictionary(node => node, DecisionsOf);

        _relays.Cut();
        Task<Answer>[] writes =
            [.. put.Concat(created).Select(key => A.PutAsync(key, "2")), .. deleted.Select(A.DeleteAsync)];
        foreach (var key in put.Concat(created)) await UntilOnDiskOfAAsync(key, "2");
        foreach (var key in deleted) await UntilOnDiskOfAAsync(key, null);
        await leave();
        await Poll.UntilAsync("B and C have decided", () => decisions.All(one => DecisionsOf(one.Key) > one.Value));
        await WriteBacklogAsync(fault);
        await ExpectUnchangedAsync(B);

        // A's writes must have failed before the network heals, or A would finish them successfully.
        comeBack();
        Assert.All(await Task.WhenAll(writes), answer => Assert.True(answer.Status is 0 or 504, $"{answer}"));
        _relays.Heal();
        await Poll.UntilAsync("A serves", async () => (await A.ReadAsync("absent")).Status == 404);
        await ExpectUnchangedAsync(A);
        await ReturnAsync();
        foreach (var node in Cluster.Nodes) await ExpectUnchangedAsync(node.Client);
        foreach (var key in put) await UntilOnDiskOfAAsync(key, "1");
        await Cluster.JoinedAsync();
        await LocalCluster.SeeSilosAsync(3, Cluster.Nodes);

        async Task ExpectUnchangedAsync(NodeClient client)
        {
            foreach (var key in put.Concat(deleted))
                Assert.Equal("1", (await client.ReadAsync(key)).MustBe(200).Value());
            foreach (var key in created) (await client.ReadAsync(key)).MustBe(404);
        }
    }

    private static int DecisionsOf(Node node) => node.Process.Output.Concat(node.Process.Errors)
        .Count(line => line.Contains("has decided all unfinished writes", StringComparison.Ordinal));

    private Task<TimeSpan> UntilOnDiskOfAAsync(string key, string? value) => Poll.UntilAsync(
        $"A has stored {key}",
        async () => await A.GetAsync($"{key}?consistency=local") is var answer
            && (value is null ? answer.Status == 404 : answer.IsSuccess && answer.Value() == value));

    /// <summary>Whether A has a share term. Without one, its writes would not get past the prepare.</summary>
    private async Task<bool> NeedsNoPrepareAsync(string folder)
    {
        var before = await RoundsOfAAsync("prepare");
        (await A.PutAsync(KeysOfA($"{folder}/{Guid.NewGuid()}", 1)[0], "1")).MustBe(201);
        return await RoundsOfAAsync("prepare") == before;
    }

    /// <summary>Runs a command at A, and cuts A off just before one more accept than these reaches a peer.</summary>
    private async Task StrandAsync(int passedAccepts, Func<Task> command)
    {
        var before = await RoundsOfAAsync("accept");
        _relays.CutWhen(async () => await RoundsOfAAsync("accept") > before + passedAccepts);
        await command();
        await Cluster.NoticeLossAsync(Cluster.A);
    }

    private async Task<long> RoundsOfAAsync(string kind)
    {
        await Task.Delay(MetricsAge);
        var count = (await A.GetAsync("/_/metrics")).MustBe(200).Body.Split('\n')
            .Single(line => line.Contains($"orleanskv_round=\"{kind}\"", StringComparison.Ordinal)).Split(' ')[1];
        return long.Parse(count, CultureInfo.InvariantCulture);
    }

    /// <summary>Gives A other keys to catch up on first, so that it acts on its stranded rows meanwhile.</summary>
    private async Task WriteBacklogAsync(string folder = "backlog")
    {
        foreach (var keys in Enumerable.Range(0, 3000).Chunk(100))
        {
            var operations = keys.Select(i => new { op = "put", key = $"{folder}/{i}", value = i });
            (await B.BatchAsync(JsonSerializer.Serialize(new { operations }))).MustBe(200);
        }
    }

    private async Task ReturnAsync()
    {
        _relays.Heal();
        await Cluster.ReadyAsync();
        await CaughtUpAsync();
    }

    private Task CaughtUpAsync() => Task.WhenAll(Cluster.Nodes.Select(node => Cluster.CaughtUpAsync(node)));
}
