namespace OrleansKv.Client;

/// <summary>
/// A file that a running client depends on. While it is missing or unusable, as in the middle of a copy, its last good
/// content stays in use.
/// </summary>
internal sealed class ReloadedFile<T>
{
    private readonly Lock _gate = new();
    private readonly string _path;
    private readonly Func<byte[], T> _parse;

    /// <summary>
    /// Whether the path is a pipe, such as a shell's process substitution, which can be read only once.
    /// </summary>
    private readonly bool _isPipe;

    private byte[] _content;

    /// <param name="parse">Throws an IOException if the content cannot be used.</param>
    /// <exception cref="IOException">The file cannot be used to begin with.</exception>
    public ReloadedFile(string path, Func<byte[], T> parse)
    {
        if (path.Length == 0) throw new IOException("The name of the CA file or of the token file is empty.");
        _path = Path.GetFullPath(path); // the program may change its folder later
        _parse = parse;
        _content = Read(out _isPipe);
        Value = parse(_content);
    }

    public T Value { get; private set; }

    /// <summary>Why the last reload kept the earlier content; null if the file could be used.</summary>
    public string? Problem { get; private set; }

    /// <summary>Reads the file again, and returns its last valid content.</summary>
    /// <param name="warn">Called once for each new problem with the file.</param>
    public T Reload(Action<string>? warn)
    {
        if (_isPipe) return Value;
        lock (_gate)
        {
            try
            {
                // Compare content, not dates: a copy may keep its date, and Kubernetes only swaps a symbolic link.
                var content = Read(out _);
                if (!content.AsSpan().SequenceEqual(_content)) Value = _parse(content);
                _content = content;
                Problem = null;
            }
            catch (IOException e)
            {
                if (e.Message != Problem) warn?.Invoke($"{e.Message} Its earlier content stays in use.");
                Problem = e.Message;
            }
            return Value;
        }
    }

    private byte[] Read(out bool isPipe)
    {
        try
        {
            using var file = File.Open(_path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            using var content = new MemoryStream();
            file.CopyTo(content);
            isPipe = !file.CanSeek;
            return content.ToArray();
        }
        catch (UnauthorizedAccessException e)
        {
            throw new IOException(FileOwner.Explain(e), e);
        }
    }
}
