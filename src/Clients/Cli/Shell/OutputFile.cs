using OrleansKv.Backups;

namespace OrleansKv.Cli.Shell;

internal static class OutputFile
{
    /// <summary>The error code for a locked file: ERROR_SHARING_VIOLATION or EWOULDBLOCK.</summary>
    private static int InUse =>
        OperatingSystem.IsWindows() ? unchecked((int)0x80070020) : OperatingSystem.IsLinux() ? 11 : 35;

    /// <exception cref="CliException">The user has to name another file.</exception>
    public static PartFile Create(string path)
    {
        try
        {
            return new(path);
        }
        catch (IOException e) when (e.HResult == InUse)
        {
            throw CliException.Usage($"Another command is writing '{path}': wait for it, or name another file.");
        }
        catch (DirectoryNotFoundException)
        {
            throw CliException.Usage($"The folder of '{path}' does not exist: create it, or name another file.");
        }
    }
}
