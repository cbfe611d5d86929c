using System.Runtime.InteropServices;

namespace OrleansKv.Cli.Shell;

/// <summary>Starts the programs that belong to kv: the node, and kv itself.</summary>
internal static class DotnetProgram
{
    private static string Extension => OperatingSystem.IsWindows() ? ".exe" : "";

    /// <summary>Returns the executable and any leading arguments needed to run an assembly.</summary>
    /// <remarks>
    /// The path of this process is of no use: the installed tool is started by a host that runs only kv. The dotnet
    /// command need not be on the PATH, but it is three levels above shared/Microsoft.NETCore.App/VERSION. A
    /// self-contained program has none, and its own executable instead.
    /// </remarks>
    public static string[] CommandFor(string assembly)
    {
        var runtime = Path.Combine(Path.GetDirectoryName(assembly) ?? "", "System.Private.CoreLib.dll");
        if (File.Exists(runtime)) return [Path.ChangeExtension(assembly, null) + Extension];
        var name = $"dotnet{Extension}";
        var host = Path.GetFullPath(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "../../..", name));
        return [File.Exists(host) ? host : name, assembly];
    }
}
