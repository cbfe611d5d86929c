using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;

namespace OrleansKv.Runner.Systems;

/// <summary>One server process and what the kernel counts of it.</summary>
internal sealed partial class Server : IDisposable
{
    private const int Terminate = 15;
    private const int Pause = 19;
    private const int Continue = 18;
    private const int HundredthsPerSecond = 100; // USER_HZ, the unit of /proc/PID/stat
    private const int UserTimeAt = 11; // fields after the process name
    private const int EndedChildrenTimeAt = 13;
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan MemoryPause = TimeSpan.FromMilliseconds(50);
    private static readonly HashSet<Server> Running = [];

    private readonly Process _process;

    private Server(Process process) => _process = process;

    public int Id => _process.Id;

    public bool HasEnded => _process.HasExited;

    /// <summary>User and kernel time so far.</summary>
    public double CpuSeconds => Cpu.Total;

    public CpuTime Cpu => CpuOf($"{Id}", UserTimeAt);

    /// <summary>Includes running and ended child processes. PostgreSQL does all of its work in those.</summary>
    public CpuTime CpuWithChildren => File.ReadAllText($"/proc/{Id}/task/{Id}/children")
        .Split(' ', StringSplitOptions.RemoveEmptyEntries)
        .Aggregate(Cpu + CpuOf($"{Id}", EndedChildrenTimeAt), (sum, child) => sum + CpuOfChild(child));

    /// <summary>How often one of its threads left a processor so far; without threads that have ended.</summary>
    public double ThreadSwitches => Directory.EnumerateDirectories($"/proc/{Id}/task")
        .SelectMany(StatusOrNothing)
        .Where(line => line.Contains("ctxt_switches:", StringComparison.Ordinal))
        .Sum(line => Number(line[(line.IndexOf(':') + 1)..]));

    /// <summary>Resident memory, in MB of 2^20 bytes.</summary>
    public double MemoryMegabytes => Number(Line("status", "VmRSS:").Replace(" kB", "")) / 1024;

    /// <summary>The resident memory that no file backs, including the code that .NET has compiled.</summary>
    public double PrivateMegabytes => MemoryMegabytes - (Number(Line("status", "RssFile:").Replace(" kB", "")) / 1024);

    /// <summary>The most that was resident so far, in MB of 2^20 bytes; 0 once it has ended.</summary>
    public double PeakMegabytes => StatusOrNothing($"/proc/{Id}")
        .Where(line => line.StartsWith("VmHWM:", StringComparison.Ordinal))
        .Sum(line => Number(line["VmHWM:".Length..^" kB".Length]) / 1024);

    /// <summary>Runs a command to its end.</summary>
    /// <returns>The time that it took, and the most memory that it was seen with.</returns>
    /// <exception cref="BenchException">It failed.</exception>
    public static async Task<(double Seconds, double Megabytes)> RunAsync(
        string command, string log, CancellationToken cancellation = default)
    {
        var (start, peak) = (Stopwatch.GetTimestamp(), 0.0);
        using var program = Start(command, log);
        var ended = program._process.WaitForExitAsync(cancellation);
        while (await Task.WhenAny(ended, Task.Delay(MemoryPause, CancellationToken.None)) != ended)
            peak = Math.Max(peak, program.PeakMegabytes);
        await ended;
        return program._process.ExitCode == 0
            ? (Stopwatch.GetElapsedTime(start).TotalSeconds, peak)
            : throw new BenchException($"{command} failed; see {log}");
    }

    /// <param name="command">Run by exec: the process is the server itself.</param>
    /// <param name="log">Gets its output.</param>
    public static Server Start(string command, string log)
    {
        var start = new ProcessStartInfo("/bin/sh", ["-c", $"exec {command} >>'{log}' 2>&1"]);
        foreach (var name in start.Environment.Keys.Where(IsOfTheGenerator).ToList())
            start.Environment.Remove(name);
        var server = new Server(Process.Start(start)!);
        lock (Running) Running.Add(server);
        return server;
    }

    /// <summary>For a benchmark that is ended by a signal: nothing outlives it.</summary>
    public static void KillAll()
    {
        lock (Running)
        {
            foreach (var server in Running) server._process.Kill();
            Running.Clear();
        }
    }

    public void Freeze() => _ = Signal(Id, Pause);

    public void Thaw() => _ = Signal(Id, Continue);

    public void Stop()
    {
        Thaw(); // or it would not get the signal
        if (!HasEnded) _ = Signal(Id, Terminate);
        if (!_process.WaitForExit(StopTimeout)) Kill();
        Forget();
    }

    /// <summary>As a crash.</summary>
    public void Kill()
    {
        _process.Kill();
        _process.WaitForExit();
        Forget();
    }

    public void Dispose()
    {
        Stop();
        _process.Dispose();
    }

    private void Forget()
    {
        lock (Running) Running.Remove(this);
    }

    /// <summary>Settings that bench.sh makes for the load generator alone.</summary>
    private static bool IsOfTheGenerator(string name) =>
        name.StartsWith("DOTNET_SYSTEM_NET_SOCKETS", StringComparison.Ordinal);

    /// <param name="at">The field of /proc/PID/stat with a user time. The matching kernel time follows it.</param>
    private static CpuTime CpuOf(string process, int at)
    {
        var stat = File.ReadAllText($"/proc/{process}/stat");
        var fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
        return new(Number(fields[at]) / HundredthsPerSecond, Number(fields[at + 1]) / HundredthsPerSecond);
    }

    private static CpuTime CpuOfChild(string process)
    {
        try
        {
            return CpuOf(process, UserTimeAt);
        }
        catch (IOException)
        {
            return default; // the child has just ended
        }
    }

    private string Line(string file, string name) =>
        File.ReadLines($"/proc/{Id}/{file}")
            .First(line => line.StartsWith(name, StringComparison.Ordinal))[name.Length..];

    private static string[] StatusOrNothing(string thread)
    {
        try
        {
            return File.ReadAllLines(Path.Combine(thread, "status"));
        }
        catch (IOException)
        {
            return []; // the thread has just ended
        }
    }

    private static double Number(string text) => double.Parse(text.Trim(), CultureInfo.InvariantCulture);

    [LibraryImport("libc", EntryPoint = "kill")]
    private static partial int Signal(int process, int signal);
}

/// <summary>CPU time in seconds.</summary>
internal readonly record struct CpuTime(double User, double Kernel)
{
    public double Total => User + Kernel;

    public static CpuTime operator +(CpuTime one, CpuTime other) =>
        new(one.User + other.User, one.Kernel + other.Kernel);

    public static CpuTime operator -(CpuTime later, CpuTime earlier) =>
        new(later.User - earlier.User, later.Kernel - earlier.Kernel);
}
