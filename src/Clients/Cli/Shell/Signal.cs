using System.Diagnostics;
using System.Runtime.InteropServices;

namespace OrleansKv.Cli.Shell;

/// <summary>Sends Unix signals with kill(2), since .NET itself can send only SIGKILL.</summary>
internal static class Signal
{
    public const int HangUp = 1, Interrupt = 2, Quit = 3, Kill = 9, BrokenPipe = 13, Terminate = 15, Resize = 28;

    public static int Child => OperatingSystem.IsLinux() ? 17 : 20;

    /// <summary>
    /// Converts a signal to its Unix number. .NET uses negative values for the signals that it names.
    /// </summary>
    public static int NumberOf(PosixSignal signal) => signal switch
    {
        PosixSignal.SIGHUP => HangUp,
        PosixSignal.SIGINT => Interrupt,
        PosixSignal.SIGQUIT => Quit,
        PosixSignal.SIGTERM => Terminate,
        _ => (int)signal,
    };

    /// <summary>
    /// Sends a signal to a process, if it still exists. Windows has no signals, so there the process and its
    /// descendants are killed, which the store survives.
    /// </summary>
    public static void Send(int pid, int signal)
    {
        if (OperatingSystem.IsWindows()) KillTree(pid);
        else _ = KillProcess(pid, signal);
    }

    /// <summary>Whether a process exists, but this user may not signal it.</summary>
    public static bool IsForbidden(int pid)
    {
        const int NotPermitted = 1;
        return !OperatingSystem.IsWindows() && KillProcess(pid, 0) != 0
            && Marshal.GetLastPInvokeError() == NotPermitted;
    }

    private static void KillTree(int pid)
    {
        try
        {
            using var process = Process.GetProcessById(pid);
            process.Kill(entireProcessTree: true);
        }
        catch (Exception e) when (e is ArgumentException or InvalidOperationException)
        {
            // It has ended.
        }
    }

    [DllImport("libc", EntryPoint = "kill", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int KillProcess(int pid, int signal);
}
