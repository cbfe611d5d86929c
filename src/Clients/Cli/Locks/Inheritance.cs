using System.Collections;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;

namespace OrleansKv.Cli.Locks;

/// <summary>
/// Reconstructs the process state that kv's caller passed in, so that a child command can inherit it. By now .NET has
/// raised the open file limit, taken over SIGPIPE and SIGTERM, and decoded the environment. The kv script saves the
/// limit and the signals in variables that begin with <see cref="Marker"/>.
/// </summary>
internal static class Inheritance
{
    private const string Marker = "KV_CALLER_";

    /// <summary>The soft open file limit of kv's caller; null if it is unknown.</summary>
    /// <param name="hardLimit">The hard limit of this process.</param>
    public static nuint? OpenFiles(nuint hardLimit) =>
        Described("FILES") is { } described ? Number(described) : OpenFilesOfParent(hardLimit);

    /// <summary>Whether kv's caller ignores a signal.</summary>
    /// <param name="signal">Its name without SIG.</param>
    public static bool Ignores(string signal) =>
        Described("TRAPS")?.Contains($"'' SIG{signal}", StringComparison.Ordinal) == true;

    /// <summary>The caller's variables as NAME=value, in their order.</summary>
    /// <param name="added">Each replaces a variable of the same name.</param>
    public static List<byte[]> Variables(IReadOnlyDictionary<string, string> added)
    {
        var own = RawArguments.Read("/proc/self/environ")
            ?? [.. Environment.GetEnvironmentVariables().Cast<DictionaryEntry>().Select(e => Entry(e.Key, e.Value))];
        bool IsKept(string name) => !name.StartsWith(Marker, StringComparison.Ordinal) && !added.ContainsKey(name);
        return [.. own.Where(entry => IsKept(NameOf(entry))), .. added.Select(pair => Entry(pair.Key, pair.Value))];
    }

    /// <summary>
    /// Reads the parent process's soft open file limit. Returns null if its hard limit differs from ours, since it has
    /// then set separate limits for kv.
    /// </summary>
    private static nuint? OpenFilesOfParent(nuint hardLimit)
    {
        try
        {
            foreach (var line in File.ReadLines($"/proc/{ParentId()}/limits"))
                if (line.Split(' ', StringSplitOptions.RemoveEmptyEntries) is [_, "open", _, var soft, var hard, _])
                    return Number(hard) == hardLimit ? Number(soft) : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Not Linux, or the parent is outside the container.
        }
        return null;
    }

    private static string? Described(string name) => Environment.GetEnvironmentVariable(Marker + name);

    private static nuint? Number(string text) =>
        nuint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static byte[] Entry(object name, object? value) => Encoding.UTF8.GetBytes($"{name}={value}");

    private static string NameOf(byte[] entry) =>
        Encoding.Latin1.GetString(entry, 0, Math.Max(0, Array.IndexOf(entry, (byte)'=')));

    [DllImport("libc", EntryPoint = "getppid")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int ParentId();
}
