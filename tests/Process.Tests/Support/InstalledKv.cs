using System.Diagnostics;

namespace OrleansKv.Processes;

/// <summary>
/// One of the ways in which users get kv and the node. Each is installed once, from the programs of this build.
/// </summary>
public sealed class InstalledKv
{
    private readonly Lazy<Task<string>> _program;

    private InstalledKv(Func<Task<string>> install) => _program = new(install);

    /// <summary>As the script of a clone starts them.</summary>
    public static InstalledKv Built { get; } = new(() => Task.FromResult("dotnet"));

    public static InstalledKv Tool { get; } = new(InstallToolAsync);

    public static InstalledKv Archive { get; } = new(UnpackArchiveAsync);

    /// <summary>The file that users run.</summary>
    public Task<string> Program => _program.Value;

    /// <param name="home">The folder with the cluster file.</param>
    public async Task<ProcessStartInfo> CommandAsync(string home, params string[] words)
    {
        var start = new ProcessStartInfo(await Program, this == Built ? [Repository.Command, .. words] : words);
        start.Environment["KV_HOME"] = home;
        if (this == Built) start.Environment["KV_NODE_DLL"] = Repository.Node;
        else start.Environment.Remove("KV_NODE_DLL");
        return start;
    }

    /// <summary>Runs a step of a build in the repository; it must succeed.</summary>
    public static async Task BuildAsync(string program, params string[] words)
    {
        var start = new ProcessStartInfo(program, words)
        {
            WorkingDirectory = Repository.Root,
            // Build servers would outlive the run and keep its output open.
            Environment = { ["MSBUILDDISABLENODEREUSE"] = "1" },
        };
        var run = await ProgramRun.EndAsync(start, within: 10 * Poll.Patience);
        Assert.True(run.Code == 0, $"{program} {string.Join(' ', words)} ended with {run}");
    }

    private static async Task<string> InstallToolAsync()
    {
        var (packages, tools) = (Path.Combine(Reaper.Folder, "packed"), Path.Combine(Reaper.Folder, "tools"));
        await BuildAsync(
            "dotnet", "pack", "src/Clients/Tool", "--no-build", "-c", "Release", "-v", "quiet", "-o", packages,
            $"-p:Version={InstalledTool.Version}");
        await BuildAsync(
            "dotnet", "tool", "install", "OrleansKv.Tool", "--version", InstalledTool.Version, "--source", packages,
            "--tool-path", tools);
        return Path.Combine(tools, "kv");
    }

    private static async Task<string> UnpackArchiveAsync()
    {
        var archive = Path.Combine(Reaper.Folder, "orleanskv.tar.gz");
        await BuildAsync("bash", "deploy/archive.sh", "--no-build", archive);
        await BuildAsync("tar", "-C", Reaper.Folder, "-xzf", archive);
        File.Delete(archive);
        return Path.Combine(Reaper.Folder, "orleanskv", "kv");
    }
}
