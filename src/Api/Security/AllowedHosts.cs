using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

namespace OrleansKv.Api;

/// <summary>
/// The host names by which clients may call the node. Checking them prevents DNS rebinding: to a browser, a page whose
/// own host name was made to resolve to the node's address has the same origin as the node. Only the Host header
/// reveals that attack.
/// </summary>
/// <remarks>
/// The framework's host filtering can neither answer with a problem nor allow all IP addresses, so only its name
/// matching is used. Ports are not compared, because clients may use forwarded ports.
/// </remarks>
/// <param name="addresses">host:port of every node of the cluster.</param>
/// <param name="names">Additional names, such as "*.example.com": "hosts" in the cluster file.</param>
internal sealed class AllowedHosts(IEnumerable<string> addresses, IEnumerable<string> names)
{
    private volatile List<StringSegment> _listed = Listed(names);
    private volatile List<StringSegment> _known = Known(addresses);

    /// <summary>Replaces the allowed names after the cluster file has changed.</summary>
    public void Update(IEnumerable<string> newAddresses, IEnumerable<string> newNames) =>
        (_known, _listed) = (Known(newAddresses), Listed(newNames));

    /// <summary>Whether a request's host is allowed.</summary>
    /// <param name="header">The raw Host header, because the framework's parsed one throws on invalid Punycode.</param>
    public bool Contains(string header)
    {
        // HTTP/1.0 does not require a Host, and browsers do not use it.
        if (header.Length == 0) return true;
        var name = new HostString(header).Host.TrimEnd('.');
        // Rebinding needs a name: a page cannot come from an IP address that is not its server's. A node that
        // listens on 0.0.0.0 is called by any address of its machine.
        return IPAddress.TryParse(name, out _) || HostString.MatchesAny(name, _known) || Lists(name);
    }

    /// <summary>Whether the name is under "hosts" in the cluster file, or matches an entry with a wildcard.</summary>
    internal bool Lists(string name) => HostString.MatchesAny(name, _listed);

    internal bool ListsExactly(string name) =>
        _listed.Contains((StringSegment)name, StringSegmentComparer.OrdinalIgnoreCase);

    private static List<StringSegment> Listed(IEnumerable<string> names) =>
        [.. names.Select(name => (StringSegment)new HostString(name).ToUriComponent())];

    private static List<StringSegment> Known(IEnumerable<string> addresses) =>
        ["localhost", "*.localhost", .. addresses.Select(address => (StringSegment)new HostString(address).Host)];
}

/// <summary>
/// Prevents a page on another site from changing the store through the browser of its visitor. A browser sends a POST
/// without a preflight request. PUT and DELETE need a CORS permission, which nodes never give but a proxy might.
/// </summary>
internal static class CrossSite
{
    /// <returns>Why the change is refused; null if it does not come from another site's page.</returns>
    public static Problem? ProblemOf(IHeaderDictionary headers, AllowedHosts hosts)
    {
        // A browser compares the addresses itself, but says so only over HTTPS and to localhost.
        var site = headers["Sec-Fetch-Site"].ToString();
        if (site.Length > 0) return site is "same-origin" or "none" ? null : Problems.CrossSite();
        var origin = headers.Origin.ToString();
        if (origin.Length == 0) return null;
        if (origin.IndexOf("://", StringComparison.Ordinal) is not (> 0 and var scheme)) return Problems.CrossSite();
        return IsOwn(new(origin[(scheme + 3)..]), headers, hosts) ? null : Problems.CrossSite(origin);
    }

    /// <summary>
    /// Whether a page's origin is this cluster, that is, the address to which the browser sent the request. If a proxy
    /// has rewritten the Host header, the page's name must be under "hosts" in the cluster file. A matching name alone
    /// is not enough, because another program may serve pages on another port.
    /// </summary>
    private static bool IsOwn(HostString page, IHeaderDictionary headers, AllowedHosts hosts)
    {
        var called = new HostString(headers.Host.ToString());
        if (AreSame(page, called)) return true;
        if (!hosts.Lists(page.Host)) return false;
        // No page can add this header to a request to another site without a CORS permission.
        if (AreSame(page, new(headers["X-Forwarded-Host"].ToString()))) return true;
        // A proxy has removed the port, or has named a loopback address, to which browsers would send Sec-Fetch-Site.
        return page.Host.Equals(called.Host, StringComparison.OrdinalIgnoreCase)
            ? PortOf(called) is null
            : IsLoopback(called.Host) && hosts.ListsExactly(page.Host);
    }

    private static bool AreSame(HostString one, HostString other) =>
        one.Host.Equals(other.Host, StringComparison.OrdinalIgnoreCase) && PortOf(one) == PortOf(other);

    /// <summary>
    /// Returns an address's port, or null for 80 and 443: browsers omit those, and a proxy that terminates TLS changes
    /// one to the other.
    /// </summary>
    private static int? PortOf(HostString address) => address.Port is 80 or 443 ? null : address.Port;

    private static bool IsLoopback(string name) =>
        name.Equals("localhost", StringComparison.OrdinalIgnoreCase)
        || (IPAddress.TryParse(name, out var address) && IPAddress.IsLoopback(address));
}
