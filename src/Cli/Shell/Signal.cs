using System.Diagnostics;
using System.Runtime.InteropServices;

namespace OrleansKv.Cli.Shell;

/// <summary>kill(2): the framework can only send SIGKILL.</summary>
internal static class Signal
{
    public const int HangUp = 1, Interrupt = 2, Quit = 3, Kill = 9, BrokenPipe = 13, Terminate = 15, Resize = 28;

    public static int Child => OperatingSystem.IsLinux() ? 17 : 20;

    /// <summary>The framework has negative numbers for the signals that it names.</summary>
    public static int NumberOf(PosixSignal signal) => signal switch
    {
        PosixSignal.SIGHUP => HangUp,
        PosixSignal.SIGINT => Interrupt,
        PosixSignal.SIGQUIT => Quit,
        PosixSignal.SIGTERM => Terminate,
        _ => (int)signal,
    };

    /// <summary>
    /// It is not an error if the process has already ended. Windows has no signals: there the process is killed, which
    /// the store survives, with the programs that it started.
    /// </summary>
    public static void Send(int pid, int signal)
    {
        if (OperatingSystem.IsWindows()) KillTree(pid);
        else _ = KillProcess(pid, signal);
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
