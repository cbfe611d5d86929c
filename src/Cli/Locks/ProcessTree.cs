using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;

namespace OrleansKv.Cli.Locks;

/// <summary>
/// A command and its descendants. They stay in kv's process group so that they can use its terminal, and must therefore
/// be found through their parent ids. They are remembered from the first signal on, because a parent may exit before
/// its children.
/// </summary>
internal sealed class ProcessTree(int root, TimeProvider time)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    /// <summary>The start time of each known process by its id, to detect an id that has been reused.</summary>
    private readonly Dictionary<int, string?> _members = new() { [root] = null };
    private volatile bool _isSignaled;
    private volatile bool _isStopping;

    /// <summary>
    /// The signals that kv forwards to the command: all except those for job control, faults and the .NET runtime.
    /// </summary>
    public static IEnumerable<int> Passed
    {
        get
        {
            int[] common = [Signal.HangUp, Signal.Interrupt, Signal.Quit, Signal.Terminate];
            if (OperatingSystem.IsWindows()) return common;
            const int Alarm = 14, VirtualAlarm = 26, Profile = 27, LastRealTime = 64;
            common = [.. common, Signal.Resize, Alarm, VirtualAlarm, Profile];
            if (!OperatingSystem.IsLinux()) return [.. common, /* USR1 */ 30, /* USR2 */ 31];
            // The runtime suspends its threads with the first real-time signal.
            var realTime = Enumerable.Range(FirstRealTime() + 1, LastRealTime - FirstRealTime());
            return [.. common, /* USR1 */ 10, /* USR2 */ 12, /* IO */ 29, /* PWR */ 30, .. realTime];
        }
    }

    /// <summary>
    /// Forwards a signal. A request to stop goes to every process: a shell runs its trap only once its child has ended.
    /// Any other signal goes to the command alone, which decides what it means for its children.
    /// </summary>
    public void Forward(int signal)
    {
        var isStop = signal is Signal.Interrupt or Signal.Quit or Signal.Terminate;
        _isStopping |= isStop;
        _isSignaled |= signal != Signal.Resize;
        if (OperatingSystem.IsWindows()) return; // a console sends its events to all of its processes
        var members = signal == Signal.Resize ? [root] : RunningPids();
        // The terminal has sent these to the whole group, and many programs take a second Ctrl-C as "abort".
        if (signal is Signal.Interrupt or Signal.Quit or Signal.Resize && IsInForeground()) return;
        foreach (var member in members.Where(member => isStop || member == root)) Signal.Send(member, signal);
    }

    /// <summary>
    /// Ends the command's remaining descendants, so that they do not run without the lock. This applies only if the
    /// command was asked to stop, or failed after another signal.
    /// </summary>
    public Task EndLeftoversAsync(int exitCode, TimeSpan windDown) =>
        _isStopping || (_isSignaled && exitCode != 0) ? EndAsync(windDown) : Task.CompletedTask;

    /// <summary>Sends SIGTERM to all processes, and SIGKILL to those still running after the given time.</summary>
    public async Task EndAsync(TimeSpan windDown)
    {
        if (OperatingSystem.IsWindows())
        {
            Signal.Send(root, Signal.Kill);
            return;
        }
        var start = time.GetTimestamp();
        foreach (var member in RunningPids()) Signal.Send(member, Signal.Terminate);
        while (RunningPids().Length > 0 && time.GetElapsedTime(start) + PollInterval < windDown)
            await Task.Delay(PollInterval, time);
        foreach (var member in RunningPids()) Signal.Send(member, Signal.Kill);
    }

    /// <returns>
    /// The ids of the running processes, parents first, so that a shell is signaled before it can see its child exit
    /// and start the next one.
    /// </returns>
    private int[] RunningPids()
    {
        var all = (OperatingSystem.IsLinux() ? FromProc() : FromPs()).Where(p => !p.State.StartsWith('Z')).ToArray();
        var children = all.ToLookup(p => p.Parent);
        lock (_members)
        {
            var known = all.Where(p => _members.TryGetValue(p.Id, out var began) && (began ?? p.Began) == p.Began)
                .ToArray();
            var living = known.Where(p => known.All(other => other.Id != p.Parent)).ToList();
            for (var i = 0; i < living.Count; i++) living.AddRange(children[living[i].Id].Except(living).ToArray());
            _members.Clear();
            foreach (var member in living) _members[member.Id] = member.Began;
            return [.. living.Select(member => member.Id)];
        }
    }

    private static IEnumerable<Row> FromProc()
    {
        foreach (var folder in Directory.EnumerateDirectories("/proc"))
        {
            if (!int.TryParse(Path.GetFileName(folder), CultureInfo.InvariantCulture, out var id)) continue;
            string stat;
            try
            {
                stat = File.ReadAllText(Path.Combine(folder, "stat"));
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                continue; // it has ended
            }
            // "id (name) state parent ...", and the name may contain anything. Field 22 is the time of the start.
            if (stat[(stat.LastIndexOf(')') + 1)..].Split(' ') is { Length: > 20 } fields)
                yield return new(id, Number(fields[2]), fields[1], fields[20]);
        }
    }

    private static IEnumerable<Row> FromPs()
    {
        const string Columns = "-A -o pid= -o ppid= -o state= -o lstart=";
        using var ps = Process.Start(new ProcessStartInfo("/bin/ps", Columns) { RedirectStandardOutput = true })!;
        while (ps.StandardOutput.ReadLine() is { } line)
            if (line.Split(' ', StringSplitOptions.RemoveEmptyEntries) is [var id, var parent, var state, .. var began])
                yield return new(Number(id), Number(parent), state, string.Join(' ', began));
    }

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private static bool IsInForeground() => Enumerable.Range(0, 3).Any(file => ForegroundGroup(file) == OwnGroup());

    [DllImport("libc", EntryPoint = "tcgetpgrp")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int ForegroundGroup(int file);

    [DllImport("libc", EntryPoint = "getpgrp")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int OwnGroup();

    [DllImport("libc", EntryPoint = "__libc_current_sigrtmin")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int FirstRealTime();

    private sealed record Row(int Id, int Parent, string State, string Began);
}
