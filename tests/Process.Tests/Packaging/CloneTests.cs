using System.Diagnostics;

namespace OrleansKv.Processes;

/// <summary>
/// What the documentation promises of a new clone, in a folder with an unusual name and for a user without packages.
/// </summary>
/// <remarks>README.md; docs/cli.md, Without a clone. PublishTests has the quick part.</remarks>
[Trait("Part", "packages")]
public sealed class CloneTests : IDisposable
{
    private readonly string _folder = Path.Combine(Reaper.Folder, Guid.NewGuid().ToString("N"));
    private string _clone = "";

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [LongFact]
    public async Task The_first_command_of_a_new_clone_builds_and_starts_a_cluster()
    {
        _clone = Clone("it's R&D; 100%20 Büro");
        await KvAsync("up", "--detach", "--ports", $"{FreePorts.NextCluster()}");
        try
        {
            CommandLine.Watch(Path.Combine(_clone, ".kv"));
            await KvAsync("set", "k", "v");
            Assert.Equal("v", await KvAsync("get", "k", "--server", "C"));
        }
        finally
        {
            await KvAsync("down");
        }
    }

    [LongFact]
    public async Task A_new_clone_is_packed_and_the_tool_runs_a_cluster()
    {
        var tool = new InstalledTool { Clone = Clone("clone") };
        await tool.InitializeAsync();
        try
        {
            foreach (var platform in new[] { "linux-musl-x64", "linux-arm64", "osx-arm64", "osx-x64", "win-x64" })
                Assert.Single(Directory.GetFiles(tool.Packages, $"OrleansKv.Tool.{platform}.*.nupkg"));
            await tool.KvAsync("set", "k", "v");
            Assert.Equal("v", await tool.KvAsync("get", "k", "--server", "C"));
        }
        finally
        {
            await tool.DisposeAsync();
        }
    }

    private string Clone(string name)
    {
        var clone = Path.Combine(_folder, name);
        using var git = Process.Start("git", ["clone", "--quiet", Repository.Root, clone]);
        git.WaitForExit();
        return clone;
    }

    /// <summary>Runs ./kv, which must succeed.</summary>
    /// <returns>What it printed.</returns>
    private async Task<string> KvAsync(params string[] words)
    {
        var home = Directory.CreateDirectory(Path.Combine(_folder, "home")).FullName;
        var start = new ProcessStartInfo(Path.Combine(_clone, "kv"), words) { Environment = { ["HOME"] = home } };
        foreach (var name in start.Environment.Keys.ToArray())
            if (name.StartsWith("KV_", StringComparison.Ordinal)) start.Environment.Remove(name);
        var run = await ProgramRun.EndAsync(start, within: TimeSpan.FromMinutes(15));
        Assert.True(run.Code == 0, $"kv {string.Join(' ', words)} ended with {run}");
        return run.Output;
    }
}
