using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;

namespace OrleansKv.Cli.Locks;

/// <summary>
/// A command and its descendants. They stay in kv's process group so that they can use its terminal, and must therefore
/// be found through their parent ids. They are remembered from the first signal on, because a parent may exit before
/// its children.
/// </summary>
/// <param name="earlier">The result of <see cref="AdoptOrphans"/>; null if this process adopts none.</param>
internal sealed class ProcessTree(int root, TimeProvider time, IReadOnlySet<(int Id, string Began)>? earlier = null)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    /// <summary>How long kv's handler may lag behind a command that the same signal has ended.</summary>
    private static readonly TimeSpan SignalLag = TimeSpan.FromMilliseconds(200);

    /// <summary>The start time of each known process by its id, to detect an id that has been reused.</summary>
    private readonly Dictionary<int, string?> _members = new() { [root] = null };
    private volatile bool _isSignaled;
    private volatile bool _isStopping;
    private volatile bool _isTerminated;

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
    /// Makes kv the parent of the orphans of a command that it is about to start. A signal to the process group can end
    /// a shell before kv has seen its children.
    /// </summary>
    /// <returns>The processes that exist already, and so are not the command's; null except on Linux.</returns>
    public static IReadOnlySet<(int Id, string Began)>? AdoptOrphans()
    {
        const int SetChildSubreaper = 36;
        if (!OperatingSystem.IsLinux() || ControlProcess(SetChildSubreaper, 1, 0, 0, 0) != 0) return null;
        return FromProc().Select(process => (process.Id, process.Began)).ToHashSet();
    }

    /// <summary>
    /// Forwards a signal. A request to stop goes to every process: a shell runs its trap only once its child has ended.
    /// Any other signal goes to the command alone, which decides what it means for its children.
    /// </summary>
    public void Forward(int signal)
    {
        var isStop = signal is Signal.Interrupt or Signal.Quit or Signal.Terminate;
        _isTerminated |= signal == Signal.Terminate;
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
    /// command was asked to stop or was killed, or failed after another signal.
    /// </summary>
    public async Task EndLeftoversAsync(ChildExit exit, TimeSpan windDown)
    {
        if (!_isStopping && earlier is not null && RunningPids().Length > 0) await Task.Delay(SignalLag, time);
        var wasKilled = earlier is not null
            && exit.KilledBy is Signal.HangUp or Signal.Interrupt or Signal.Quit or Signal.Terminate or Signal.Kill;
        // A second SIGTERM would interrupt the cleanup that the first has started.
        if (wasKilled || _isStopping || (_isSignaled && exit.Code != 0))
            await EndAsync(windDown, sendsTerminate: !_isTerminated);
    }

    /// <summary>Sends SIGTERM to all processes, and SIGKILL to those still running after the given time.</summary>
    public async Task EndAsync(TimeSpan windDown, bool sendsTerminate = true)
    {
        if (OperatingSystem.IsWindows())
        {
            Signal.Send(root, Signal.Kill);
            return;
        }
        var start = time.GetTimestamp();
        if (sendsTerminate)
            foreach (var member in RunningPids())
                Signal.Send(member, Signal.Terminate);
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
                .Union(children[Environment.ProcessId].Where(IsAdopted)).ToArray();
            var living = known.Where(p => known.All(other => other.Id != p.Parent)).ToList();
            for (var i = 0; i < living.Count; i++) living.AddRange(children[living[i].Id].Except(living).ToArray());
            _members.Clear();
            foreach (var member in living) _members[member.Id] = member.Began;
            return [.. living.Select(member => member.Id)];
        }
    }

    /// <summary>Whether a child of kv belongs to the command. A daemon does not: it has its own session.</summary>
    private bool IsAdopted(Row child) =>
        earlier?.Contains((child.Id, child.Began)) == false && SessionOf(child.Id) == SessionOf(0);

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

    [DllImport("libc", EntryPoint = "getsid")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int SessionOf(int process);

    [DllImport("libc", EntryPoint = "prctl")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int ControlProcess(int option, nuint second, nuint third, nuint fourth, nuint fifth);

    private sealed record Row(int Id, int Parent, string State, string Began);
}
