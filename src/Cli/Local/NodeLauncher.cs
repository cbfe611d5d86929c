using System.Diagnostics;
using System.Runtime.InteropServices;

namespace OrleansKv.Cli.Local;

/// <summary>The node's program and how it is started.</summary>
internal sealed class NodeLauncher(string dll, Home home)
{
    public static NodeLauncher Of(Terminal terminal, Home home) =>
        new(new Installation(terminal.Environment).NodeProgram, home);

    /// <returns>The process id, which is also in the pid file.</returns>
    public int StartDetached(string node)
    {
        Home.MakePrivate(home.DataFolder(node));
        var pid = DetachedProcess.Start(
            [.. CommandLine(node), "--log-limit", $"{NodeLog.Limit}"], home.LogPath(node), Prepare);
        home.PidFile(node).Write(pid);
        return pid;
    }

    /// <summary>Runs the node as a child process in the foreground; signals reach it.</summary>
    /// <returns>The node's exit code.</returns>
    public async Task<int> RunAsync(string node, CancellationToken cancellation)
    {
        Home.MakePrivate(home.DataFolder(node));
        var command = CommandLine(node);
        var start = new ProcessStartInfo(command[0]) { UseShellExecute = false };
        foreach (var argument in command.Skip(1)) start.ArgumentList.Add(argument);
        Prepare(start);
        using var process =
            Process.Start(start) ?? throw new InvalidOperationException("The node did not start.");
        home.PidFile(node).Write(process.Id);
        await using var forward = cancellation.Register(() => Signal.Send(process.Id, Signal.Terminate));
        await process.WaitForExitAsync(CancellationToken.None);
        home.PidFile(node).Delete();
        return process.ExitCode;
    }

    /// <summary>
    /// The node program, to write what the data folder of a stopped node holds to a backup file. It prints reports.
    /// </summary>
    public ProcessStartInfo Recovery(string folder, string file) =>
        Captured([dll, "--recover-to", file, "--config", home.ConfigurationPath, "--data", folder]);

    /// <summary>The node program, to verify the options of a node without starting it.</summary>
    /// <param name="arguments">Those of the node.</param>
    public ProcessStartInfo Check(IEnumerable<string> arguments) => Captured([dll, "--check", .. arguments]);

    private void Prepare(ProcessStartInfo start)
    {
        LimitHeaps(start);
        if (home.IsStandalone) start.Environment["ORLEANSKV_MEMBERSHIP"] = "none";
    }

    /// <summary>
    /// Of the native memory allocator of Linux, which otherwise has up to eight for each core, with holes in each.
    /// Two save about 30 MB at the same speed.
    /// </summary>
    private static void LimitHeaps(ProcessStartInfo start) => start.Environment.TryAdd("MALLOC_ARENA_MAX", "2");

    private static ProcessStartInfo Captured(IEnumerable<string> arguments) => new(Host, arguments)
    {
        UseShellExecute = false,
        RedirectStandardOutput = true,
        RedirectStandardError = true,
    };

    /// <summary>
    /// The dotnet command that belongs to the runtime of this process: shared/Microsoft.NETCore.App/VERSION lies three
    /// levels below it. The tool has a host of its own, and dotnet need not be on the PATH.
    /// </summary>
    private static string Host
    {
        get
        {
            var name = OperatingSystem.IsWindows() ? "dotnet.exe" : "dotnet";
            var host = Path.GetFullPath(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "../../..", name));
            return File.Exists(host) ? host : name;
        }
    }

    private string[] CommandLine(string node) =>
        [Host, dll, "--config", home.ConfigurationPath, "--node", node, "--data", home.DataFolder(node)];
}
