namespace OrleansKv.Cli.Shell;

/// <summary>
/// Handles paths that are not regular files: '-', /dev/stdout, pipes and devices. They are read and written directly,
/// because renaming a temporary file to such a path would replace the device.
/// </summary>
internal static class Devices
{
    private const string Standard = "-";

    public static bool Has(string path)
    {
        if (OperatingSystem.IsWindows()) return false;
        var full = Path.GetFullPath(path);
        return (full.StartsWith("/dev/", StringComparison.Ordinal)
                && !full.StartsWith("/dev/shm/", StringComparison.Ordinal))
            || full.StartsWith("/proc/", StringComparison.Ordinal);
    }

    public static bool IsStandardOutput(string path) => path == Standard || IsDescriptor(path, 1, "stdout");

    public static bool IsStandardInput(string path) => path == Standard || IsDescriptor(path, 0, "stdin");

    /// <summary>
    /// Returns a terminal whose messages cannot mix with the data written to this path. If standard output leads there,
    /// results go to standard error; if standard error does, as after <c>2>&amp;1</c>, messages are dropped. The
    /// command's caller still reports a failure.
    /// </summary>
    public static Terminal KeepMessagesOut(Terminal terminal, string path)
    {
        var isOutput = IsStandardOutput(path);
        var isError = IsDescriptor(path, 2, "stderr") || terminal.IsSameFile(isOutput ? null : path, 2);
        if (isError && !terminal.ErrorIsTerminal) terminal = terminal with { Error = TextWriter.Null };
        return isOutput || terminal.IsSameFile(path, 1) ? terminal with { Out = terminal.Error } : terminal;
    }

    /// <summary>Where messages go while standard output carries a value or a token.</summary>
    public static TextWriter ErrorBesideOutput(Terminal terminal) => KeepMessagesOut(terminal, Standard).Error;

    /// <returns>A stream for a pipe or device; null for a regular file, existing or new.</returns>
    /// <exception cref="CliException">Nothing can be written there.</exception>
    public static async Task<Stream?> OpenOutputAsync(Terminal terminal, string path, CancellationToken cancellation)
    {
        if (path.Length == 0) throw CliException.Usage("The name of the file is empty.");
        // Opened again by its name, a file would be written from its start, even after >>.
        if (IsStandardOutput(path) || (Has(path) && terminal.IsSameFile(path, 1))) return terminal.OpenOut();
        if (IsDescriptor(path, 2, "stderr")) return Console.OpenStandardError();
        if (Directory.Exists(path)) throw CliException.Usage($"'{path}' is a folder: name a file in it.");
        if (!File.Exists(path) && Has(path)) throw CliException.Usage($"There is no device '{path}'.");
        if (Path.GetDirectoryName(Path.GetFullPath(path)) is { } folder && !Directory.Exists(folder))
            throw CliException.Usage($"There is no folder '{folder}'.");
        if (!File.Exists(path)) return null;
        if (Has(path) && IsDisk(path)) throw CliException.Usage($"'{path}' is a disk: name a file on it.");
        // A pipe that has no reader yet is waited for.
        return await Task.Run(() => OpenPipe(path, FileAccess.Write), CancellationToken.None).WaitAsync(cancellation);
    }

    /// <returns>A stream for standard input, a pipe or a device; null for a regular or missing file.</returns>
    public static Stream? OpenInput(Terminal terminal, string path) =>
        IsStandardInput(path) ? terminal.OpenIn()
        : File.Exists(path) ? OpenPipe(path, FileAccess.Read)
        : null;

    private static bool IsDescriptor(string path, int number, string name) => !OperatingSystem.IsWindows()
        && (path == $"/dev/{name}" || path == $"/dev/fd/{number}" || path == $"/proc/self/fd/{number}");

    private static bool IsDisk(string path) =>
        Directory.Exists("/sys/class/block/" + Path.GetFileName(
            File.ResolveLinkTarget(path, returnFinalTarget: true)?.FullName ?? path));

    /// <returns>The opened pipe or device; null if the path is a regular file.</returns>
    private static FileStream? OpenPipe(string path, FileAccess access)
    {
        try
        {
            var opened = new FileStream(path, FileMode.Open, access, FileShare.ReadWrite, bufferSize: 0);
            if (Has(path) || !opened.CanSeek) return opened;
            opened.Dispose();
            return null;
        }
        catch (Exception e) when (e is UnauthorizedAccessException or FileNotFoundException && !Has(path))
        {
            return null; // a file that cannot be written may still be replaced, and a link may lead to a new one
        }
    }
}
