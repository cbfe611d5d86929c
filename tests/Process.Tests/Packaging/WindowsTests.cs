using System.Text.Json.Nodes;

namespace OrleansKv.Processes;

/// <summary>The build for Windows, under Wine. That shows nothing about file locks, consoles or syncs there.</summary>
[Collection(WholeMachineCollection.Name)]
public sealed class WindowsTests
{
    [WineFact]
    public async Task Nodes_locks_backups_and_the_embedded_sample_work_under_Wine()
    {
        await using var wine = new Wine();
        await wine.StartAsync();
        var kv = Path.Combine(await wine.PublishAsync("src/Clients/Cli", "kv"), "kv.exe");
        await wine.PublishAsync("src/Silo", "kv/server");
        await UseClusterAsync(wine, kv);
        await UseBankAsync(wine, Path.Combine(await wine.PublishAsync("samples/Bank", "bank"), "OrleansKv.Bank.exe"));
    }

    private static async Task UseClusterAsync(Wine wine, string kv)
    {
        var (home, share) = (Path.Combine(wine.Work, "home"), wine.AddShare());
        await KvAsync(0, "up", "--detach", "--ports", $"{FreePorts.NextCluster()}");
        await KvAsync(0, "set", "kept", "grüße");
        await KvAsync(0, "server", "kill", "A");
        Assert.Equal("grüße", await KvAsync(0, "get", "kept"));

        Assert.Equal("job", await KvAsync(42, "lock", "job", "--", "cmd", "/c", "echo %KV_LOCK_NAME%& exit 42"));
        await KvAsync(3, "lock", "job", "--", Wine.PathOf(kv), "lock", "job", "--wait", "0");

        await KvAsync(0, "backup", "kv.backup");
        await KvAsync(0, "clear", "--yes");
        await KvAsync(0, "restore", "kv.backup");
        Assert.Equal("grüße", await KvAsync(0, "get", "kept"));

        var file = JsonNode.Parse(await File.ReadAllTextAsync(Path.Combine(home, "cluster.json")))!;
        file["backup"] = new JsonObject { ["folder"] = @"\\nas\share\kv" };
        await File.WriteAllTextAsync(Path.Combine(home, "cluster.json"), file.ToJsonString());
        await KvAsync(0, "server", "start", "A");
        string[] Saved() => Directory.GetFiles(share, "*.backup", SearchOption.AllDirectories);
        await Poll.UntilAsync("the share has a backup", () => Saved().Length > 0, state: () => LogsIn(home));
        var saved = $@"\\nas\share\kv\{Path.GetFileName(Saved()[0])}";
        await KvAsync(0, "del", "kept");
        Assert.Equal("created  kept", await KvAsync(0, "restore", saved, "--key", "kept"));
        await KvAsync(0, "down");

        async Task<string> KvAsync(int code, params string[] words)
        {
            var run = await wine.RunAsync(home, kv, words);
            Assert.True(run.Code == code, $"kv {string.Join(' ', words)} ended with {run}{LogsIn(home)}");
            return run.Output;
        }
    }

    private static async Task UseBankAsync(Wine wine, string bank)
    {
        var ports = FreePorts.NextRange(12);
        foreach (var silo in Enumerable.Range(0, 3))
            await wine.LaunchAsync(
                $"silo-{silo}.log", bank, "--ports", $"{ports}", "--interest", "01:00:00", "--silo", $"{silo}");
        using var http = new HttpClient { Timeout = Poll.Patience };
        foreach (var silo in Enumerable.Range(0, 3))
            await Poll.UntilAsync(
                $"silo {silo} serves", () => IsUpAsync(http, ports + silo), state: () => LogsIn(wine.Work));
        using var booked = await http.PostAsync($"http://127.0.0.1:{ports}/accounts/ada?cents=4711", null);
        booked.EnsureSuccessStatusCode();
        Assert.Contains("4711", await http.GetStringAsync($"http://127.0.0.1:{ports + 2}/accounts/ada"));
    }

    private static string LogsIn(string folder) => string.Concat(
        from log in Directory.Exists(folder) ? Directory.GetFiles(folder, "*.log") : []
        select $"\n{log}:\n{string.Join('\n', File.ReadLines(log).TakeLast(15))}");

    private static async Task<bool> IsUpAsync(HttpClient http, int port)
    {
        try
        {
            return (await http.GetStringAsync($"http://127.0.0.1:{port}/")).Contains("<h1>Bank</h1>");
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }
}
