using System.Runtime.InteropServices;

namespace OrleansKv.Cli.Clusters;

/// <summary>
/// The paths and command name that depend on how kv is installed: as a .NET tool, or in a repository clone, whose kv
/// script sets KV_ROOT.
/// </summary>
internal sealed class Installation(Func<string, string?> environment)
{
    private readonly string? _clone = environment("KV_ROOT") is { Length: > 0 } root ? root : null;

    /// <summary>What the user types to run this program.</summary>
    public string Command => _clone is null ? "kv" : "./kv";

    /// <summary>
    /// The default folder of the local cluster: .kv in the repository clone, if that is writable. Otherwise each user
    /// has one, so that the installed tool finds the same nodes from any working directory.
    /// </summary>
    public string Home
    {
        get
        {
            var inClone = _clone is null ? null : Path.Combine(_clone, ".kv");
            if (inClone is not null && IsWritable(Directory.Exists(inClone) ? inClone : _clone!)) return inClone;
            return UserFolder(environment, "XDG_DATA_HOME", ".local/share", "LOCALAPPDATA")
                ?? inClone ?? Path.GetFullPath(".kv");
        }
    }

    /// <summary>The path of the server's assembly.</summary>
    /// <exception cref="CliException">It was not built.</exception>
    public string NodeProgram
    {
        get
        {
            // The kv script names it, because it may have built it outside the clone.
            var program = environment("KV_NODE_DLL") is { Length: > 0 } named
                ? named
                : Path.Combine(AppContext.BaseDirectory, "server", "OrleansKv.Silo.dll");
            return File.Exists(program)
                ? program
                : throw CliException.Usage(
                    $"The program of the nodes is missing: {program}. In a clone, run ./kv, which builds it; otherwise "
                    + "install the tool again.");
        }
    }

    /// <summary>Returns the orleanskv folder within the user's configuration, data or state directory.</summary>
    /// <param name="variable">The variable of the XDG specification that names the folder for this kind.</param>
    /// <param name="usual">The folder without that variable, below the user's home.</param>
    /// <param name="onWindows">The environment variable that names the directory on Windows.</param>
    /// <returns>Null if the user has no home directory, as with some service accounts.</returns>
    public static string? UserFolder(
        Func<string, string?> environment, string variable, string usual, string onWindows)
    {
        string? Named(string name) => environment(name) is { Length: > 0 } folder ? folder : null;
        var parent = (Named(variable) is { } named && Path.IsPathFullyQualified(named) ? named : null) // as XDG asks
            ?? (OperatingSystem.IsWindows() ? Named(onWindows) : null)
            ?? (Named("HOME") is { } home ? Path.Combine(home, usual) : null);
        return parent is null ? null : Path.Combine(parent, "orleanskv");
    }

    /// <summary>Whether this user can write to the folder. False on a read-only file system, whoever owns it.</summary>
    private static bool IsWritable(string folder)
    {
        const int write = 2, search = 1;
        return OperatingSystem.IsWindows() || Access(folder, write | search) == 0;
    }

    [DllImport("libc", EntryPoint = "access")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Access([MarshalAs(UnmanagedType.LPUTF8Str)] string path, int mode);
}
