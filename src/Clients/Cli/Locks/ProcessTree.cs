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

    /// <summary>How long SIGKILL is repeated. A process of another user, as under sudo, never receives it.</summary>
    private static readonly TimeSpan KillTimeout = TimeSpan.FromSeconds(2);

    /// <summary>The start time of each known process by its id, to detect an id that has been reused.</summary>
    private readonly Dictionary<int, string?> _members = new() { [root] = null };

    /// <summary>The processes that have received a request to stop. Also the lock for sending one.</summary>
    private readonly HashSet<(int Id, string Began)> _askedToStop = [];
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
    /// On Linux, makes kv adopt the orphans of the command that it is about to start, because a signal to the whole
    /// process group can end a shell before kv has seen its children.
    /// </summary>
    /// <returns>The processes that exist already, and so are not the command's; null except on Linux.</returns>
    public static IReadOnlySet<(int Id, string Began)>? AdoptOrphans()
    {
        const int SetChildSubreaper = 36;
        if (!OperatingSystem.IsLinux() || ControlProcess(SetChildSubreaper, 1, 0, 0, 0) != 0) return null;
        return FromProc().Select(process => process.Identity).ToHashSet();
    }

    /// <summary>
    /// Forwards a signal. A request to stop goes to every process: a shell runs its trap only once its child has ended.
    /// Any other signal goes to the command alone, which decides what it means for its children.
    /// </summary>
    /// <param name="group">Tells whether the processes in kv's group have received the signal already.</param>
    public void Forward(int signal, GroupSignals? group)
    {
        var isStop = signal is Signal.Interrupt or Signal.Quit or Signal.Terminate;
        lock (_askedToStop)
        {
            _isStopping |= isStop;
            _isSignaled |= signal != Signal.Resize;
            if (OperatingSystem.IsWindows()) return; // a console sends its events to all of its processes

            // A second signal would interrupt the cleanup that the first has started.
            var hasReachedGroup = group?.HasReceived(signal) is true;
            foreach (var member in Running().Where(member => isStop || member.Id == root))
            {
                if (!hasReachedGroup || GroupOf(member.Id) != GroupOf(0)) Signal.Send(member.Id, signal);

                // A shell starts its background jobs with SIGINT and SIGQUIT ignored, so they still need a SIGTERM.
                if (signal == Signal.Terminate || (isStop && !member.Ignores(signal)))
                    _askedToStop.Add(member.Identity);
            }
        }
    }

    /// <summary>
    /// Whether the command's remaining descendants are an unfinished job, rather than services that it has started.
    /// They are if it was asked to stop or was killed, or failed after another signal.
    /// </summary>
    public async Task<bool> WasInterruptedAsync(ChildExit exit)
    {
        if (OperatingSystem.IsWindows()) return false;
        if (!_isStopping && earlier is not null && Running().Count > 0) await Task.Delay(SignalLag, time);
        var wasKilled = earlier is not null && exit.KilledBy is not null;
        return wasKilled || _isStopping || (_isSignaled && exit.Code != 0);
    }

    /// <summary>
    /// Sends SIGTERM to the processes that have not been asked to stop. It spares the children of one that has, since
    /// they may be its cleanup.
    /// </summary>
    /// <returns>The processes that are still running.</returns>
    public IReadOnlyList<(int Id, string Began)> StopLeftovers()
    {
        lock (_askedToStop)
        {
            var running = Remaining();
            var spared = new HashSet<int>();
            foreach (var member in running)
                if (spared.Contains(member.Parent) || !_askedToStop.Add(member.Identity)) spared.Add(member.Id);
                else Signal.Send(member.Id, Signal.Terminate);
            return running.ConvertAll(member => member.Identity);
        }
    }

    /// <summary>
    /// Lists the command, followed by the orphans that kv has adopted, and the descendants that a SIGKILL to kv's
    /// process group would orphan. Empty except on Linux.
    /// </summary>
    public IReadOnlyList<(int Id, string Began)> Roots()
    {
        if (earlier is null) return [];
        var children = FromProc().ToLookup(p => p.Parent);
        var tree = children[Environment.ProcessId].Where(p => p.Id == root || IsAdopted(p))
            .OrderBy(p => p.Id != root).ToList();
        for (var i = 0; i < tree.Count; i++) tree.AddRange(children[tree[i].Id].Except(tree).ToArray());
        return [.. tree.Where(p => p.Parent == Environment.ProcessId || HasLeftGroup(p)).Select(p => p.Identity)];

        static bool HasLeftGroup(Row p) => GroupOf(p.Id) != GroupOf(p.Parent) && SessionOf(p.Id) == SessionOf(0);
    }

    /// <summary>
    /// Adds a process that cannot be found through its parent. If the command still runs, it must be added first.
    /// </summary>
    public void AddLeftover(int id, string began)
    {
        lock (_members)
        {
            if (_members.GetValueOrDefault(root) is null) _members.Remove(root); // its id may be reused
            _members[id] = began;
        }
    }

    /// <summary>Sends SIGTERM to all processes, and SIGKILL to those still running after the given time.</summary>
    /// <returns>The ids of the processes that could not be ended.</returns>
    public async Task<IReadOnlyList<int>> EndAsync(TimeSpan windDown)
    {
        if (OperatingSystem.IsWindows())
        {
            Signal.Send(root, Signal.Kill);
            return [];
        }
        var start = time.GetTimestamp();
        foreach (var member in Running()) Signal.Send(member.Id, Signal.Terminate);
        while (Running().Count > 0 && time.GetElapsedTime(start) + PollInterval < windDown)
            await Task.Delay(PollInterval, time);

        // A process can fork between the listing and its signal.
        start = time.GetTimestamp();
        while (Remaining() is [_, ..] running)
        {
            foreach (var member in running) Signal.Send(member.Id, Signal.Kill);
            await Task.Delay(PollInterval, time);
            if (time.GetElapsedTime(start) > KillTimeout) return Remaining().ConvertAll(member => member.Id);
        }
        return [];
    }

    /// <summary>Lists the running processes, again if there are none: one may have forked and exited.</summary>
    private List<Row> Remaining() => Running() is [_, ..] running ? running : Running();

    /// <returns>
    /// The running processes, parents first, so that a shell is signaled before it can see its child exit
    /// and start the next one.
    /// </returns>
    private List<Row> Running()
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
            return living;
        }
    }

    /// <summary>Whether a child of kv belongs to the command. One with its own session counts as a daemon.</summary>
    private bool IsAdopted(Row child) =>
        earlier?.Contains(child.Identity) == false && SessionOf(child.Id) == SessionOf(0);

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
            // "id (name) state parent ...", and the name may contain anything. Field 22 is the time of the start, and
            // field 33 has the ignored signals.
            if (stat[(stat.LastIndexOf(')') + 1)..].Split(' ') is { Length: > 31 } fields)
                yield return new(id, Number(fields[2]), fields[1], fields[20], Number(fields[31]));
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

    [DllImport("libc", EntryPoint = "getpgid")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int GroupOf(int process);

    [DllImport("libc", EntryPoint = "__libc_current_sigrtmin")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int FirstRealTime();

    [DllImport("libc", EntryPoint = "getsid")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int SessionOf(int process);

    [DllImport("libc", EntryPoint = "prctl")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int ControlProcess(int option, nuint second, nuint third, nuint fourth, nuint fifth);

    /// <param name="Ignored">A bit for each signal that the process ignores; all are set if that is unknown.</param>
    private sealed record Row(int Id, int Parent, string State, string Began, int Ignored = ~0)
    {
        public (int Id, string Began) Identity => (Id, Began);

        public bool Ignores(int signal) => (Ignored & (1 << (signal - 1))) != 0;
    }
}
