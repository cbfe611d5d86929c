using OrleansKv.Consensus;
using OrleansKv.Replication.Support;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Hosts;

/// <summary>All replicas are compared while they serve.</summary>
/// <remarks>docs/internals/protocol/replicas.md, rules R53 to R55.</remarks>
public sealed class VerificationTests
{
    private const long Fast = 1L << 30;

    /// <summary>As a defect of memory or program would: every checksum is right.</summary>
    [Theory, Tier(2)]
    [InlineData("another value")]
    [InlineData("an older entry")]
    [InlineData("no entry")]
    [InlineData("a newer ballot")]
    public async Task One_altered_entry_among_thousands_is_found_and_repaired_from_the_other_two(string damage)
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        await FillAsync(cluster, 1500);
        var key = Key.From("k0777");
        await cluster.SetAsync("A", "k0777", "first");
        var older = cluster.Disks["C"].Read(key);
        await cluster.SetAsync("A", "k0777", "right");
        await ConvergedAsync(cluster, key);
        Alter(cluster, key, row => damage switch
        {
            "another value" => row with { Entry = row.Entry! with { Value = Bench.Text("wrong") } },
            "an older entry" => older,
            "no entry" => null,
            _ => new(row.Accepted.Next(), row.Accepted.Next(), row.Entry! with { Value = Bench.Text("wrong") }),
        });
        var result = await VerifyAsync(cluster, "A");
        Assert.Equal((1, 1, 1500), (result.Different, result.Repaired, result.Keys));
        var found = Assert.Single(result.Found);
        Assert.Equal(("k0777", "C"), (found.Key, string.Concat(found.Nodes)));
        Assert.Contains("check memory and disk", cluster["A"].Status.Problem, StringComparison.Ordinal);
        Assert.Equal("replicas-differ", cluster["A"].Status.ProblemCode);
        foreach (var node in new[] { "A", "B", "C" })
            Assert.Equal("right", await cluster.GetAsync(node, "k0777", Consistency.Local));
        Assert.Equal(0, (await VerifyAsync(cluster, "A")).Different);
        Assert.Null(cluster["A"].Status.Problem);
    }

    [Fact, Tier(2)]
    public async Task Writes_deletes_expiries_clears_and_a_node_that_catches_up_are_no_differences()
    {
        await using var cluster = await HostCluster.FormedAsync(HostCluster.Quick with { Grace = 1000 }, "A", "B", "C");
        await FillAsync(cluster, 1200);
        using var stop = new CancellationTokenSource();
        var load = Enumerable.Range(0, 4).Select(i => LoadAsync(cluster, i, stop.Token)).ToArray();
        for (var turn = 0; turn < 6; turn++)
        {
            if (turn % 2 == 1)
            {
                await cluster.StopAsync("C");
                await FillAsync(cluster, 300);
                await cluster.StartAsync("C");
                await cluster.ReadyAsync("A", "B", "C");
            }
            if (turn == 4) await cluster["A"].Store.ClearAsync(0, CancellationToken.None).AsTask().Soon();
            var result = await VerifyAsync(cluster, turn % 2 == 0 ? "A" : "B");
            Assert.True(result.Different == 0, string.Join(", ", result.Found));
        }
        await stop.CancelAsync();
        await Task.WhenAll(load);
    }

    [Fact]
    public async Task Without_all_replicas_nothing_is_compared_and_the_result_says_so()
    {
        var timing = HostCluster.Quick with { Operation = 500 };
        await using var cluster = await HostCluster.FormedAsync(timing, "A", "B", "C");
        await cluster.StopAsync("C");
        Assert.Null(cluster["A"].Verify(Fast));
        await cluster.StartAsync("C", noVote: "a test");
        await Poll.UntilAsync("it ends", () => cluster["A"].Status.Verification is { Ended: not null });
        Assert.Equal("C does not answer: all replicas are needed", cluster["A"].Status.Verification!.Problem);
        Assert.Equal("C has no vote: ask another node.", cluster["C"].Verify(Fast));
    }

    [Fact]
    public async Task An_altered_key_of_an_application_is_repaired_too()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        var key = Applications.Stored("shop", Key.From("state"));
        await cluster["A"].Store.ChangeAsync(key, Change.Set(cluster["A"].Ids.Next(), Bench.Text("right")), default);
        await ConvergedAsync(cluster, key);
        Alter(cluster, key, row => row with { Entry = row.Entry! with { Value = Bench.Text("wrong") } });
        var result = await VerifyAsync(cluster, "A");
        Assert.Equal((1, 1), (result.Different, result.Repaired));
        Assert.Equal("right", Bench.TextOf(cluster.Disks["C"].Read(key)!.Entry));
    }

    private static async Task<VerificationStatus> VerifyAsync(HostCluster cluster, string at)
    {
        Assert.Null(cluster[at].Verify(Fast));
        await Poll.UntilAsync("it ends", () => cluster[at].Status.Verification is { Ended: not null });
        var result = cluster[at].Status.Verification!;
        Assert.Null(result.Problem);
        return result;
    }

    private static async Task FillAsync(HostCluster cluster, int keys)
    {
        foreach (var part in Enumerable.Range(0, keys).Chunk(100))
            await Task.WhenAll(part.Select(i => cluster.SetAsync(i % 2 == 0 ? "A" : "B", $"k{i:d4}", $"{i}")));
    }

    /// <summary>Every replica has examined what the others stored: what one loses is not delivered again.</summary>
    private static Task ConvergedAsync(HostCluster cluster, Key key)
    {
        var disks = cluster.Disks.Values;
        return Poll.UntilAsync(
            "all replicas hold it, and have examined that",
            () => disks.Select(disk => disk.Read(key)?.Accepted).Distinct().Count() == 1
                && disks.All(disk => disks.All(peer => disk == peer || HasExamined(disk, peer, key))));
    }

    private static bool HasExamined(MemoryStore disk, MemoryStore peer, Key key) =>
        disk.Progress(peer.Identity.Node, peer.Identity.DiskId) >= peer.ReadCopy(key).Change;

    private static void Alter(HostCluster cluster, Key key, Func<Register, Register?> change) =>
        cluster.Disks["C"].Damage(key, change(cluster.Disks["C"].Read(key)!));

    private static async Task LoadAsync(HostCluster cluster, int number, CancellationToken stop)
    {
        var random = new Random(number);
        while (!stop.IsCancellationRequested)
        {
            var (node, key) = (random.Next(2) == 0 ? "A" : "B", $"k{random.Next(random.Next(2) == 0 ? 10 : 1200):d4}");
            if (random.Next(4) == 0) await cluster.DeleteAsync(node, key);
            else await cluster.SetAsync(node, key, "v", ttl: random.Next(5) == 0 ? random.Next(1, 500) : 0);
        }
    }
}
