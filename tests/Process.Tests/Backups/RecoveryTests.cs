using System.Text.RegularExpressions;

namespace OrleansKv.Processes;

/// <summary>docs/operations.md, Losing a majority of the disks: its commands, against real nodes.</summary>
[Tier(2)]
public sealed class RecoveryTests(CommandLine kv) : IClassFixture<CommandLine>
{
    private const string Accepted = "--i-accept-data-loss";
    private const int Keys = 250;

    private static readonly ManualPage Page =
        ManualPage.Read("docs/operations.md").Section("## Losing a majority of the disks");

    [Fact]
    public async Task A_new_cluster_is_made_of_the_one_folder_that_is_left()
    {
        using var folder = new TempFolder();
        var file = folder["kv.recovered"];
        var survivor = Path.Combine(kv.Home, "A");
        await FillAsync();
        var before = await ClusterIdAsync();
        await RefusedAsync(1, $"recover {survivor} {file}", Accepted);
        await RefusedAsync(3, $"recover {survivor} {file} {Accepted}", "is in use by a running node");

        // A majority is left, or may be: B alone does not know yet whether it has a vote.
        await kv.OkAsync("server kill A");
        await RefusedAsync(3, $"recover {survivor} {file} {Accepted}", $"Start A on {survivor}");
        await kv.OkAsync("server kill C");
        await kv.OkAsync("server kill B");
        Assert.Equal(3, (await kv.RunAsync("server start B")).Code);
        await RefusedAsync(3, $"recover {survivor} {file} {Accepted}", "B runs, and its disk belongs to the same");
        await kv.OkAsync("server kill B");

        foreach (var node in new[] { "B", "C" }) Directory.Delete(Path.Combine(kv.Home, node), recursive: true);
        var onPage = Page.Lines("sh").Select(line => line.Replace("./kv ", "kv ", StringComparison.Ordinal)
            .Replace(".kv/", $"{kv.Home}/", StringComparison.Ordinal)
            .Replace("kv.recovered", file, StringComparison.Ordinal)).ToArray();
        await RunAsync(onPage[0]);
        var printed = await kv.OkAsync(onPage[1]["kv ".Length..]);
        Assert.StartsWith($"Recovered {Keys + 3} keys from {survivor}", printed, StringComparison.Ordinal);
        Assert.Contains("Changes that only the lost disks had are missing.", printed, StringComparison.Ordinal);
        await RefusedAsync(1, $"recover {survivor} {file} {Accepted}", "it is complete");
        var steps = Commands(printed);
        Assert.Equal(onPage[2..], steps);
        foreach (var step in steps) await RunAsync(step);

        Assert.NotEqual(before, await ClusterIdAsync());
        await EverythingIsThereAsync();
    }

    private async Task FillAsync()
    {
        var lines = Enumerable.Range(0, Keys).Select(i => $"SET k{i} v{i}");
        await kv.OkAsync("--server B", string.Join('\n', lines) + "\n");
        await kv.OkAsync("set brief hello --ttl 3600");
        await kv.OkAsync("set typed {\"a\":1} --type application/json");
        await kv.OkAsync("set gone away");
        await kv.OkAsync("del gone");
        for (var i = 0; i < 5; i++) await kv.OkAsync("incr visits");
    }

    private async Task EverythingIsThereAsync()
    {
        for (var i = 0; i < Keys; i += 25) Assert.Equal($"v{i}", await kv.OkAsync($"get k{i} --server C"));
        Assert.Equal(Keys + 3, (await kv.OkAsync("keys")).Split('\n', StringSplitOptions.RemoveEmptyEntries).Length);
        Assert.Equal("hello", await kv.OkAsync("get brief"));
        Assert.InRange(double.Parse((await kv.OkAsync("ttl brief")).Split(' ')[0],
            System.Globalization.CultureInfo.InvariantCulture), 1, 3600);
        Assert.Contains("\"value\":{\"a\":1}", await kv.OkAsync("get typed --json"), StringComparison.Ordinal);
        Assert.Equal("6", await kv.OkAsync("incr visits"));
        var written = await kv.OkAsync("set gone again --json");
        var revision = long.Parse(Regex.Match(written, "\"revision\":(\\d+)").Groups[1].Value,
            System.Globalization.CultureInfo.InvariantCulture);
        Assert.True(revision > 2, written); // a deleted key has no revision a second time either
    }

    private static string[] Commands(string text) =>
    [
        .. text.Split('\n').Where(line => line.StartsWith("    ", StringComparison.Ordinal))
            .Select(line => line.Trim()),
    ];

    /// <summary>As the operator would type it, with this kv.</summary>
    private async Task RunAsync(string step)
    {
        if (step.Split(' ') is ["mv", var from, var to])
        {
            Directory.Move(from, to);
            return;
        }
        await kv.OkAsync(step["kv ".Length..]);
        if (step.StartsWith("kv up", StringComparison.Ordinal)) CommandLine.Watch(kv.Home);
    }

    private async Task RefusedAsync(int code, string words, string reason)
    {
        var run = await kv.RunAsync(words);
        Assert.Equal(code, run.Code);
        Assert.Contains(reason, run.Error, StringComparison.Ordinal);
    }

    private async Task<string> ClusterIdAsync() =>
        Regex.Match(await kv.OkAsync("status --json"), "\"clusterId\": ?\"(\\w+)\"").Groups[1].Value;
}
