namespace OrleansKv.Client;

/// <summary>A node, as known to a client.</summary>
/// <param name="Name">"A", or the address if it is not in a cluster file.</param>
internal sealed record Server(string Name, string Address)
{
    public bool IsEncrypted => Address.StartsWith("https://", StringComparison.Ordinal);

    /// <summary>False for "A", the name of a node in a cluster file.</summary>
    public bool IsNamedByAddress => Address.EndsWith($"//{Name}", StringComparison.Ordinal);

    /// <summary>Parses host:port or a URL without a path; null if it is neither.</summary>
    public static Server? FromAddress(string text)
    {
        var url = text.Contains("://", StringComparison.Ordinal) ? text : "http://" + text;
        if (!Uri.TryCreate(url, UriKind.Absolute, out var uri) || uri.Scheme is not ("http" or "https"))
            return null;
        if (uri.AbsolutePath != "/" || (!text.Contains(':') && uri.IsDefaultPort)) return null;
        return new(uri.Authority, uri.GetLeftPart(UriPartial.Authority));
    }

    public override string ToString() => Name;
}

/// <param name="Servers">In the order in which they are tried.</param>
/// <param name="Failover">The user did not name a server: any of them may answer.</param>
internal sealed record ServerChoice(IReadOnlyList<Server> Servers, bool Failover)
{
    public ServerChoice StartingAt(Server first) =>
        this with { Servers = [first, .. Servers.Where(s => s != first)] };
}

/// <summary>
/// Addresses of keys: every byte outside RFC 3986's unreserved set is percent-encoded, '/' included.
/// </summary>
internal static class KeyAddress
{
    // Otherwise Uri would decode %2E, drop dot segments and change some escapes: the key must arrive unchanged.
    private static readonly UriCreationOptions AsWritten =
        new() { DangerousDisablePathAndQueryCanonicalization = true };

    public static string Path(Key key)
    {
        // Web servers reject a NUL in a path in any encoding; in the query it is data. The path of a legacy key may be
        // that of an endpoint.
        if (key.Text.Contains('\0') || key.IsLegacy) return ByName(key);
        // "." and ".." consist of unreserved characters, but a proxy would resolve them.
        return key.Text is "." or ".."
            ? "/" + key.Text.Replace(".", "%2E", StringComparison.Ordinal)
            : "/" + Uri.EscapeDataString(key.Text);
    }

    /// <summary>
    /// For POST: the path of a key named "clear" would delete everything.
    /// </summary>
    public static string ForPost(Key key, string query) => With(ByName(key), query);

    /// <summary>Adds a query parameter to a path.</summary>
    public static string With(string path, string parameter) =>
        path + (path.Contains('?') ? '&' : '?') + parameter;

    public static Uri At(Server server, string pathAndQuery) => new(server.Address + pathAndQuery, AsWritten);

    private static string ByName(Key key) => "/_/key?name=" + Uri.EscapeDataString(key.Text);
}
