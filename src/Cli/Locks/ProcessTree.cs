using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;

namespace OrleansKv.Cli.Locks;

/// <summary>
/// A command and its descendants. They stay in kv's process group, so that they can use its terminal; so they are found
/// by their parents, and remembered from the first signal on, because a parent may end before its children.
/// </summary>
internal sealed class ProcessTree(int root, TimeProvider time)
{
    private const int HangUp = 1, Interrupt = 2, Quit = 3, BrokenPipe = 13;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    private static readonly Lazy<PosixSignalRegistration> PipeHandler = new(() =>
    {
        _ = SetHandler(BrokenPipe, 0);
        return PosixSignalRegistration.Create((PosixSignal)BrokenPipe, context => context.Cancel = true);
    });

    private readonly HashSet<int> _members = [root];
    private volatile bool _isSignaled;

    /// <summary>
    /// The runtime ignores SIGPIPE, and a command would inherit that: "yes | head" would print an error. A signal that
    /// has a handler is reset to its default instead.
    /// </summary>
    public static void PrepareSignals()
    {
        if (!OperatingSystem.IsWindows()) _ = PipeHandler.Value;
    }

    public void Forward(PosixSignal signal)
    {
        _isSignaled = true;
        if (OperatingSystem.IsWindows()) return; // a console sends its events to all of its processes
        var members = RunningPids();
        // The terminal has sent its keys to the whole group, and many programs take a second Ctrl-C as "abort".
        if (signal is PosixSignal.SIGINT or PosixSignal.SIGQUIT && IsInForeground()) return;
        foreach (var member in members)
            Signal.Send(member, signal switch
            {
                PosixSignal.SIGINT => Interrupt,
                PosixSignal.SIGQUIT => Quit,
                PosixSignal.SIGHUP => HangUp,
                _ => Signal.Terminate,
            });
    }

    /// <summary>Ends what a command left behind that was interrupted: it must not run without the lock.</summary>
    public Task EndSignaledAsync(TimeSpan windDown) => _isSignaled ? EndAsync(windDown) : Task.CompletedTask;

    /// <summary>SIGTERM, and SIGKILL for what still runs after the given time.</summary>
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

    /// <returns>Parents before their children: a shell must not see its child end, and start the next one.</returns>
    private int[] RunningPids()
    {
        var all = (OperatingSystem.IsLinux() ? FromProc() : FromPs()).Where(p => !p.State.StartsWith('Z')).ToArray();
        var children = all.ToLookup(p => p.Parent, p => p.Id);
        lock (_members)
        {
            var living = all.Where(p => _members.Contains(p.Id) && !_members.Contains(p.Parent))
                .Select(p => p.Id).ToList();
            for (var i = 0; i < living.Count; i++) living.AddRange(children[living[i]].Except(living).ToArray());
            _members.Clear();
            _members.UnionWith(living);
            return [.. living];
        }
    }

    private static IEnumerable<(int Id, int Parent, string State)> FromProc()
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
            // "id (name) state parent ...", and the name may contain anything.
            if (stat[(stat.LastIndexOf(')') + 1)..].Split(' ', 4) is [_, var state, var parent, _])
                yield return (id, Number(parent), state);
        }
    }

    private static IEnumerable<(int Id, int Parent, string State)> FromPs()
    {
        using var ps = Process.Start(
            new ProcessStartInfo("/bin/ps", "-A -o pid= -o ppid= -o state=") { RedirectStandardOutput = true })!;
        while (ps.StandardOutput.ReadLine() is { } line)
            if (line.Split(' ', StringSplitOptions.RemoveEmptyEntries) is [var id, var parent, var state])
                yield return (Number(id), Number(parent), state);
    }

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private static bool IsInForeground() => Enumerable.Range(0, 3).Any(file => ForegroundGroup(file) == OwnGroup());

    [DllImport("libc", EntryPoint = "tcgetpgrp")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int ForegroundGroup(int file);

    [DllImport("libc", EntryPoint = "getpgrp")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int OwnGroup();

    [DllImport("libc", EntryPoint = "signal")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern nint SetHandler(int signal, nint handler);
}
