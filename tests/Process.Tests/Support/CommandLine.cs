namespace OrleansKv.Processes;

/// <summary>The kv command with a home and nodes of its own, as a user runs it.</summary>
public class CommandLine : IAsyncLifetime
{
    protected virtual InstalledKv Kv => InstalledKv.Built;

    public string Home { get; } = Path.Combine(Reaper.Folder, Guid.NewGuid().ToString("N"));

    /// <summary>Runs kv with these words.</summary>
    /// <param name="input">What its standard input holds.</param>
    public async Task<ProgramRun> RunAsync(string words, string input = "") =>
        await ProgramRun.EndAsync(await Kv.CommandAsync(Home, words.Split(' ')), input);

    /// <summary>The nodes of a home end with the tests, whatever happens.</summary>
    public static void Watch(string home)
    {
        foreach (var file in Directory.GetFiles(home, "*.pid"))
            if (int.TryParse(File.ReadAllText(file).Split(" \n".ToCharArray())[0], out var process))
                Reaper.Watch(process);
    }

    /// <summary>Runs kv, which must succeed.</summary>
    /// <returns>What it printed.</returns>
    public async Task<string> OkAsync(string words, string input = "")
    {
        var run = await RunAsync(words, input);
        Assert.True(run.Code == 0, $"kv {words} ended with {run}");
        return run.Output;
    }

    /// <summary>Takes the data folder of a node that does not run away.</summary>
    public void MoveDataAway(string node) =>
        Directory.Move(Path.Combine(Home, node), Path.Combine(Home, $"{node}-lost"));

    /// <summary>Starts the three nodes: HTTP, peer, silo and gateway ports lie a hundred apart.</summary>
    public async Task InitializeAsync()
    {
        await OkAsync($"up --detach --ports {FreePorts.NextCluster()}");
        Watch(Home);
    }

    public async Task DisposeAsync()
    {
        await RunAsync("down");
        Directory.Delete(Home, recursive: true);
    }

    public sealed class OfTool : CommandLine
    {
        protected override InstalledKv Kv => InstalledKv.Tool;
    }

    public sealed class OfArchive : CommandLine
    {
        protected override InstalledKv Kv => InstalledKv.Archive;
    }
}
