using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;

namespace OrleansKv.Cli.Local;

/// <summary>
/// Starts a program that outlives this one, does not receive its terminal's Ctrl-C, writes to a log, and has none of
/// the files that are open here.
/// </summary>
internal static class DetachedProcess
{
    // The shell becomes setsid, and setsid becomes the program, so the process id stays the recorded one. Where there
    // is no setsid (macOS), Perl replaces it.
    private const string Script =
        """
        log=$1; shift
        exec >>"$log" 2>&1 </dev/null
        if command -v setsid >/dev/null; then exec setsid "$@"; fi
        exec perl -e 'use POSIX "setsid"; setsid(); exec @ARGV' "$@"
        """;

    /// <param name="prepare">Completes the start information, which already has the command.</param>
    /// <returns>The process id.</returns>
    public static int Start(IReadOnlyList<string> command, string log, Action<ProcessStartInfo> prepare)
    {
        // The shell could not report that the log belongs to another user.
        File.Open(log, FileMode.Append, FileAccess.Write, FileShare.ReadWrite).Dispose();
        var start = OperatingSystem.IsWindows() ? OnWindows(command, log) : OnUnix(command, log);
        prepare(start);
        if (OperatingSystem.IsWindows()) KeepStreamsFromChildren();
        else KeepFilesFromChildren();
        using var process = Process.Start(start) ?? throw new InvalidOperationException("The shell did not start.");
        return process.Id;
    }

    private static ProcessStartInfo OnUnix(IEnumerable<string> command, string log) =>
        new("/bin/sh", ["-c", Script, "sh", log, .. command]) { UseShellExecute = false };

    // The recorded process is cmd.exe, which waits for the program. Signal.Send kills both.
    private static ProcessStartInfo OnWindows(IEnumerable<string> command, string log)
    {
        var words = string.Join(" ", command.Select(word => $"\"{word}\""));
        return new("cmd.exe", $"/d /s /c \"{words} >>\"{log}\" 2>&1 <nul\"")
        {
            UseShellExecute = false,
            CreateNoWindow = true, // a console that is not this one, so without its Ctrl-C
        };
    }

    /// <summary>
    /// Marks all open descriptors above standard error as close-on-exec. Inherited ones, such as a file locked by flock
    /// or a test runner's pipe, would otherwise stay open as long as the node runs. .NET marks only its own files.
    /// </summary>
    private static void KeepFilesFromChildren()
    {
        const string open = "/dev/fd";
        const int lastStandard = 2; // the script redirects these
        if (!Directory.Exists(open)) return;
        foreach (var path in Directory.GetFileSystemEntries(open))
            if (int.TryParse(Path.GetFileName(path), CultureInfo.InvariantCulture, out var file) && file > lastStandard)
                _ = Control(file, CloseOnExec);
    }

    /// <summary>
    /// Keeps child processes from inheriting the standard streams. On Windows a child inherits them even if it has its
    /// own, so a script that reads the output of 'kv up --detach' would wait until the nodes stop.
    /// </summary>
    private static void KeepStreamsFromChildren()
    {
        const int Input = -10, Output = -11, Error = -12, Inherit = 1;
        foreach (var stream in new[] { Input, Output, Error }) _ = SetHandleFlags(HandleOf(stream), Inherit, 0);
    }

    // The ioctl request FIOCLEX. Unlike fcntl it needs no variadic argument, whose calling convention differs between
    // processors.
    private static nuint CloseOnExec => OperatingSystem.IsLinux() ? 0x5451u : 0x20006601u;

    [DllImport("libc", EntryPoint = "ioctl")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Control(int file, nuint request);

    [DllImport("kernel32", EntryPoint = "GetStdHandle")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern nint HandleOf(int stream);

    [DllImport("kernel32", EntryPoint = "SetHandleInformation")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern int SetHandleFlags(nint handle, int mask, int flags);
}
