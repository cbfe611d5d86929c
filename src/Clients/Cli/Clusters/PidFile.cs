using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;

namespace OrleansKv.Cli.Clusters;

/// <summary>
/// Identifies the process of a node by its id and start time, so that another process that later gets the same
/// id is never touched.
/// </summary>
internal sealed class PidFile(string path)
{
    /// <returns>The id of the process recorded here if it is still running; otherwise null.</returns>
    public int? Running()
    {
        string[] parts;
        try
        {
            parts = File.ReadAllText(path).Split(' ', StringSplitOptions.TrimEntries);
        }
        catch (IOException)
        {
            return null;
        }
        if (parts.Length != 2 || !int.TryParse(parts[0], CultureInfo.InvariantCulture, out var pid))
            return null;
        return Start(pid) == parts[1] ? pid : null;
    }

    public void Write(int pid)
    {
        var start = Start(pid) ?? "gone";
        var whole = path + ".new";
        File.WriteAllText(whole, $"{pid} {start}\n");
#pragma warning disable RS0030 // no process survives a power failure
        File.Move(whole, path, overwrite: true);
#pragma warning restore RS0030
    }

    public void Delete() => File.Delete(path);

    /// <summary>
    /// Returns the start time of a process, which distinguishes it from others with the same id; null if it does not
    /// exist or is a zombie.
    /// </summary>
    private static string? Start(int pid) => OperatingSystem.IsLinux() ? LinuxStart(pid) : OtherStart(pid);

    // Clock ticks since boot, and the id of the boot: unlike a wall-clock time, they never shift.
    private static string? LinuxStart(int pid)
    {
        try
        {
            var stat = File.ReadAllText($"/proc/{pid}/stat");
            // The second field, the name, is in parentheses and may contain spaces; the state is the third, the
            // start time the 22nd.
            var fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
            if (fields[0] is "Z" or "X") return null;
            return fields[19] + "@" + File.ReadAllText("/proc/sys/kernel/random/boot_id").Trim();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    private static string? OtherStart(int pid)
    {
        try
        {
            using var process = Process.GetProcessById(pid);
            var start = process.StartTime.ToUniversalTime();
            return process.HasExited ? null : start.Ticks.ToString(CultureInfo.InvariantCulture);
        }
        catch (Exception e) when (e is ArgumentException or InvalidOperationException or Win32Exception)
        {
            return null; // it has ended, or the id now belongs to a process of another user
        }
    }
}

/// <summary>
/// Checks which cluster folder a node process belongs to. A folder that was copied while its nodes ran has the
/// original's pid files.
/// </summary>
internal static class HomeProcess
{
    private const int LongestPath = 4096;

    /// <summary>
    /// Whether the process uses this data folder, judging by its command line. Also true if that is unknown, or names a
    /// folder that no longer exists, as after a move.
    /// </summary>
    public static bool Uses(int pid, string data)
    {
        if (!OperatingSystem.IsLinux()) return true; // elsewhere, command lines of processes cannot be read
        return DataFolderOf(pid) is not { } named || named == data || !Directory.Exists(named)
            || RealPath(named) == RealPath(data);
    }

    /// <returns>The process's --data argument; null if it is unknown.</returns>
    private static string? DataFolderOf(int pid)
    {
        try
        {
            var words = File.ReadAllText($"/proc/{pid}/cmdline").Split('\0');
            var option = Array.LastIndexOf(words, "--data");
            return option < 0 ? null : words.ElementAtOrDefault(option + 1);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>Resolves the symbolic links in a path, or returns the path unchanged if that fails.</summary>
    private static string RealPath(string path)
    {
        var found = new byte[LongestPath];
        return Resolve(path, found) == 0 ? path : Encoding.UTF8.GetString(found, 0, Array.IndexOf(found, (byte)0));
    }

    [DllImport("libc", EntryPoint = "realpath", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern nint Resolve([MarshalAs(UnmanagedType.LPUTF8Str)] string path, [Out] byte[] resolved);
}
