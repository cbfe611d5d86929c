namespace OrleansKv.Client;

/// <summary>An access token in a file, which may be replaced while the client runs.</summary>
/// <exception cref="IOException">The file cannot be read, or holds no token.</exception>
internal sealed class TokenFile(string path)
{
    private readonly ReloadedFile<string> _file = new(path, content => Parse(path, content));

    /// <summary>The token as it was read last.</summary>
    public string Token => _file.Value;

    /// <summary>Whether the text can be sent as a token in a header.</summary>
    public static bool IsToken(string text) => text.Length > 0 && !text.AsSpan().ContainsAnyExceptInRange('!', '~');

    /// <inheritdoc cref="ReloadedFile{T}.Reload"/>
    public string Reload(Action<string>? warn) => _file.Reload(warn);

    private static string Parse(string path, byte[] content)
    {
        using var reader = new StreamReader(new MemoryStream(content)); // follows a byte order mark
        var token = reader.ReadToEnd().Trim();
        if (token.Length == 0) throw new IOException($"{path} is empty, but should hold a token.");
        return IsToken(token)
            ? token
            : throw new IOException($"{path} must hold only the token: one line without spaces.");
    }
}
