using System.Diagnostics;
using OrleansKv.Cli.Clusters;

namespace OrleansKv.Cli.Local;

/// <summary>Starts the server program, to run a node, recover its data or check its options.</summary>
/// <param name="restore">The backup with which a new cluster begins; null: none.</param>
internal sealed class NodeLauncher(string dll, Home home, string? restore = null)
{
    private readonly string[] _program = DotnetProgram.CommandFor(dll);

    public static NodeLauncher Of(Terminal terminal, Home home, string? restore = null) =>
        new(new Installation(terminal.Environment).NodeProgram, home, restore);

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
    /// Returns the command that writes a stopped node's data to a backup file, and prints progress reports as JSON
    /// lines.
    /// </summary>
    public ProcessStartInfo Recovery(string folder, string file) =>
        Captured(["--recover-to", file, "--config", home.ConfigurationPath, "--data", folder]);

    /// <summary>Returns the command that verifies a node's options without starting the node.</summary>
    /// <param name="arguments">The arguments of the node.</param>
    public ProcessStartInfo Check(IEnumerable<string> arguments) => Captured(["--check", .. arguments]);

    private void Prepare(ProcessStartInfo start)
    {
        LimitHeaps(start);
        if (Environment.ProcessorCount < 2 * home.Cluster().Nodes.Count) SkipProfiling(start);
        if (home.IsStandalone) start.Environment["ORLEANSKV_MEMBERSHIP"] = "none";
        if (restore is not null) start.Environment["ORLEANSKV_RESTORE"] = restore;
    }

    /// <summary>
    /// Limits glibc's allocator to two arenas instead of up to eight per core, each of which fragments. This saves
    /// about 30 MB at the same speed.
    /// </summary>
    private static void LimitHeaps(ProcessStartInfo start) => start.Environment.TryAdd("MALLOC_ARENA_MAX", "2");

    /// <summary>
    /// Turns off profile-guided optimization, which makes a node faster eventually, but triples the work of the JIT
    /// compiler. Without spare cores, nodes would be slow for half a minute instead of ten seconds.
    /// </summary>
    private static void SkipProfiling(ProcessStartInfo start)
    {
        if (start.Environment.TryAdd("DOTNET_TieredPGO", "0"))
            start.Environment.TryAdd("DOTNET_TC_CallCountThreshold", "12C"); // 300 calls, in hexadecimal
    }

    private ProcessStartInfo Captured(string[] arguments) => new(_program[0], [.. _program[1..], .. arguments])
    {
        UseShellExecute = false,
        RedirectStandardOutput = true,
        RedirectStandardError = true,
    };

    private string[] CommandLine(string node) =>
        [.. _program, "--config", home.ConfigurationPath, "--node", node, "--data", home.DataFolder(node)];
}

/// <summary>A node's log file.</summary>
internal static class NodeLog
{
    /// <summary>
    /// The size limit of a node's log, in MiB. A running node enforces it on systems where that is possible.
    /// </summary>
    public const int Limit = 10;

    /// <summary>Moves the log of an earlier run aside if it exceeds the size limit.</summary>
    public static void Rotate(string path)
    {
#pragma warning disable RS0030 // both names are of logs
        if (Length(path) > Limit * 1024L * 1024) File.Move(path, path + ".1", overwrite: true);
#pragma warning restore RS0030
    }

    public static long Length(string path) => File.Exists(path) ? new FileInfo(path).Length : 0;

    /// <summary>Why the node ended: its "cannot start" line, otherwise the last line it wrote.</summary>
    /// <param name="from">
    /// Where the output of this start begins: errors of earlier starts do not count.
    /// </param>
    public static string WhyItEnded(string path, string node, long from)
    {
        var lines = LinesFrom(path, from);
        return lines.LastOrDefault(l => l.StartsWith($"{node} cannot start:", StringComparison.Ordinal))
            ?? (lines.LastOrDefault(l => l.Trim().Length > 0) is { } last
                ? $"{node} ended: {last} (full log: {path})"
                : $"{node} ended without output; its log is {path}");
    }

    /// <summary>
    /// Returns the reason in the node's last log message that its silo is not up (event 113); null if there is none.
    /// </summary>
    public static string? WhySiloIsDown(string path, string node, long from)
    {
        var before = $"The silo of {node} is not up: ";
        var line = LinesFrom(path, from).LastOrDefault(l => l.Contains(before, StringComparison.Ordinal));
        return line?.Split(before)[1].Split(". The node serves")[0];
    }

    /// <summary>The last line of the log; null if there is none.</summary>
    public static string? End(string path) =>
        LinesFrom(path, Math.Max(0, Length(path) - 10_000)).LastOrDefault(line => line.Trim().Length > 0)?.Trim();

    private static List<string> LinesFrom(string path, long from)
    {
        if (!File.Exists(path)) return [];
        using var stream = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        stream.Position = from <= stream.Length ? from : 0; // it was truncated in the meantime
        using var reader = new StreamReader(stream);
        return [.. reader.ReadToEnd().Split('\n')];
    }
}
