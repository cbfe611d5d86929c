using System.Security.Cryptography.X509Certificates;

namespace OrleansKv;

/// <summary>
/// The node or client that a certificate names, by a DNS name: "A.prod.orleanskv" is node A of the cluster "prod", and
/// "web.client.prod.orleanskv" is a client of it.
/// </summary>
/// <param name="Name">The name of the node or of the client.</param>
internal sealed record CertificateOwner(string Cluster, string Name, bool IsClient = false)
{
    private const string Root = ".orleanskv";
    private const string Client = ".client";
    private const int LongestLabel = 63;

    /// <summary>The DNS name in the certificate.</summary>
    public string DnsName => Name + (IsClient ? Client : "") + Suffix(Cluster);

    /// <summary>The node that the certificate names; null for a client.</summary>
    public NodeId? Node => !IsClient && NodeId.TryParse(Name, out var node) ? node : null;

    /// <summary>Whether a text can name a cluster or a client: one label of a DNS name.</summary>
    public static bool IsLabel(string? text) =>
        text is { Length: > 0 and <= LongestLabel } && char.IsAsciiLetterOrDigit(text[0])
        && char.IsAsciiLetterOrDigit(text[^1]) && text.All(c => char.IsAsciiLetterOrDigit(c) || c == '-');

    /// <summary>Whether a DNS name identifies a node or client of some OrleansKv cluster, rather than a host.</summary>
    public static bool IsOne(string dnsName) => dnsName.EndsWith(Root, StringComparison.OrdinalIgnoreCase);

    /// <returns>Null if the certificate names no member of this cluster, or several.</returns>
    public static CertificateOwner? In(X509Certificate2 certificate, string cluster)
    {
        var suffix = Suffix(cluster);
        var names = certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>()
            .SelectMany(extension => extension.EnumerateDnsNames())
            .Where(name => name.EndsWith(suffix, StringComparison.OrdinalIgnoreCase)).ToArray();
        if (names is not [var only]) return null;
        var name = only[..^suffix.Length];
        var isClient = name.EndsWith(Client, StringComparison.OrdinalIgnoreCase);
        return new(cluster, isClient ? name[..^Client.Length] : name, isClient);
    }

    /// <returns>For messages: "node A" or "client web".</returns>
    public override string ToString() => (IsClient ? "client " : "node ") + Name;

    private static string Suffix(string cluster) => $".{cluster}{Root}";
}
