using Xunit.Abstractions;

namespace OrleansKv.Faults;

/// <summary>Three real nodes, each on a small disk of its own that other files fill up to its reserve.</summary>
/// <remarks>docs/troubleshooting.md, Full disks.</remarks>
public sealed class FullDiskTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const int MiB = 1 << 20;
    private const int Large = 120;

    /// <summary>Less than three quarters of the reserve.</summary>
    private const int Left = 25 * MiB;

    private readonly Dictionary<Node, TestDisk> _disks = [];
    private LocalCluster? _cluster;

    private LocalCluster Cluster => _cluster!;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        if (_cluster is not null)
        {
            output.WriteLine(_cluster.Log);
            await _cluster.DisposeAsync();
        }
        foreach (var disk in _disks.Values) disk.Dispose();
    }

    [DiskFact]
    public async Task Values_are_refused_while_a_majority_is_full_and_everything_else_goes_on_until_deletes_make_room()
    {
        await StartAsync();
        var (a, b, c) = (Cluster.A, Cluster.B, Cluster.C);

        await FillAsync(c);
        foreach (var node in Cluster.Nodes) (await node.Client.PutAsync($"one/{node.Name}", "1")).MustBe(201);
        (await c.Client.DeleteAsync("one/C")).MustBe(204);
        (await a.Client.PutAsync("brief", "1", ttl: 5)).MustBe(201);

        await FillAsync(b);
        await AssertOnlyValuesAreRefusedAsync("two", b, c);
        await Poll.UntilAsync("the expired key is deleted", async () =>
            (await a.Client.LocalAsync("brief")).Status == 404 && (await b.Client.LocalAsync("brief")).Status == 404);

        await FillAsync(a);
        await AssertOnlyValuesAreRefusedAsync("three", a, b, c);
        Assert.Equal(0, await c.TerminateAsync());
        await Cluster.BringBackAsync(c);
        await KeepsFullAsync(Cluster.Nodes);
        await AssertOnlyValuesAreRefusedAsync("started", a, b, c);

        // Every other one: no file becomes free without being copied.
        for (var i = 0; i < Large; i += 2) (await Cluster.Nodes[i % 3].Client.DeleteAsync($"large/{i}")).MustBe(204);
        foreach (var node in Cluster.Nodes)
            await Poll.UntilAsync(
                $"{node.Name} accepts values again",
                async () => (await node.Client.PutAsync($"again/{node.Name}", "1")).IsSuccess, 3 * Poll.Patience);

        await KeepsFullAsync(Cluster.Nodes);
        (await b.Client.PutAsync("again/B", "2")).MustBe(507);
        (await b.Client.ClearAsync()).MustBe(204);
        foreach (var node in Cluster.Nodes) (await node.Client.GetAsync("keep/1")).MustBe(404);
        Assert.All(Cluster.Nodes, node => Assert.True(node.IsRunning));
    }

    [DiskFact]
    public async Task Disks_that_other_programs_fill_completely_still_take_deletes_and_a_start()
    {
        const int Rest = MiB / 16;
        await StartAsync();
        await QuietAsync();
        foreach (var disk in _disks.Values) disk.Fill(Rest);
        await ShowsFullAsync(Cluster.Nodes);
        await AssertOnlyValuesAreRefusedAsync("filled");
        Assert.Equal(0, await Cluster.C.TerminateAsync());
        await Cluster.BringBackAsync(Cluster.C);
        await AssertOnlyValuesAreRefusedAsync("restarted");

        foreach (var disk in _disks.Values) disk.EmptyAll();
        var resumed = await Task.WhenAll(Cluster.Nodes.Select(node => Poll.UntilAsync(
            $"{node.Name} accepts values again",
            async () => (await node.Client.PutAsync($"again/{node.Name}", "1")).IsSuccess)));
        output.WriteLine($"Values were accepted again after {resumed.Max().TotalSeconds:0.00} s.");

        // A disk that is filled while its node is down.
        foreach (var node in Cluster.Nodes)
            await Poll.UntilAsync(
                $"{node.Name} has allocated its part of the reserve again",
                () => File.Exists(Path.Combine(node.Data, "store.ballast")));
        await Cluster.B.KillAsync();
        _disks[Cluster.B].Fill(Rest);
        await Cluster.B.StartAndServeAsync();
        await ShowsFullAsync([Cluster.B]);
        (await Cluster.B.Client.DeleteAsync("keep/1")).MustBe(204);
        Assert.All(Cluster.Nodes, node => Assert.True(node.IsRunning));
    }

    private async Task StartAsync()
    {
        _cluster = new(hasSilos: false, disk: new { reserveMiB = 40 });
        foreach (var node in Cluster.Nodes)
        {
            _disks[node] = new(200);
            node.Data = Path.Combine(_disks[node].Folder, node.Name);
        }
        await Cluster.StartAsync();
        var large = Noise.Json(MiB / 2);
        for (var i = 0; i < Large; i++) (await Cluster.Nodes[i % 3].Client.PutAsync($"large/{i}", large)).MustBe(201);
        for (var i = 0; i < 20; i++) (await Cluster.A.Client.PutAsync($"keep/{i}", $"{i}")).MustBe(201);
    }

    /// <summary>A node stops if the last space is taken in the middle of a flush, before it can react.</summary>
    private Task QuietAsync() => Poll.UntilAsync("the nodes write no files", async () =>
    {
        var before = Free();
        await Together.Callers.HoldAsync(3);
        return Math.Abs(Free() - before) < MiB / 16;

        long Free() => _disks.Values.Sum(disk => new DriveInfo(disk.Folder).AvailableFreeSpace);
    });

    private Task FillAsync(Node node) => KeepsFullAsync([node]);

    /// <summary>The nodes return space at a start and after compactions; it is used up until all show it.</summary>
    private Task KeepsFullAsync(IReadOnlyList<Node> full) => Poll.UntilAsync("the disks are full", () =>
    {
        foreach (var node in full) _disks[node].FillUp(Left);
        return AreShownFullAsync(full);
    });

    private Task ShowsFullAsync(IReadOnlyList<Node> full) =>
        Poll.UntilAsync("the disks are full", () => AreShownFullAsync(full));

    /// <summary>Whether every node shows that the disks of these are full.</summary>
    private async Task<bool> AreShownFullAsync(IReadOnlyList<Node> full)
    {
        foreach (var node in Cluster.Nodes)
        {
            var answer = await node.Client.GetAsync("/_/cluster");
            if (!answer.IsSuccess) return false;
            var shown = answer.Json().GetProperty("nodes").EnumerateArray().ToDictionary(
                other => other.GetProperty("node").GetString()!, other => other.GetProperty("diskFull"));
            if (full.Any(other => shown[other.Name].ValueKind != System.Text.Json.JsonValueKind.True)) return false;
        }
        return true;
    }

    /// <param name="full">Their disks are filled again before each put: they may have returned space.</param>
    private async Task AssertOnlyValuesAreRefusedAsync(string phase, params Node[] full)
    {
        foreach (var (i, node) in Cluster.Nodes.Index())
        {
            await KeepsFullAsync(full);
            var refused = (await node.Client.PutAsync($"new/{phase}", "1")).MustBe(507);
            Assert.Contains("insufficient-storage", refused.Body);
            (await node.Client.GetAsync($"new/{phase}")).MustBe(404);
            Assert.Equal("1", (await node.Client.GetAsync("keep/1")).MustBe(200).Value());
            await KeepsFullAsync(full);
            (await node.Client.PutAsync("keep/1", "2", ifMatch: "*")).MustBe(507);
        }
        var gone = $"keep/{10 + phase.Length}"; // another one in each phase
        (await Cluster.B.Client.DeleteAsync(gone)).MustBe(204);
        foreach (var node in Cluster.Nodes) (await node.Client.GetAsync(gone)).MustBe(404);
    }
}
