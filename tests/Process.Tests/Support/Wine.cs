using System.Diagnostics;

namespace OrleansKv.Processes;

/// <summary>A test of the build for Windows; skipped where Wine is not installed.</summary>
public sealed class WineFactAttribute : TierFactAttribute
{
    public WineFactAttribute() : base(3)
    {
        var folders = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator);
        Skip = Effort.Skip;
        if (!OperatingSystem.IsLinux() || !folders.Any(folder => File.Exists(Path.Combine(folder, "wineserver"))))
            Skip ??= "Wine is not installed.";
    }
}

/// <summary>
/// A new Windows under Wine. No package has dotnet.exe, so the programs are published with their own runtime.
/// </summary>
internal sealed class Wine : IAsyncDisposable
{
    /// <summary>Only the program is built again, in a folder of its own: other tests run what is in bin/.</summary>
    private const string Apart = """
        <Project>
          <PropertyGroup Condition="'$(MSBuildProjectName)' == '$(Program)'">
            <BaseIntermediateOutputPath>$(MSBuildThisFileDirectory)obj/$(Program)/</BaseIntermediateOutputPath>
            <BaseOutputPath>$(MSBuildThisFileDirectory)obj/$(Program)/bin/</BaseOutputPath>
            <DefaultItemExcludes>$(DefaultItemExcludes);obj/**;bin/**</DefaultItemExcludes>
          </PropertyGroup>
        </Project>
        """;

    private readonly string _root =
        Directory.CreateDirectory(Path.Combine(Reaper.Folder, Guid.NewGuid().ToString("N"))).FullName;

    /// <summary>The working folder of the programs.</summary>
    public string Work => Path.Combine(_root, "Büro 1");

    /// <summary>What Windows calls a path of this machine.</summary>
    public static string PathOf(string path) => $"Z:{path.Replace('/', '\\')}";

    public async Task StartAsync()
    {
        Directory.CreateDirectory(Work);
        Directory.CreateDirectory(Path.Combine(_root, "prefix"));
        await File.WriteAllTextAsync(Path.Combine(_root, "apart.props"), Apart);
        // Its services keep the output of their first client open. They end a minute after the last one.
        await ShellAsync("{ wineserver --persistent=60 && wine winecfg -v win10; } >../wine.log 2>&1");
    }

    /// <param name="project">Its folder in the repository.</param>
    /// <returns>The folder with the executable.</returns>
    public async Task<string> PublishAsync(string project, string folder)
    {
        folder = Path.Combine(_root, folder);
        await InstalledKv.BuildAsync(
            "dotnet", "publish", project, "-c", "Release", "-r", "win-x64", "--self-contained", "--no-dependencies",
            "-o", folder, "-v", "quiet", "-m:1", "-p:BuildProjectReferences=false", "-p:UseAppHost=true",
            "-p:PublishReadyToRun=false", "-p:RunAnalyzers=false", $"-p:Program={Path.GetFileName(project)}",
            $"-p:CustomAfterDirectoryBuildProps={Path.Combine(_root, "apart.props")}");
        return folder;
    }

    /// <summary>Creates the folder behind the network share \\nas\share.</summary>
    public string AddShare() =>
        Directory.CreateDirectory(Path.Combine(_root, "prefix", "dosdevices", "unc", "nas", "share")).FullName;

    /// <summary>Starts a program that runs until Wine is disposed of.</summary>
    /// <param name="log">Gets its output.</param>
    public Task LaunchAsync(string log, string program, params string[] words) =>
        ShellAsync("wine \"$@\" >\"$0\" 2>&1 &", [log, program, .. words]);

    /// <summary>Wine gives its standard error to every process that it starts, so that cannot be a pipe.</summary>
    /// <param name="home">The value of KV_HOME.</param>
    public async Task<ProgramRun> RunAsync(string home, string program, params string[] words)
    {
        var errors = Path.Combine(_root, $"{Guid.NewGuid():N}.log");
        var start = Prepare(new("sh", ["-c", "exec wine \"$@\" 2>\"$0\"", errors, program, .. words]));
        start.Environment["KV_HOME"] = PathOf(home);
        var run = await ProgramRun.EndAsync(start, within: 2 * Poll.Patience);
        return run with { Error = await File.ReadAllTextAsync(errors) };
    }

    public async ValueTask DisposeAsync()
    {
        await ShellAsync("wineserver --kill; wineserver --wait"); // the processes of this prefix only
        Directory.Delete(_root, recursive: true);
    }

    private async Task ShellAsync(string commands, params string[] words)
    {
        var run = await ProgramRun.EndAsync(Prepare(new("sh", ["-c", commands, .. words])), within: 5 * Poll.Patience);
        Assert.True(run.Code == 0, $"{commands} ended with {run}");
    }

    private ProcessStartInfo Prepare(ProcessStartInfo start)
    {
        foreach (var name in start.Environment.Keys.ToArray())
            if (name.StartsWith("KV_", StringComparison.Ordinal) || name.StartsWith("XDG_", StringComparison.Ordinal)
                || name.StartsWith("DOTNET_ROOT", StringComparison.Ordinal) || name == "DISPLAY")
                start.Environment.Remove(name);
        start.WorkingDirectory = Work;
        start.Environment["WINEPREFIX"] = Path.Combine(_root, "prefix");
        start.Environment["WINEDEBUG"] = "-all";
        start.Environment["WINEDLLOVERRIDES"] = "winemenubuilder.exe=d"; // it would write to the user's home
        start.Environment["LC_ALL"] = "C.UTF-8";
        start.Environment["DOTNET_EnableWriteXorExecute"] = "0"; // the runtime crashes with it under Wine
        return start;
    }
}
