using OrleansKv.Replication;
using OrleansKv.Replication.Cluster;

namespace OrleansKv.Silo;

/// <summary>
/// Rotates the log file to which standard output is appended, by copying it to FILE.1 and truncating it in place.
/// Renaming it would send the runtime's crash output to the old file. If the copy fails, as on a full disk, the old
/// lines are dropped.
/// </summary>
internal sealed class LogTrimming : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    private readonly ITimer _timer;

    private LogTrimming(string path, long limit, TimeProvider time)
    {
        Trim(path, limit);
        _timer = time.CreateTimer(_ => Trim(path, limit), null, Interval, Interval);
    }

    /// <summary>Starts rotating the log file.</summary>
    /// <param name="limit">The size limit in MiB; null for no limit.</param>
    /// <returns>
    /// Null if there is no limit, or if the system is not Linux, which alone exposes the file's path.
    /// </returns>
    /// <exception cref="StartException">Standard output is not appended to a file.</exception>
    public static LogTrimming? Start(int? limit, TimeProvider time)
    {
        if (limit is not { } mebibytes || !OperatingSystem.IsLinux()) return null;
        var path = File.ResolveLinkTarget("/proc/self/fd/1", returnFinalTarget: false)?.FullName;
        if (path is null || !File.Exists(path) || !IsAppended())
            throw new StartException(
                "--log-limit needs standard output appended to a file: use '>> FILE', or leave --log-limit out");
        return new(path, mebibytes * 1024L * 1024, time);
    }

    public void Dispose() => _timer.Dispose();

    /// <summary>
    /// Rotates the file if it exceeds the limit. I/O errors are ignored until the next check, because logging must not
    /// end the node.
    /// </summary>
    internal static void Trim(string path, long limit)
    {
        try
        {
            if (new FileInfo(path).Length <= limit) return;
            var isKept = TryKeep(path, path + ".1");
            new FileStream(path, FileMode.Truncate, FileAccess.Write, FileShare.ReadWrite).Dispose();
            if (!isKept) File.Delete(path + ".1"); // a partial copy is useless, and the disk is full
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Retried in ten seconds.
        }
    }

    private static bool TryKeep(string path, string old)
    {
        try
        {
            File.Copy(path, old, overwrite: true);
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <summary>
    /// Whether standard output is in append mode. If it is not, the next line after a trim would leave a hole before
    /// it.
    /// </summary>
    private static bool IsAppended()
    {
        const int append = 0x400; // O_APPEND
        const string flags = "flags:";
        var line = File.ReadLines("/proc/self/fdinfo/1").First(l => l.StartsWith(flags, StringComparison.Ordinal));
        return (Convert.ToInt32(line[flags.Length..].Trim(), 8) & append) != 0;
    }
}
