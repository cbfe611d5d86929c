namespace OrleansKv.Cli.Store;

/// <summary>Accesses the files named in a command, and reports failures as usage errors.</summary>
internal static class FileValue
{
    /// <summary>
    /// The most bytes read for a value. It is slightly above the value limit, because white space around JSON is not
    /// stored; the node makes the exact check.
    /// </summary>
    private const int Longest = Limits.ValueBytes + (4 * 1024);

    private const string Escape = " To store text that begins with @, write @@.";

    /// <param name="longest">
    /// The size limit for a file that is not a value, such as a transaction; null for an @file value.
    /// </param>
    public static byte[] Read(string path, int? longest = null) => Guard(path, longest is null ? Escape : "", () =>
    {
        using var file = File.OpenRead(Full(path));
        return Read(file, longest);
    });

    /// <exception cref="CliException">
    /// The input is too long. If it were sent, the node would close the connection, and the outcome would be unknown.
    /// </exception>
    public static byte[] Read(Stream stream, int? longest = null)
    {
        var whole = new MemoryStream();
        var part = new byte[64 * 1024];
        while (stream.Read(part) is > 0 and var length)
        {
            whole.Write(part, 0, length);
            if (whole.Length > (longest ?? Longest))
                throw longest is null
                    ? Content.TooLong()
                    : CliException.Usage($"The input is too long: the limit is {longest:N0} bytes.");
        }
        return whole.ToArray();
    }

    public static async Task WriteAsync(
        string path, ReadOnlyMemory<byte> bytes, CancellationToken cancellation)
    {
        try
        {
            await File.WriteAllBytesAsync(Full(path), bytes, cancellation);
        }
        catch (Exception e) when (IsOfPath(e))
        {
            throw CliException.Usage(Why(path, e));
        }
    }

    // At the prompt there is no shell to expand ~.
    private static string Full(string path) => path.StartsWith("~/", StringComparison.Ordinal)
        && Environment.GetEnvironmentVariable("HOME") is { Length: > 0 } home ? home + path[1..] : path;

    private static T Guard<T>(string path, string advice, Func<T> read)
    {
        if (path.Length == 0)
            throw CliException.Usage(advice == "" ? "Name a file." : "Name a file after '@'." + advice);
        try
        {
            return read();
        }
        catch (Exception e) when (IsOfPath(e))
        {
            throw CliException.Usage(Why(path, e) + advice);
        }
    }

    private static bool IsOfPath(Exception e) =>
        e is IOException or UnauthorizedAccessException or ArgumentException;

    private static string Why(string path, Exception e) => e switch
    {
        ArgumentException => $"'{Print.Visible(path)}' is not a valid path.",
        _ when Directory.Exists(Full(path)) => $"'{path}' is a folder, not a file.",
        FileNotFoundException => $"There is no file '{path}'.",
        DirectoryNotFoundException => $"There is no folder '{Path.GetDirectoryName(path)}'.",
        _ => e.Message,
    };
}
