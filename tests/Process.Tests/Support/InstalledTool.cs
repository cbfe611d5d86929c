using System.Diagnostics;

namespace OrleansKv.Processes;

/// <summary>
/// kv as a user installs it who has nothing else, with three nodes: packed from what is built or by a clone, in an
/// empty home, from an empty folder.
/// </summary>
public sealed class InstalledTool : IAsyncLifetime
{
    public const string Version = "0.0.1-test";

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(5);

    /// <summary>For both programs, for every platform, with packages that are not there yet.</summary>
    private static readonly TimeSpan PatienceWithClone = TimeSpan.FromMinutes(30);

    private readonly string _root = Path.Combine(Reaper.Folder, Guid.NewGuid().ToString("N"));

    /// <summary>A clone whose pack.sh makes the packages; null: this build is packed.</summary>
    public string? Clone { get; init; }

    public string Packages => Path.Combine(_root, "packages");

    public string UserHome => Path.Combine(_root, "home");

    /// <summary>The folder in which the commands run.</summary>
    public string Work => Path.Combine(_root, "work");

    /// <summary>Runs the installed command; it must succeed.</summary>
    /// <returns>What it printed.</returns>
    public async Task<string> KvAsync(params string[] words) =>
        await OkAsync(Clone is null ? await InstalledKv.Tool.Program : Path.Combine(_root, "tools", "kv"), Work, words);

    /// <summary>Runs a program as that user; it must succeed.</summary>
    /// <returns>What it printed.</returns>
    public async Task<string> OkAsync(string program, string folder, params string[] words)
    {
        var start = new ProcessStartInfo(program, words) { WorkingDirectory = folder };
        foreach (var name in start.Environment.Keys.ToArray())
            if (name.StartsWith("KV_", StringComparison.Ordinal) || name.StartsWith("XDG_", StringComparison.Ordinal))
                start.Environment.Remove(name);
        start.Environment["HOME"] = UserHome;
        start.Environment["DOTNET_NOLOGO"] = "1";
        // Build servers would outlive the run and keep its output open.
        start.Environment["MSBUILDDISABLENODEREUSE"] = "1";
        var run = await ProgramRun.EndAsync(start, within: Clone is null ? Patience : PatienceWithClone);
        Assert.True(run.Code == 0, $"{program} {string.Join(' ', words)} ended with {run}");
        return run.Output;
    }

    public async Task InitializeAsync()
    {
        foreach (var folder in new[] { Packages, UserHome, Work }) Directory.CreateDirectory(folder);
        if (Clone is not null)
        {
            await OkAsync(Path.Combine(Clone, "pack.sh"), Work, Packages, Version);
            await OkAsync(
                "dotnet", Work, "tool", "install", "OrleansKv.Tool", "--version", Version, "--source", Packages,
                "--tool-path", Path.Combine(_root, "tools"));
        }
        await KvAsync("up", "--detach", "--ports", $"{FreePorts.NextCluster()}");
        CommandLine.Watch(Path.Combine(UserHome, ".local", "share", "orleanskv"));
    }

    public async Task DisposeAsync()
    {
        await KvAsync("down");
        Directory.Delete(_root, recursive: true);
    }
}
