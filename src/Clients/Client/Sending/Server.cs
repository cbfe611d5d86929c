using System.Buffers;
using System.Text.RegularExpressions;

namespace OrleansKv.Client;

/// <summary>A node, as known to a client.</summary>
/// <param name="Name">The node's name in a cluster file, such as "A"; otherwise its host and port.</param>
internal sealed partial record Server(string Name, string Address)
{
    public bool IsEncrypted => Address.StartsWith("https://", StringComparison.Ordinal);

    /// <summary>Whether the name is the host and port, rather than a name from a cluster file, such as "A".</summary>
    public bool IsNamedByAddress => Address.EndsWith($"//{Name}", StringComparison.Ordinal);

    /// <summary>
    /// Parses host:port or a URL without a path; null if it is neither. A user and a password are never sent, and are
    /// dropped here so that no message shows them.
    /// </summary>
    public static Server? FromAddress(string text) =>
        UrlIn(text) is { AbsolutePath: "/" } url && (text.Contains(':') || !url.IsDefaultPort)
            ? new(url.Authority, $"{url.Scheme}://{url.Authority}")
            : null;

    public static bool HasCredentials(string address) => UrlIn(address) is { UserInfo.Length: > 0 };

    /// <summary>Says what is wrong with a text that <see cref="FromAddress"/> refuses.</summary>
    public static string ProblemOf(string text) => UrlIn(text) is { AbsolutePath: not "/" } url
        ? $"'{Masked(text)}' has a path, but the store must be at the root of its address: use "
            + $"{url.Scheme}://{url.Authority}. Behind a proxy, give the store a host name or a port of its own."
        : $"'{Masked(text)}' is not the address of a server: use host:port, http://host:port or https://host:port.";

    /// <summary>An address as it was typed, valid or not, without the parts that may be secret.</summary>
    public static string Masked(string text) => Secrets().Replace(text, "${kept}***");

    public override string ToString() => Name;

    private static Uri? UrlIn(string text) =>
        Uri.TryCreate(
            text.Contains("://", StringComparison.Ordinal) ? text : "http://" + text, UriKind.Absolute, out var url)
        && url.Scheme is "http" or "https"
        && !(url.PathAndQuery + url.Fragment).Contains('@') // the "port" is the beginning of a password
            ? url
            : null;

    /// <summary>
    /// Matches the parts of an address that may be secret: everything before the last @, the start of a password that
    /// was split at a comma in an address list, and the query string.
    /// </summary>
    [GeneratedRegex(
        @"^(?<kept>\w+://)?.*(?=@)|^(?<kept>\w+://[^/:\[]*:)(?!\d*(/|$)).*|(?<kept>\?).+",
        RegexOptions.ExplicitCapture | RegexOptions.Singleline)]
    private static partial Regex Secrets();
}

/// <summary>The servers to which a command may be sent.</summary>
/// <param name="Servers">The servers, in the order in which they are tried.</param>
/// <param name="Failover">The user did not name a server: any of them may answer.</param>
internal sealed record ServerChoice(IReadOnlyList<Server> Servers, bool Failover)
{
    public ServerChoice StartingAt(Server first) =>
        this with { Servers = [first, .. Servers.Where(s => s != first)] };
}

/// <summary>
/// Builds the URLs of keys. Every byte outside RFC 3986's unreserved set is percent-encoded, even '/'.
/// </summary>
internal static class KeyAddress
{
    // Otherwise Uri would decode %2E, drop dot segments and change some escapes: the key must arrive unchanged.
    private static readonly UriCreationOptions AsWritten =
        new() { DangerousDisablePathAndQueryCanonicalization = true };

    private static readonly SearchValues<char> Harmless =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_.~:@/");

    /// <summary>
    /// Returns the relative URL of a key, with the key in the path if that is safe, or else in the query.
    /// </summary>
    /// <remarks>
    /// A legacy key, whose name is now reserved, goes in the query: its path could match an endpoint.
    /// </remarks>
    public static string Path(Key key) =>
        SurvivesProxies(key.Text) && !key.IsLegacy ? "/" + Uri.EscapeDataString(key.Text) : ByName(key);

    /// <summary>
    /// Returns the URL for a POST to a key. The key goes in the query, because with a key named "clear" in the path,
    /// the request would delete everything.
    /// </summary>
    public static string ForPost(Key key, string query) => With(ByName(key), query);

    /// <summary>Adds a query parameter to a path.</summary>
    public static string With(string path, string parameter) =>
        path + (path.Contains('?') ? '&' : '?') + parameter;

    public static Uri At(Server server, string pathAndQuery) => new(server.Address + pathAndQuery, AsWritten);

    /// <summary>
    /// Whether a key passes through proxies unchanged as a URL path. Escapes do not protect a path, because proxies
    /// decode it first. Then they merge slashes and resolve dots; some also trim dots and spaces, cut at ';', read '\'
    /// as '/', or decode again. They leave a query alone. Plain keys still go into the path, because the rules and logs
    /// of proxies use it.
    /// </summary>
    private static bool SurvivesProxies(ReadOnlySpan<char> key)
    {
        foreach (var segment in key.Split('/'))
            if (key[segment] is [] or [.., '.']) return false;
        return !key.ContainsAnyExcept(Harmless);
    }

    private static string ByName(Key key) => "/_/key?name=" + Uri.EscapeDataString(key.Text);
}
