using OrleansKv.TestKit.Stores;
using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>
/// A node whose stored files were damaged while it was stopped: it is refused, or has no vote and says so in one line,
/// or has everything. No acknowledged write is lost.
/// </summary>
/// <remarks>docs/storage.md, Damage.</remarks>
[Tier(2)]
public sealed class DamageTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const int Keys = 30;

    [Fact]
    public async Task With_a_damaged_node_and_one_that_was_away_an_existing_key_is_never_created()
    {
        var cluster = NewCluster(hasSilos: false, timing: DefaultTiming);
        await cluster.StartAsync();
        var (a, b, c) = (cluster.A, cluster.B, cluster.C);
        await c.KillAsync();
        await WriteAsync(a, 1);
        Assert.Equal(0, await b.TerminateAsync());
        await b.StartAndServeAsync(); // its rows are now in files
        Assert.Equal(0, await b.TerminateAsync());
        await a.KillAsync();
        c.Start();
        var whole = b.Data;
        for (var round = 0; round < Effort.Of(usually: 2, inLongRuns: 4); round++)
        {
            b.Data = AmnesiaTests.CopyOf(whole, $"damaged-{round}");
            FlipBits(b.Data, new Random(round), flips: 40);
            b.Start();
            await FinishedStartingAsync(b, c);
            foreach (var node in new[] { b, c }.Where(node => node.IsRunning))
                for (var i = 0; i < Keys; i++)
                {
                    var answer = await node.Client.PutIfAbsentAsync($"k{i}", "\"again\"");
                    Assert.True(answer.Status is 412 or 503 or 504 or 0, $"round {round}, k{i}: {answer}");
                }
            if (b.IsRunning) await b.KillAsync();
            Assert.InRange(LinesOfLoss(b).Count, 0, 1); // the damage may not have mattered
        }
        b.Data = AmnesiaTests.CopyOf(whole, "damaged");
        FlipBits(b.Data, new Random(5), flips: 40);
        b.Start();
        await a.StartAndServeAsync();
        await AssertEverythingAsync(cluster, 1);
    }

    [Theory]
    [InlineData("flipped")]
    [LongData("deleted")]
    [LongData("older")]
    public async Task A_write_ahead_log_that_was_damaged_costs_the_vote_and_no_acknowledged_write(string damage)
    {
        var cluster = NewCluster(hasSilos: false, timing: DefaultTiming);
        await cluster.StartAsync();
        var (a, b, c) = (cluster.A, cluster.B, cluster.C);
        await WriteAsync(a, 1);
        var early = Logs(b).ToDictionary(log => log, File.ReadAllBytes);
        await WriteAsync(a, 2);
        await cluster.CaughtUpAsync(b);
        await b.KillAsync(); // a clean stop would empty the log
        foreach (var log in Logs(b))
        {
            if (damage == "deleted") File.Delete(log);
            else if (damage == "older") File.WriteAllBytes(log, early[log]);
            else Flip(log, Damage.EndOfRecords(log) - 1);
        }
        b.Start();
        await Poll.UntilAsync("B is refused or has no vote", async () => !b.IsRunning || await HasNoVoteAsync(b));
        Assert.Single(LinesOfLoss(b));
        await AssertEverythingAsync(cluster, 2);

        await a.KillAsync();
        await Poll.UntilAsync("C is not ready", async () => !await c.Client.IsReadyAsync());
        for (var i = 0; i < Keys; i++)
        {
            (await c.Client.GetAsync($"k{i}")).MustBe(503);
            if (b.IsRunning) (await b.Client.PutIfAbsentAsync($"k{i}", "3")).MustBe(503);
        }
        await a.StartAndServeAsync();
        await AssertEverythingAsync(cluster, 2);
    }

    [Fact]
    public async Task A_missing_log_refuses_the_start_in_one_line_and_the_folder_can_be_recovered()
    {
        await using var cluster = new LocalCluster(hasSilos: false, disk: new { reserveMiB = 64, quotaMiB = 256 });
        await cluster.StartAsync();
        var b = cluster.B;
        await WriteAsync(cluster.A, 1);
        await cluster.CaughtUpAsync(b);
        await b.KillAsync(); // a clean stop would empty the log
        var log = Logs(b).Max()!; // the segment that has no commits yet
        File.Delete(log);

        Assert.Equal(78, await b.Start().ExitAsync(Poll.Patience));
        var line = Assert.Single(b.Process.Errors);
        Assert.Contains($"{Path.GetFileName(log)} of its write-ahead log is missing", line, StringComparison.Ordinal);
        Assert.Contains("move the folder away", line, StringComparison.Ordinal);

        foreach (var node in cluster.AllBut(b)) await node.KillAsync();
        var recovery = new NodeProcess(
            "--recover-to", Path.Combine(cluster.Home, "recovered"), "--config", cluster.Config, "--data", b.Data);
        Assert.Equal(0, await recovery.ExitAsync(Poll.Patience));
        Assert.Contains($"\"keys\":{Keys}", recovery.Output.Last(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_whose_folder_is_moved_away_stops_and_votes_again_when_it_is_back()
    {
        var cluster = NewCluster(hasSilos: false, timing: DefaultTiming);
        await cluster.StartAsync();
        var (a, b) = (cluster.A, cluster.B);
        Directory.Move(b.Data, b.Data + ".away");
        var status = await b.Client.GetAsync("/_/cluster"); // unless a commit has stopped it already
        Assert.NotEqual(500, status.Status);
        if (status.IsSuccess) Assert.Contains("was moved away", status.Json().GetProperty("problem").GetString());
        var value = $"\"{new string('v', 250_000)}\"";
        var exit = b.Process.ExitAsync(Poll.Patience);
        for (var i = 0; !exit.IsCompleted; i++) (await a.Client.PutAsync($"k{i % 9}", value)).MustSucceed();
        Assert.Equal(78, await exit);
        Assert.Contains("was moved away", Assert.Single(b.Process.Errors), StringComparison.Ordinal);
        Assert.False(Directory.Exists(b.Data));
        Directory.Move(b.Data + ".away", b.Data);
        await b.StartAndServeAsync();
        Assert.False(await HasNoVoteAsync(b));
    }

    private static async Task WriteAsync(Node node, int version)
    {
        for (var i = 0; i < Keys; i++) (await node.Client.PutAsync($"k{i}", Value(i, version))).MustSucceed();
    }

    /// <summary>Some in the levels, some in files of their own.</summary>
    private static string Value(int i, int version) => $"\"{version} {new string('v', i % 2 == 0 ? 20 : 2000)}\"";

    /// <summary>What was acknowledged is read at every node that serves.</summary>
    private static async Task AssertEverythingAsync(LocalCluster cluster, int version)
    {
        foreach (var node in new[] { cluster.A, cluster.C })
        {
            await node.ReadyAsync();
            for (var i = 0; i < Keys; i++)
                Assert.Equal(Value(i, version), (await node.Client.GetAsync($"k{i}")).MustBe(200).Value());
        }
    }

    /// <summary>It has ended, has no vote, or has met the other node.</summary>
    private static Task FinishedStartingAsync(Node damaged, Node other) => Poll.UntilAsync(
        "the damaged node has finished starting",
        async () => damaged.Process.HasExited || await HasNoVoteAsync(damaged) || await other.Client.IsReadyAsync());

    private static async Task<bool> HasNoVoteAsync(Node node) =>
        (await node.Client.GetAsync("/_/cluster")) is { IsSuccess: true } answer
        && answer.Json().GetProperty("problem").GetString() is { } problem
        && problem.StartsWith($"{node.Name} has no vote: ", StringComparison.Ordinal);

    /// <summary>What its newest life said of why it was refused, ended or has no vote.</summary>
    private static List<string> LinesOfLoss(Node node) => [.. node.Process.Errors.Concat(
        node.Process.Output.Where(line => line.Contains("has no vote", StringComparison.Ordinal)))];

    private static string[] Logs(Node node) => Directory.GetFiles(Path.Combine(node.Data, "store"), "*.wal");

    private static void FlipBits(string data, Random random, int flips)
    {
        var files = Directory.GetFiles(Path.Combine(data, "store"))
            .Where(file => Path.GetExtension(file) is ".sst" or ".blob" or ".wal" && new FileInfo(file).Length > 0)
            .Order(StringComparer.Ordinal).ToArray();
        for (; flips > 0; flips--)
        {
            var file = files[random.Next(files.Length)];
            Flip(file, random.NextInt64(new FileInfo(file).Length));
        }
    }

    private static void Flip(string file, long at)
    {
        var bytes = File.ReadAllBytes(file);
        bytes[at] ^= 4;
        File.WriteAllBytes(file, bytes);
    }
}
