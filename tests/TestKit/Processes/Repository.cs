namespace OrleansKv.TestKit.Processes;

/// <summary>The built programs: of the same repository and configuration as this assembly.</summary>
public static class Repository
{
#if DEBUG
    private const string Built = "Debug/net11.0", Published = Built;
#else
    private const string Built = "Release/net11.0", Published = $"{Built}/publish";
#endif

    public static readonly string Root = FindRoot();

    /// <summary>
    /// As ./kv starts it. For a run that starts many nodes, test.sh precompiles it as for a package, and says so in
    /// KV_PRECOMPILED.
    /// </summary>
    public static string Node => Path.Combine(
        Root, "src", "Silo", "bin", Environment.GetEnvironmentVariable("KV_PRECOMPILED") is null ? Built : Published,
        "OrleansKv.Silo.dll");

    public static string Command => Path.Combine(Root, "src", "Clients", "Cli", "bin", Published, "kv.dll");

    /// <param name="sample">Its folder in samples/.</param>
    public static string Sample(string sample, string assembly) =>
        Path.Combine(Root, "samples", sample, "bin", Built, assembly);

    private static string FindRoot()
    {
        var folder = new DirectoryInfo(AppContext.BaseDirectory);
        while (!File.Exists(Path.Combine(folder.FullName, "OrleansKv.sln")))
            folder = folder.Parent ?? throw new DirectoryNotFoundException("OrleansKv.sln is missing.");
        return folder.FullName;
    }
}
