using System.Text;
using System.Text.Unicode;

namespace OrleansKv.Cli.Shell;

/// <summary>
/// Reads command-line arguments as their original bytes. .NET replaces invalid UTF-8 with U+FFFD, which would make
/// different keys equal.
/// </summary>
internal static class RawArguments
{
    private const char Replacement = '\uFFFD';

    /// <summary>
    /// Returns this process's last <paramref name="count"/> command-line arguments as bytes, where the system exposes
    /// them (Linux).
    /// </summary>
    /// <returns>Null where it does not.</returns>
    public static IReadOnlyList<byte[]>? OfProcess(int count) =>
        Read("/proc/self/cmdline") is { } all && all.Count >= count ? all[^count..] : null;

    /// <summary>
    /// Returns the original bytes of the given trailing command-line arguments, to pass them to another program.
    /// </summary>
    public static IReadOnlyList<byte[]> Of(string[] last, Func<int, IReadOnlyList<byte[]>?> raw) =>
        (last.Any(a => a.Contains(Replacement)) ? raw(last.Length) : null) ?? [.. last.Select(Encoding.UTF8.GetBytes)];

    /// <summary>The strings of a file in /proc, each of which ends with a zero byte.</summary>
    /// <returns>Null if it cannot be read.</returns>
    public static List<byte[]>? Read(string path)
    {
        try
        {
            var all = new List<byte[]>();
            ReadOnlySpan<byte> rest = File.ReadAllBytes(path);
            for (var end = rest.IndexOf((byte)0); end >= 0; end = rest.IndexOf((byte)0))
            {
                all.Add(rest[..end].ToArray());
                rest = rest[(end + 1)..];
            }
            return all;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <param name="raw">Returns the bytes of the last arguments, as many as asked; null if unavailable.</param>
    /// <param name="passed">How many of the last arguments are for another program: those may be any bytes.</param>
    /// <exception cref="CliException">An argument is not UTF-8, or may not be.</exception>
    public static void Check(string[] arguments, Func<int, IReadOnlyList<byte[]>?> raw, int passed)
    {
        var suspect = Array.FindIndex(arguments, a => a.Contains(Replacement));
        if (suspect < 0) return;
        var bytes = raw(arguments.Length);
        // A real U+FFFD is text like any other.
        if (bytes is not null) suspect = bytes.SkipLast(passed).ToList().FindIndex(b => !Utf8.IsValid(b));
        if (suspect < 0) return;
        throw CliException.Usage(
            $"Argument {suspect + 1}, '{arguments[suspect]}', is not valid UTF-8: keys, prefixes and values on "
            + "the command line must be. Read a binary value from a file (@file) or from standard input (@-)."
            + (bytes is null ? " To use U+FFFD itself, write \\ufffd at the prompt, in double quotes." : ""));
    }
}
